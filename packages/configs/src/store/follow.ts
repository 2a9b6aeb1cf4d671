import type { Waiters } from '@muster/base';
import { isRefusal } from '@muster/contract';
import type { Reflector, ServerSession } from '@muster/registry';

const RETRY_MS = { failed: 1000, refused: 5000 };
/** A server that is starting has no leader for a while, which is not worth a warning. */
const QUIET_FAILURES = 2;

/** Works like `Reflector.run`, but `demand` ends the pause after a failure, so that no request waits for a store that is back. */
export async function follow(
  reflector: Reflector,
  session: ServerSession,
  demand: Waiters,
  signal: AbortSignal,
) {
  for (let failures = 0; !signal.aborted;) {
    const error = await reflector.listAndWatch(signal);
    if (!error || reflector.hasWatched) failures = 0;
    if (!error || error.code === 'COMPACTED') continue;

    const isLasting = ++failures > QUIET_FAILURES;
    if (isLasting) session.failed('cannot follow configurations', error);
    const isRefused = isRefusal(error) || error.code === 'NOT_CAPABLE';
    await demand.wait(session.context.clock, RETRY_MS[isLasting && isRefused ? 'refused' : 'failed'], signal);
  }
}
