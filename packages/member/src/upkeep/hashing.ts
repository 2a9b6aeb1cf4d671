import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EngineView } from '@muster/kv';
import type { Member } from '../member.ts';

/**
 * Hashes a view of this member's engine, a slice a turn: the view stays as it is while writes and compactions go on.
 * Rejects with a `KvError`.
 */
export async function hashed<T>(
  member: Pick<Member, 'engine' | 'slices'>,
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
