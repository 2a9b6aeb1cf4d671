import { type Clock, type Log, LogThrottle } from '@muster/base';

/** Why a connection, request or stream was turned away: the label `reason` of `muster_refused_total`. */
export type RefusalReason =
  /** More connections than the process may hold. */
  | 'connections'
  /** More connections from one address than its share. */
  | 'address'
  /** Partial requests and unread responses exceed their memory budget. */
  | 'memory'
  /** The request came from a web page of a foreign origin. */
  | 'origin'
  /** The request names a host that is not one of this server's. */
  | 'host'
  /** More requests than the rate limit allows. */
  | 'rate'
  /** Too many concurrent logins, or too many wrong passwords. */
  | 'logins';

/** The minimum time between two log lines for one reason, since refused clients tend to retry at once. */
const PERIOD_MS = 10_000;

/**
 * Counts every refusal, and logs at most one line per reason and period. Each line says how many were suppressed since
 * the previous one.
 */
export class Refusals {
  readonly #clock: Clock;
  readonly #log: Log<'warn'>;
  readonly #seen = new Map<RefusalReason, { total: number; readonly throttle: LogThrottle }>();

  constructor(clock: Clock, log: Log<'warn'>) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Refusals so far, by reason. */
  get totals(): ReadonlyMap<RefusalReason, number> {
    return new Map([...this.#seen].map(([reason, { total }]) => [reason, total]));
  }

  /** `text` says what was refused and which flag or call fixes it; `fields` identify the client. */
  add(reason: RefusalReason, text: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const seen = this.#seen.get(reason) ?? { total: 0, throttle: new LogThrottle(1, PERIOD_MS) };
    this.#seen.set(reason, seen);
    seen.total++;
    const admitted = seen.throttle.admit(this.#clock.nowMs());
    if (admitted) this.#log.warn({ reason, ...fields, ...admitted }, text);
  }
}
