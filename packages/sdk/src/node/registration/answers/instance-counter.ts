/** Counts the answers of one registered instance, for its reports. */
import { type BodyKind, TrafficMeter } from '@muster/calls';
import type { CallStatus } from '@muster/contract';
import type { AnswerRow, AnswerSource, OwnTrial } from '../answer-reports.ts';

/** Counts some of the requests, on the side of a trial that the instance is on when they end. */
export type Tally = {
  readonly meter: TrafficMeter;
  count(operation: string, status: CallStatus, latencyMs?: number, body?: BodyKind): void;
};

export class InstanceCounter implements AnswerSource {
  /** Counts the requests that nobody else reports. */
  readonly alone: Tally;
  /** Counts the requests that their callers, or other instances of the same server, report too. */
  readonly overlapping: Tally;
  #isOnTrial = false;

  /** `onFirst` is called whenever the counter begins to need a `take`. */
  constructor(service: string, onFirst: () => void) {
    this.alone = this.#createTally(new TrafficMeter(service, onFirst));
    this.overlapping = this.#createTally(new TrafficMeter(service, onFirst));
  }

  setTrial(trial: OwnTrial | undefined): void {
    for (const { meter } of [this.alone, this.overlapping]) meter.splitAt(trial?.since);
    this.#isOnTrial = trial?.isOnTrial ?? false;
  }

  take(): AnswerRow[] {
    const overlapping = this.overlapping.meter.take().map((row) => ({ ...row, overlaps: true }));
    return [...this.alone.meter.take(), ...overlapping];
  }

  #createTally(meter: TrafficMeter): Tally {
    return {
      meter,
      count: (operation, status, latencyMs, body) =>
        meter.recordAnswer(operation, this.#isOnTrial, status, latencyMs, body),
    };
  }
}
