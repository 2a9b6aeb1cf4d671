/** Faults of calls by name that the callers' simulator must find: `npm run sim:calls -- --planted ID`. */
import type { Invariant } from '../sim/calls/run.ts';

const bug = (id: string, invariant: Invariant, file: string, find: string, replace: string) => ({
  id,
  invariant,
  edits: [{ file: `packages/sdk/src/${file}`, find, replace }],
});

export const CALL_BUGS = [
  bug(
    'expired-instances-are-dropped',
    'unsent',
    'node/calls/service-pool.ts',
    'retention &&',
    'undefined &&',
  ),
  bug(
    'call-does-not-name-its-service',
    'misdirected',
    'node/calls/dispatcher-call.ts',
    '= serviceHeader;',
    "= '';",
  ),
  bug(
    'timeout-is-no-failure',
    'unbounded',
    'node/calls/attempt.ts',
    "isTimeout ? 'failed' : 'aborted'",
    "'unclear'",
  ),
  bug('stall-goes-unnoticed', 'unbounded', 'balancer/outlier-detection.ts', ' || this.isStalled(nowMs)', ''),
  bug(
    'unsent-call-is-retried-once',
    'unsent',
    'node/calls/call.ts',
    'if (!next || (',
    'if (!next || this.#tried.length > 1 || (',
  ),
  bug(
    'call-waits-for-a-vanished-host',
    'unsent',
    'node/calls/connect-timer.ts',
    'wait.call.connectToAnother();',
    '',
  ),
  bug('error-rate-is-ignored', 'unbounded', 'balancer/outlier-detection.ts', '* ERROR_WEIGHT', '* 0'),
];
