/** Counts calls by method and status code, under the metric names that are usual for gRPC servers. */

import { GrpcCode, listGrpcCodeNames } from '@muster/contract';
import { type GrpcMethod, METHOD_ROWS } from '@muster/etcd';
import { Counter, Histogram, Registry } from 'prom-client';

const GRPC_CODES = listGrpcCodeNames();

const HANDLED = 'grpc_server_handled_total';
const HANDLED_HEAD = `# HELP ${HANDLED} gRPC calls completed, by code.\n# TYPE ${HANDLED} counter\n`;
const LABELS = ['grpc_type', 'grpc_service', 'grpc_method'] as const;
const HANDLING_BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** Clients choose the version label, so the number of its values is bounded. */
const CLIENT_VERSIONS_MAX = 16;
const CLIENT_VERSION = /^\d{1,4}\.\d{1,4}$/;

type Labels = Record<(typeof LABELS)[number], string>;

export type LabelledValues = [labels: Record<string, string>, value: number][];

/** Every call updates these plain numbers. They become labelled metrics only when scraped. */
class MethodCount {
  readonly labels: Labels;
  started = 0;
  /** `received` and `sent` count messages. */
  received = 0;
  sent = 0;
  readonly handled: number[] = GRPC_CODES.map(() => 0);
  handledTotal = 0;
  /** The exposition line for each status code, without its value. */
  readonly handledLines: readonly string[];

  constructor({ type, service, method }: GrpcMethod) {
    this.labels = { grpc_type: type, grpc_service: service, grpc_method: method };
    const labels = `grpc_type="${type}",grpc_service="${service}",grpc_method="${method}"`;
    this.handledLines = GRPC_CODES.map((code) => `${HANDLED}{${labels},grpc_code="${code}"} `);
  }
}

/** A JSON request counts as the gRPC call that it maps to. */
export class GrpcMetrics {
  /** Other parts may register their own metrics here. */
  readonly registry = new Registry();
  readonly #byName = new Map<string, MethodCount>();
  /** Caches lookups in `#byName`. */
  readonly #byMethod = new WeakMap<GrpcMethod, MethodCount>();
  readonly #clients = new Map<string, number>();
  readonly #handling: Histogram<(typeof LABELS)[number]> | undefined;
  protected receivedBytes = 0;
  protected sentBytes = 0;

  /** `extensive` also records durations (etcd's `--metrics extensive`). */
  constructor(extensive: boolean) {
    // etcd's methods are listed before their first call, as in etcd. Muster's own appear once they are used.
    for (const [, method] of METHOD_ROWS) if (!method.service.startsWith('muster.')) this.#getCount(method);
    const counts = this.#byName;
    const counter = (name: string, help: string, value: (count: MethodCount) => number): void =>
      this.addCounter(name, help, LABELS, () =>
        [...counts.values()].map((count) => [count.labels, value(count)]),
      );
    counter('grpc_server_started_total', 'gRPC calls started.', ({ started }) => started);
    counter('grpc_server_msg_received_total', 'Messages from gRPC clients.', ({ received }) => received);
    counter('grpc_server_msg_sent_total', 'Messages to gRPC clients.', ({ sent }) => sent);
    const help = 'Requests by the API version that the client says it speaks.';
    this.addCounter('etcd_server_client_requests_total', help, ['type', 'client_api_version'], () =>
      [...this.#clients].map(([key, total]) => {
        const [type, client_api_version] = key.split(' ') as [string, string];
        return [{ type, client_api_version }, total];
      }),
    );
    if (!extensive) return;
    this.#handling = new Histogram({
      name: 'grpc_server_handling_seconds',
      help: 'Durations of gRPC calls.',
      labelNames: LABELS,
      buckets: HANDLING_BUCKETS,
      registers: [this.registry],
    });
    for (const { labels } of counts.values()) this.#handling.zero(labels);
  }

  /** `read` is called at each scrape, and returns the total for each set of labels. */
  addCounter(name: string, help: string, labelNames: readonly string[], read: () => LabelledValues): void {
    new Counter({
      name,
      help,
      labelNames,
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [labels, total] of read()) this.inc(labels, total);
      },
    });
  }

  grpcStarted(method: GrpcMethod, clientVersion?: string): void {
    const count = this.#getCount(method);
    count.started++;
    const type = method.type === 'unary' ? 'unary' : 'stream';
    const version = this.#knownVersion(type, clientVersion);
    // A constant is hashed only once.
    const key = type === 'unary' && version === 'unknown' ? 'unary unknown' : `${type} ${version}`;
    this.#clients.set(key, (this.#clients.get(key) ?? 0) + 1);
  }

  /** Counts one message. `bytes` includes gRPC's length prefix, and is 0 for JSON. */
  grpcReceived(method: GrpcMethod, bytes: number): void {
    this.#getCount(method).received++;
    this.receivedBytes += bytes;
  }

  grpcSent(method: GrpcMethod, bytes: number): void {
    this.#getCount(method).sent++;
    this.sentBytes += bytes;
  }

  grpcHandled(method: GrpcMethod, code: number, seconds: number): void {
    const count = this.#getCount(method);
    const known = code in GRPC_CODES ? code : GrpcCode.UNKNOWN;
    count.handled[known] = (count.handled[known] as number) + 1;
    count.handledTotal++;
    this.#handling?.observe(count.labels, seconds);
  }

  protected callsInFlight(method: GrpcMethod): number {
    const { started, handledTotal } = this.#getCount(method);
    return started - handledTotal;
  }

  /** Formats the thousand lines of completed calls. prom-client would take longer for them than for all others. */
  protected handledText(): string {
    let text = HANDLED_HEAD;
    for (const count of this.#byName.values()) {
      for (const [code, start] of count.handledLines.entries()) text += `${start}${count.handled[code]}\n`;
    }
    return text;
  }

  #getCount(method: GrpcMethod): MethodCount {
    let count = this.#byMethod.get(method);
    if (count === undefined) {
      const name = `${method.service}/${method.method}`;
      count = this.#byName.get(name);
      if (count === undefined) {
        count = new MethodCount(method);
        this.#byName.set(name, count);
      }
      this.#byMethod.set(method, count);
    }
    return count;
  }

  #knownVersion(type: string, version: string | undefined): string {
    if (version === undefined || !CLIENT_VERSION.test(version)) return 'unknown';
    return this.#clients.has(`${type} ${version}`) || this.#clients.size < CLIENT_VERSIONS_MAX
      ? version
      : 'unknown';
  }
}
