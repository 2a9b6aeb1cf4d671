/**
 * Every reason for which the simulator lets a promise go unkept. Each is one function with a name, which
 * `docs/internals/testing.md` explains, and each use is counted. An excuse looks only at what the simulator has done and at the
 * store, and never at a server's memory.
 */
import type { Excuses } from '../calls/excuses.ts';
import type { ChangeHistory, Incident } from './history.ts';
import type { SimReader } from './reader.ts';

export const LIMITS = {
  /** From a server's report to the write of the decision that rests on it, which may have to wait for a leader. */
  decisionMs: 4000,
  /** A change waits at least this long for a reader that does not answer, or with `now` this long. */
  silentMs: 10_000,
  urgentMs: 2000,
  /** A reader is expected back for this long. */
  returnMs: 8000,
};

/** A reader that may have been overlooked, and all readers that run. */
type Overlooked = {
  readonly nowMs: number;
  readonly reader: SimReader;
  readonly living: readonly SimReader[];
};

type Case = {
  readonly nowMs: number;
  readonly change: ChangeHistory;
};

/** A change has gone on in spite of what a reader did. */
type Overruled = Case &
  Overlooked &
  Incident & {
    /** Whether the value that the reader would get no longer has anything of the change. */
    readonly isHidden: boolean;
  };

const wasEndedByHand = ({ change }: Case) => change.progress?.reason?.includes('by hand') === true;
const wasRestored = ({ change, generation }: Case & { readonly generation: number }) =>
  change.generation !== generation;
const hasJustConnected = (nowMs: number, { connectedAtMs }: SimReader) =>
  connectedAtMs !== undefined && nowMs - connectedAtMs <= LIMITS.decisionMs;

const hasWaitedEnough = ({ nowMs, change }: Case) =>
  nowMs - change.startedAtMs >= (change.progress?.plan.now ? LIMITS.urgentMs : LIMITS.silentMs);

/** Whether a reader's answer, or its server's report, may have been held up. */
const wasOutOfReach = ({ reader, change }: Overruled) =>
  Math.max(reader.lostAtMs ?? -1, reader.hungUntilMs, reader.lastServer?.awayUntilMs ?? -1) >=
  change.startedAtMs;

export const REFUSAL_EXCUSES: Excuses<Overruled> = {
  forced: ({ change }) => change.progress?.plan.force === true,
  'by-hand': wasEndedByHand,
  hidden: ({ isHidden }) => isHidden,
  'refuser-gone': ({ reader }) => !reader.isAlive,
  'just-connected': ({ nowMs, reader }) => hasJustConnected(nowMs, reader),
  'out-of-reach': (it) => wasOutOfReach(it) && hasWaitedEnough(it),
  forgotten: ({ nowMs, reader }) => isForgotten(nowMs, reader),
  stranded: isStranded,
};

/** Whether the reader's server or the leader has failed since the harm, so that the evidence may have gone with it. */
const wasUnwitnessed = ({ reader, atMs, leaderlessAtMs }: Incident & { readonly leaderlessAtMs: number }) =>
  Math.max(leaderlessAtMs, reader.droppedAtMs, reader.lastServer?.awayUntilMs ?? -1) >= atMs;

export const HARM_EXCUSES: Excuses<
  Overruled & { readonly generation: number; readonly leaderlessAtMs: number }
> = {
  'by-hand': wasEndedByHand,
  hidden: ({ isHidden }) => isHidden,
  'no-instance': ({ reader, poison }) => poison === 'erring' && reader.program.service === undefined,
  unwitnessed: (it) => wasUnwitnessed(it) && (it.change.triedAtMs ?? -1) > it.atMs,
  restored: wasRestored,
};

export const SHARE_EXCUSES: Excuses<Case & { readonly generation: number }> = {
  restored: wasRestored,
};

/** No server knows a reader that has been away for long, unless it is an instance and its last server has not restarted. */
function isForgotten(nowMs: number, { program, lostAtMs, lastServer, connectedAtMs }: SimReader): boolean {
  if (connectedAtMs !== undefined || lostAtMs === undefined) return false;

  const hasRestarted = lastServer !== undefined && !lastServer.isAlive && nowMs >= lastServer.awayUntilMs;
  return nowMs - lostAtMs >= LIMITS.returnMs && (program.service === undefined || hasRestarted);
}

/** Only another reader of its service shows that an instance at a member that is gone may be a reader. */
function isStranded({ nowMs, reader, living }: Overlooked): boolean {
  const { lastServer, program } = reader;
  if (!lastServer || lastServer.isReachable || nowMs - lastServer.awaySinceMs < LIMITS.silentMs) return false;

  const isKnownPeer = ({ program: { service, selection }, lastServer: own }: SimReader) =>
    service === program.service && selection.ns === program.selection.ns && own?.isReachable === true;
  return program.service === undefined || !living.some(isKnownPeer);
}

/** A command has exited with 0, and a reader does not have its change. */
export const CONFIRMATION_EXCUSES: Excuses<Overlooked> = {
  forgotten: ({ nowMs, reader }) => isForgotten(nowMs, reader),
  stranded: isStranded,
  'just-connected': ({ nowMs, reader }) => hasJustConnected(nowMs, reader),
};

/** After healing, and before the operator has written again, a reader does not have the promoted value. */
export const AGREEMENT_EXCUSES: Excuses<{
  readonly reader: SimReader;
  /** Whether the promoted value is one that the reader refuses. */
  readonly isPoisoned: boolean;
  readonly generation: number;
}> = {
  'refuses-the-value': ({ isPoisoned }) => isPoisoned,
  ahead: ({ reader, generation }) => reader.stance === 'kept' && (reader.used?.generation ?? 0) < generation,
};
