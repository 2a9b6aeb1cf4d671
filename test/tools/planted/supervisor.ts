/** Faults of the supervisor that its simulator must find: `npm run sim:supervisor -- --planted ID`. */
import type { Invariant } from '../sim/supervisor/world.ts';

const bug = (id: string, invariant: Invariant, file: string, find: string, replace: string) => ({
  id,
  invariant,
  edits: [{ file: `packages/supervisor/src/${file}`, find, replace }],
});

const INSTANCE = 'instance/instance.ts';
const RESTART = 'application/restart.ts';
const CHANGE = 'application/change.ts';
const READER = 'configs/reader.ts';

export const SUPERVISOR_BUGS = [
  bug(
    'kill-without-a-signal',
    'grace',
    INSTANCE,
    'this.#send(chooseSignal(this.spec, this.#getStop()));',
    '',
  ),
  bug(
    'drain-uses-up-the-grace-period',
    'grace',
    INSTANCE,
    'this.#machine.hasLasted(graceMs)',
    'this.#loop.hasReached(this.#drainBeganAtMs + graceMs)',
  ),
  bug(
    'database-is-killed-right-after-sigint',
    'grace',
    INSTANCE,
    "return this.#isGraceOver(chooseLeftoversGraceMs(this.spec, this.#stop)) ? 'killing' : undefined;",
    "return 'killing';",
  ),
  bug(
    'old-instance-stops-before-the-new-serves',
    'overlap',
    RESTART,
    "if (!this.#batch.stopsFirst) return 'starting';",
    '',
  ),
  bug(
    'database-runs-twice',
    'exclusive',
    'application/restart-plan.ts',
    'return !speaksHttp(spec) &&',
    'return false &&',
  ),
  bug(
    'server-outlives-its-wrapper',
    'outlives',
    INSTANCE,
    "if (group !== 'running') return 'ended';",
    "return 'ended';",
  ),
  bug(
    'stop-waits-for-an-endless-connection',
    'deadline',
    'instance/stop.ts',
    'containerFinishMs : unansweredMs',
    'containerFinishMs : Infinity',
  ),
  bug('download-counts-as-idle', 'drain', 'instance/stop.ts', 'quietMs < DEADLINES.stop.idleMs', 'false'),
  bug('cut-goes-unreported', 'success', INSTANCE, 'this.wasCut = true;', ''),
  bug(
    'server-error-counts-as-an-answer',
    'success',
    RESTART,
    'start(this.#replacesWorking, ',
    'start(false, ',
  ),
  bug(
    'failed-restart-restores-nothing',
    'capacity',
    RESTART,
    "this.#mustRestore ? 'restoring' : 'done'",
    "'done'",
  ),
  bug(
    'signal-cuts-a-request',
    'drain',
    INSTANCE,
    "if (this.#registration.isDrained) return 'finishing';",
    "if (this.#registration.isDrained) return 'terminating';",
  ),
  bug(
    'open-port-counts-as-an-answer',
    'ready',
    'instance/health-monitor.ts',
    'return this.#hasAnswered();',
    'return true;',
  ),
  bug('worker-is-trusted-at-once', 'overlap', 'instance/health-monitor.ts', 'DEADLINES.start.uptimeMs', '0'),
  bug(
    'failed-job-counts-as-a-success',
    'success',
    RESTART,
    'ending.status === 0 && this.#mayComplete',
    'this.#mayComplete',
  ),
  bug(
    'api-starts-during-its-migration',
    'order',
    'application/order.ts',
    "metBy: ['completed']",
    "metBy: ['completed', 'running']",
  ),
  bug('crash-of-an-earlier-batch-goes-unseen', 'success', RESTART, '...this.#accepted.values(), ', ''),
  bug('sick-successor-is-accepted', 'success', RESTART, "state === 'serving' && isUnhealthy", 'false'),
  bug(
    'rolled-back-version-is-deployed',
    'success',
    'application/restart-plan.ts',
    "rollout?.state === 'rolled-back'",
    'false',
  ),
  bug('hosts-take-no-turns', 'available', CHANGE, 'this.#failedAttempts?.isDone === false', 'false'),
  bug('failure-stays-on-its-host', 'contained', CHANGE, 'this.#hasFailed ? attempt : undefined', 'undefined'),
  bug('value-is-taken-during-its-change', 'taken', READER, '!isChanging && values[index]', 'values[index]'),
  bug(
    'reload-needs-no-proof',
    'taken',
    'configs/reload.ts',
    'result && result.problem === undefined',
    'result',
  ),
  bug(
    'direct-write-skips-its-check',
    'refused',
    READER,
    'if (verdict?.refusal === undefined) return verdict && values;',
    'if (verdict?.refusal !== null) return verdict && values;',
  ),
  bug(
    'trial-is-cached',
    'promoted',
    READER,
    'if (!isOnProbation) this.history.noteWorking(values);',
    'this.history.noteWorking(values);',
  ),
  bug('start-takes-a-trial-value', 'promoted', 'configs/entry.ts', 'if (value.isTrial) return;', ''),
  bug('entries-change-one-by-one', 'together', 'core/deadlines.ts', 'gatherMs: 200', 'gatherMs: 0'),
  bug('folder-is-left', 'folders', INSTANCE, 'this.folder?.remove();', ''),
  bug(
    'check-outlives-its-supervisor',
    'folders',
    'application/replica-set.ts',
    'reader.history.cancelChecks();',
    ';',
  ),
  bug(
    'bad-value-ends-a-service',
    'fallback',
    'application/replica.ts',
    'this.instance.hasCrashed && this.reader?.hasAlternative(this.instance)',
    'false',
  ),
  bug(
    'failure-outlasts-its-repair',
    'agreement',
    READER,
    'givenUp && areSameVersions(values, givenUp)',
    'givenUp',
  ),
];
