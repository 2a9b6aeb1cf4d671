/** Holds the counts of one registered instance until they are reported. */
import { TrafficMeter } from '@muster/calls';
import type { AnswerRow, AnswerSource, OwnTrial } from '@muster/contract';
import type { ExchangeResult } from './exchange.ts';

export class InstanceCounter implements AnswerSource {
  /** Counts the requests that the server has not passed on yet. The server sets this. */
  catchUp = (): void => {};
  /** Is called whenever the counter begins to need a `take`. */
  readonly markDue: () => void;
  hasTrial = false;
  readonly #alone: TrafficMeter;
  readonly #overlapping: TrafficMeter;
  #isOnTrial = false;

  constructor(service: string, markDue: () => void) {
    this.markDue = markDue;
    this.#alone = new TrafficMeter(service, markDue);
    this.#overlapping = new TrafficMeter(service, markDue);
  }

  /** `overlaps` says that the request's caller, or another instance of the same server, reports it too. */
  count(
    operation: string,
    { status, latencyMs, body }: ExchangeResult,
    overlaps: boolean,
    times: number,
  ): void {
    const meter = overlaps ? this.#overlapping : this.#alone;
    meter.recordAnswer(operation, this.#isOnTrial, status, latencyMs, body, times);
  }

  setTrial(trial: OwnTrial | undefined): void {
    this.hasTrial = trial !== undefined;
    this.catchUp();
    for (const meter of [this.#alone, this.#overlapping]) meter.splitAt(trial?.since);
    this.#isOnTrial = trial?.isOnTrial ?? false;
  }

  take(): AnswerRow[] {
    this.catchUp();
    const overlapping = this.#overlapping.take().map((row) => ({ ...row, overlaps: true }));
    return [...this.#alone.take(), ...overlapping];
  }
}
