import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import { type EngineView, type HashKvResult, hashKvOfView } from '@muster/kv';
import type { MemberState } from '../state.ts';

/** Hashes a fixed view of the engine in slices, while writes and compactions go on. Rejects with a `KvError`. */
export async function hashView<T>(
  member: MemberState,
  stepsOf: (view: EngineView) => Steps<T>,
  signal?: AbortSignal,
): Promise<T> {
  const view = await new Promise<EngineView>((resolve, reject) =>
    member.engine.view((error, opened) => (opened ? resolve(opened) : reject(KvError.from(error)))),
  );
  try {
    return await member.slices.run(untilAborted(stepsOf(view), signal));
  } catch (error) {
    throw KvError.from(error);
  } finally {
    view.close();
  }
}

/** Hashes the keys and their history up to `revision`; 0 means the current revision. */
export function hashKeys(member: MemberState, revision: number, signal?: AbortSignal): Promise<HashKvResult> {
  return hashView(member, (view) => hashKvOfView(view, revision), signal);
}

function* untilAborted<T>(steps: Steps<T>, signal: AbortSignal | undefined): Steps<T> {
  try {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      yield;
      if (signal?.aborted) throw new KvError('CANCELED');
    }
  } finally {
    steps.return(undefined as never);
  }
}
