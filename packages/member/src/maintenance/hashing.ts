import { abortedWhen, whileWanted } from '@muster/admission';
import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import { type EngineView, type EtcdCallOptions, type HashKvResult, hashKvSteps } from '@muster/kv';
import type { MemberState } from '../state/member-state.ts';

/**
 * Hashes a fixed view of the engine in slices, while writes and compactions go on. Rejects with a `KvError`, which is
 * CANCELED if the client is gone.
 */
export async function hashView<T>(
  member: MemberState,
  stepsOf: (view: EngineView) => Steps<T>,
  { caller, signal }: EtcdCallOptions,
): Promise<T> {
  const client = abortedWhen(caller, () => caller?.aborted || signal?.aborted);
  const view = await new Promise<EngineView>((resolve, reject) =>
    member.engine.view((error, opened) => (opened ? resolve(opened) : reject(KvError.from(error)))),
  );
  try {
    if (client.aborted) throw new KvError('CANCELED');
    return await member.scheduler.run(whileWanted(stepsOf(view), client), caller);
  } catch (error) {
    throw KvError.from(error);
  } finally {
    view.close();
  }
}

/** Hashes the keys and their history up to `revision`; 0 means the current revision. */
export function hashKeys(
  member: MemberState,
  revision: number,
  call: EtcdCallOptions = {},
): Promise<HashKvResult> {
  return hashView(member, (view) => hashKvSteps(view, revision), call);
}
