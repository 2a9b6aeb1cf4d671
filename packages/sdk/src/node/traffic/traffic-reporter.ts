import { TRIAL_PACE, TrafficMeter } from '@muster/calls';
import { DEFAULT_NAMESPACE, REPORT_BYTES_MAX, type ReportRow, type TrialFrame } from '@muster/contract';
import type { ServiceView } from '../../services/service-view.ts';
import type { Connection } from '../../transport/connection.ts';
import { detached } from '../process/trace-context.ts';

/** The pause between attempts while no server has said how often it wants reports. */
const RETRY_MS = 1000;
/** A server counts calls when it hears of them, so older ones would show as a burst that never was. */
const KEPT_MS = 60_000;
/** This leaves room for the rest of the frame. */
const ROWS_BYTES_MAX = REPORT_BYTES_MAX - 128;

/** Counts the calls to one service, or the answers of one of its instances. */
type Meter = Pick<TrafficMeter, 'hasTrial' | 'setTrial' | 'take'>;

type Pending = { readonly view: Pick<ServiceView, 'stale'>; readonly sinceMs: number };

const reporters = new WeakMap<Connection, TrafficReporter>();

/** Sends what a client's calls and answers have met to the server of its socket, as often as that asks for. An idle client sends nothing. */
export class TrafficReporter {
  readonly #connection: Connection;
  readonly #namespace: string | undefined;
  readonly #pending = new Map<Meter, Pending>();
  /** The service of each open meter. */
  readonly #services = new Map<Meter, string>();
  /** The running trials that the socket's server has named, by service. */
  readonly #trials = new Map<string, TrialFrame>();
  readonly #declared: ReportRow[] = [];
  #timer: NodeJS.Timeout | undefined;
  #link: ReturnType<Connection['link']>;

  /** Returns the one reporter of a connection. */
  static of(connection: Connection, namespace: string | undefined): TrafficReporter {
    const reporter = reporters.get(connection) ?? new TrafficReporter(connection, namespace);
    reporters.set(connection, reporter);
    return reporter;
  }

  private constructor(connection: Connection, namespace: string | undefined) {
    this.#connection = connection;
    this.#namespace = namespace;
    connection.onStatus(({ state }) => state !== 'draining' && this.#followTrials());
    this.#followTrials();
  }

  /** The server accepts the meter's rows only while `view` is subscribed. */
  createMeter(service: string, view: Pending['view']): TrafficMeter {
    const meter = new TrafficMeter(service, () => markDue());
    const markDue = this.addMeter(service, meter, view);
    meter.onUrgent = () => this.flush([meter]);
    return meter;
  }

  /** Returns the function to call whenever the meter begins to need a `take`. */
  addMeter(service: string, meter: Meter, view: Pending['view']): () => void {
    this.#services.set(meter, service);
    return () => {
      if (!this.#pending.has(meter)) this.#pending.set(meter, { view, sinceMs: performance.now() });
      this.#schedule();
    };
  }

  findTrial(service: string): TrialFrame | undefined {
    return this.#trials.get(service);
  }

  /** Reports the last calls of a meter, and forgets it. */
  closeMeter(meter: Meter): void {
    this.flush([meter]);
    this.#services.delete(meter);
  }

  /** What a server has said about trials ends with its socket. */
  #followTrials(): void {
    const link = this.#connection.link();
    if (link?.onTrial) return;

    this.#trials.clear();
    for (const meter of this.#services.keys()) meter.setTrial({ since: 0, instances: [] });
    if (link) link.onTrial = (frame) => this.#setTrial(frame);
  }

  #setTrial(frame: TrialFrame): void {
    if (frame.ns !== (this.#namespace ?? DEFAULT_NAMESPACE)) return;
    if (frame.instances.length > 0) this.#trials.set(frame.service, frame);
    else this.#trials.delete(frame.service);
    for (const [meter, service] of this.#services) if (service === frame.service) meter.setTrial(frame);

    // All callers get the frame at once, and must not all report at once.
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#schedule(Math.random());
  }

  /** Tells this server, and every later one, that the client calls `service` on behalf of the service `from`. */
  declare(service: string, from: string): void {
    const row = { service, from, calls: 0, errors: 0 };
    if (this.#declared.push(row) === 1)
      this.#connection.onStatus(({ state }) => state === 'open' && this.#send(this.#declared));
    this.#send([row]);
  }

  /** Reports now what can be reported, of all meters or of one. */
  flush(meters: Iterable<Meter> = this.#pending.keys()): void {
    const link = this.#connection.link();
    const rows: ReportRow[] = [];
    for (const meter of [...meters]) {
      const pending = this.#pending.get(meter);
      if (!pending) continue;
      const isTooOld = performance.now() - pending.sinceMs > KEPT_MS;
      if ((!link || pending.view.stale) && !isTooOld) continue;
      this.#pending.delete(meter);
      const taken = meter.take();
      if (!isTooOld) rows.push(...taken);
    }
    this.#send(rows);
  }

  #send(rows: readonly ReportRow[]): void {
    const link = this.#connection.link();
    if (!link?.welcome?.limits.reportMs) return;
    const ns = this.#namespace === undefined ? {} : { ns: this.#namespace };
    for (const some of splitRows(rows)) link.send({ t: 'report', ...ns, rows: some });
  }

  /** `part` shortens the wait. */
  #schedule(part = 1): void {
    if (this.#timer || this.#pending.size === 0) return;
    const link = this.#connection.link();
    const isNew = link !== (this.#link ?? link);
    this.#link = link;
    const tick = () => {
      this.#timer = undefined;
      // After a planned move, the subscriptions may not have begun on the new socket.
      if (this.#connection.link() === link) this.flush();
      this.#schedule();
    };
    const usualMs = Math.max(RETRY_MS, (!isNew && link?.welcome?.limits.reportMs) || 0);
    const hasTrial = [...this.#services.keys()].some((meter) => meter.hasTrial);
    const delayMs = (part * usualMs) / (hasTrial ? TRIAL_PACE : 1);
    this.#timer = detached(() => setTimeout(tick, delayMs).unref());
  }

  close(): void {
    this.#pending.clear();
    clearTimeout(this.#timer);
  }
}

function* splitRows(rows: readonly ReportRow[]): Generator<ReportRow[]> {
  let some: ReportRow[] = [];
  let bytes = 0;
  for (const row of rows) {
    const size = Buffer.byteLength(JSON.stringify(row)) + 1;
    bytes += size;
    if (bytes > ROWS_BYTES_MAX) {
      yield some;
      some = [];
      bytes = size;
    }
    some.push(row);
  }
  if (some.length > 0) yield some;
}
