import { ManualClock } from '@muster/base/testing';

/** Time moves only by `advance`, but deferred work also runs by itself, as on a real event loop. */
export class StoppedClock extends ManualClock {
  override defer(run: () => void): void {
    super.defer(run);
    setImmediate(() => this.runDeferred());
  }
}
