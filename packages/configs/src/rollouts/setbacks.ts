/** What the elected server does about a decision that the store has not taken. */
import { KvError, NO_SPACE_REMEDY } from '@muster/contract';
import type { Decision, EndDecision } from './decision.ts';
import { PATIENCE_MS } from './waits.ts';

/** The writes of one change that have failed since the last one that succeeded. */
export type Setback = {
  /** When the alarm NOSPACE first refused one. */
  readonly fullSinceMs: number | undefined;
  /** The decision against the change that has yet to be stored. It stands, whatever the readers say later. */
  readonly ending: EndDecision | undefined;
};

const OUT_OF_ROOM: EndDecision = { action: 'end', state: 'rolled-back', reason: NO_SPACE_REMEDY };

/** A change gives up during an alarm that lasts, so that whoever waits for it hears why. A leader soon disarms one that history has caused. */
export function noteSetback(
  before: Setback | undefined,
  decision: Decision,
  error: unknown,
  nowMs: number,
): Setback {
  const isFull = KvError.from(error).code === 'NO_SPACE';
  const fullSinceMs = isFull ? (before?.fullSinceMs ?? nowMs) : undefined;
  if (decision.action === 'end' && decision.state !== 'promoted') return { fullSinceMs, ending: decision };

  const isLasting = fullSinceMs !== undefined && nowMs - fullSinceMs >= PATIENCE_MS.silent;
  return { fullSinceMs, ending: isLasting ? OUT_OF_ROOM : undefined };
}
