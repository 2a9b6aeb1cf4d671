/** Faults of calls by name that the callers' simulator must find: `npm run sim:calls -- --planted ID`. */
import { posix } from 'node:path';
import type { Invariant } from '../sim/calls/run.ts';

/** `file` is relative to `packages/calls/src`. */
const bug = (id: string, invariant: Invariant, file: string, find: string, replace: string) => ({
  id,
  invariant,
  edits: [{ file: posix.join('packages/calls/src', file), find, replace }],
});

export const CALL_BUGS = [
  bug(
    'expired-instances-are-dropped',
    'unsent',
    'source/retaining-source.ts',
    "if (reason === 'expired')",
    'if (false)',
  ),
  bug(
    'call-does-not-name-its-service',
    'misdirected',
    'attempt/dispatcher-call.ts',
    ': serviceHeader;',
    ": '';",
  ),
  bug(
    'timeout-is-no-failure',
    'unbounded',
    'attempt/failure.ts',
    "isLate ? 'deadlineExceeded' : 'cancelled'",
    "'cancelled'",
  ),
  bug(
    'stall-goes-unnoticed',
    'unbounded',
    'pick/target.ts',
    ' || this.isStalled(nowMs, kind)) return 1',
    ') return 1',
  ),
  bug(
    'unsent-call-is-retried-once',
    'unsent',
    'attempt/call.ts',
    'if (!next || (wasSent',
    'if (!next || this.#tried.length > 1 || (wasSent',
  ),
  bug(
    'call-waits-for-a-vanished-host',
    'unsent',
    'attempt/connect-timer.ts',
    'wait.call.connectToAnother();',
    '',
  ),
  bug('any-failure-counts', 'blamed', 'pick/failure-log.ts', 'return isOwn;', 'return true;'),
  bug('error-rate-is-ignored', 'unbounded', 'pick/outlier-detection.ts', '* ERROR_WEIGHT', '* 0'),
  bug(
    'any-result-ends-starting',
    'unready',
    '../../sdk/src/services/reconciler.ts',
    "this.#isStarting &&= health === 'critical';",
    'this.#isStarting = false;',
  ),
  bug(
    'caller-stays-with-a-frozen-member',
    'outdated',
    '../../sdk/src/node/discovery/member-check.ts',
    'connection.failOver(link);',
    '',
  ),
  bug(
    'call-does-not-wait-for-news',
    'outdated',
    'attempt/call.ts',
    'return this.#service.refresh(',
    'return false && (',
  ),
  bug('connection-proves-a-server', 'expired', 'source/probe.ts', "closed: 'refused'", "closed: 'accepted'"),
  bug(
    'crashing-request-is-retried-twice',
    'crashes',
    'attempt/call.ts',
    'CRASHES_MAX = 2',
    'CRASHES_MAX = 3',
  ),
  bug('revoked-login-is-kept', 'revoked', 'source/source.ts', 'revoked.logins.includes(loginId)', 'false'),
  bug(
    'refused-caller-keeps-its-list',
    'refused',
    '../../sdk/src/node/discovery/permitted-view.ts',
    "code === 'PERMISSION_DENIED'",
    'false',
  ),
  bug(
    'expired-login-drops-the-list',
    'unsent',
    '../../sdk/src/node/discovery/permitted-view.ts',
    "code === 'PERMISSION_DENIED'",
    'true',
  ),
  bug(
    'wiped-store-drops-the-list',
    'unsent',
    '../../sdk/src/node/discovery/permitted-view.ts',
    'epoch === latestEpoch',
    'true',
  ),
  bug('load-is-not-probed', 'slow', 'load/load-probes.ts', 'CHOICES = 4', 'CHOICES = 1'),
  bug('probes-have-no-budget', 'overhead', 'load/load-meter.ts', 'PROBES_SHARE = 0.6', 'PROBES_SHARE = 1e9'),
  bug('blocked-loop-goes-unnoticed', 'slow', 'load/load-meter.ts', 'WORK_MIN_MS = 2', 'WORK_MIN_MS = 2000'),
  bug(
    'any-latency-is-a-queue',
    'probes',
    'load/load-meter.ts',
    'this.#estimateWaitMs())',
    'this.#latencyMs)',
  ),
  bug(
    'small-instance-takes-all',
    'shares',
    'pick/least-loaded.ts',
    'beyondShare > 0.25 + skew * UNEQUAL_TOLERANCE.requests',
    'rivalLoad < load',
  ),
];
