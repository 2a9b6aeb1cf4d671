import { setTimeout as pause } from 'node:timers/promises';
import { limiterStats, type RefusalReason } from '@muster/admission';
import type { Clock } from '@muster/base';
import { type GrpcMethod, METHODS } from '@muster/etcd';
import { Counter, collectDefaultMetrics, Gauge, Histogram, type Metric, Registry } from 'prom-client';
import { GrpcMetrics, type LabelledValues } from './grpc-metrics.ts';
import { HISTOGRAMS, type HistogramName, SAMPLED, type SampledName } from './metric-names.ts';

/**
 * A part of the server that is asked for its values at each scrape. It returns current values, and totals for counters.
 * An omitted name keeps another source's value, or 0.
 */
export type MetricsSource = () => Partial<Readonly<Record<SampledName, number>>>;

/** Constant labels of a server, as etcd shows them. */
export type MetricsIdentity = {
  /** Member id in hex. */
  readonly serverId: string;
  readonly serverVersion: string;
  /** Major and minor version, such as `3.7`. */
  readonly clusterVersion: string;
  /** Node's version, reported where etcd reports Go's. */
  readonly runtimeVersion: string;
  readonly build: { readonly version: string; readonly commit: string };
  /** etcd's feature gates. */
  readonly features: readonly Feature[];
};

type Feature = { readonly name: string; readonly stage: string; readonly on: boolean };

type MetricsOptions = {
  /** Default true. A standalone gateway omits member metrics, since `has_leader 0` would trigger alerts. */
  readonly member?: boolean;
  /** Also records the duration of every gRPC call (etcd's `--metrics extensive`). Default false. */
  readonly extensive?: boolean;
  /** Reports unary calls that take longer than `seconds`, except those of locks and elections. */
  readonly slowCall?: {
    readonly seconds: number;
    readonly report: (method: GrpcMethod, code: number, seconds: number) => void;
  };
};

/** After a collection, the next one waits this many times as long as it took. */
const REST_SHARE = 10;

/** Locks and elections block by design. */
const MAY_WAIT: ReadonlySet<string> = new Set(['v3lockpb.Lock', 'v3electionpb.Election']);

/** These maintenance operations last as long as their call. */
const MAINTENANCE: Readonly<Record<string, HistogramName>> = {
  Defragment: 'etcd_disk_backend_defrag_duration_seconds',
  Snapshot: 'etcd_disk_backend_snapshot_duration_seconds',
  Hash: 'etcd_mvcc_hash_duration_seconds',
  HashKV: 'etcd_mvcc_hash_rev_duration_seconds',
};

/** Each sample of the event loop's delay wakes the process. At the default of 10 ms, that is most of its idle wake-ups. */
const LOOP_SAMPLE_MS = 100;

let ofProcess: Registry | undefined;

/** prom-client's process collectors cannot be stopped, so all servers of a process share one set. */
function processMetrics(): readonly Metric[] {
  if (ofProcess === undefined) {
    ofProcess = new Registry();
    collectDefaultMetrics({ register: ofProcess, eventLoopMonitoringPrecision: LOOP_SAMPLE_MS });
  }
  return ofProcess.getMetricsAsArray() as unknown as readonly Metric[];
}

/** A server's metrics under etcd's names, in a registry of their own. */
export class Metrics extends GrpcMetrics {
  readonly #sources: MetricsSource[] = [];
  readonly #histograms = new Map<HistogramName, Histogram>();
  readonly #healthSuccess: Counter;
  readonly #healthFailures: Counter;
  readonly #slowCall: MetricsOptions['slowCall'];
  /** The collection that has been requested but has not started. */
  #next: Promise<string> | undefined;
  #rest: Promise<void> | undefined;
  #sampled: ReturnType<MetricsSource> = {};

  constructor(options: MetricsOptions = {}) {
    super(options.extensive ?? false);
    this.#slowCall = options.slowCall;
    const registers = [this.registry];
    for (const metric of processMetrics()) this.registry.registerMetric(metric);
    if (options.member ?? true) this.#addMember();
    const counter = (name: string, help: string): Counter => new Counter({ name, help, registers });
    this.#healthSuccess = counter('etcd_server_health_success', 'Health checks that passed.');
    this.#healthFailures = counter('etcd_server_health_failures', 'Health checks that failed.');
    this.#sources.push(() => this.#sampleGrpc());
    this.#addFileLimits();
  }

  /** If two sources report the same name, the one added later wins. */
  addSource(source: MetricsSource): void {
    this.#sources.push(source);
  }

  observe(name: HistogramName, seconds: number): void {
    this.#histograms.get(name)?.observe(seconds);
  }

  /** Returns the number and the sum of all values that a histogram without labels has observed. */
  async totals(name: HistogramName): Promise<{ readonly count: number; readonly sum: number }> {
    const { values = [] } = (await this.#histograms.get(name)?.get()) ?? {};
    const total = (suffix: string) =>
      values.find(({ metricName }) => metricName === name + suffix)?.value ?? 0;
    return { count: total('_count'), sum: total('_sum') };
  }

  /** `to` is the peer's id as etcd prints it. */
  observeRoundTrip(to: string, seconds: number): void {
    this.#histograms.get('etcd_network_peer_round_trip_time_seconds')?.observe({ To: to }, seconds);
  }

  /**
   * Returns all metrics as Prometheus text, collected after this call. Collecting blocks the event loop for
   * milliseconds, so concurrent scrapes share one collection and a pause follows each.
   */
  scrape(): Promise<string> {
    this.#next ??= this.#collect();
    return this.#next;
  }

  async #collect(): Promise<string> {
    await this.#rest;
    // Lazy scrapes need a newer collection.
    this.#next = undefined;
    const started = performance.now();
    this.#sampled = Object.assign({}, ...this.#sources.map((source) => source()));
    const text = this.registry.metrics().then((most) => `${most}\n${this.handledText()}`);
    this.#rest = text.then(
      () => pause(REST_SHARE * (performance.now() - started)),
      () => {},
    );
    return text;
  }

  health(ok: boolean): void {
    (ok ? this.#healthSuccess : this.#healthFailures).inc();
  }

  override grpcHandled(method: GrpcMethod, code: number, seconds: number): void {
    super.grpcHandled(method, code, seconds);
    const histogram = method.service === METHODS.defragment.service && MAINTENANCE[method.method];
    if (code === 0 && histogram) this.observe(histogram, seconds);
    const slow = this.#slowCall;
    if (slow && seconds > slow.seconds && method.type === 'unary' && !MAY_WAIT.has(method.service))
      slow.report(method, code, seconds);
  }

  /** Registers the gauges that identify this server. Call it once. */
  identify(identity: MetricsIdentity): void {
    const { serverId, serverVersion, clusterVersion, runtimeVersion, build, features } = identity;
    const setInfo = (name: string, help: string, labels: Readonly<Record<string, string>>): void =>
      new Gauge({ name, help, labelNames: Object.keys(labels), registers: [this.registry] }).set(labels, 1);
    setInfo('etcd_server_id', 'Id of this member in hex.', { server_id: serverId });
    setInfo('etcd_server_version', 'Version of this server.', { server_version: serverVersion });
    setInfo('etcd_server_go_version', 'Version of what runs this server.', {
      server_go_version: runtimeVersion,
    });
    setInfo('etcd_cluster_version', 'Version that the cluster speaks.', { cluster_version: clusterVersion });
    setInfo('muster_build_info', 'Version and commit of Muster.', build);
    const gate = new Gauge({
      name: 'etcd_server_feature_enabled',
      help: 'Whether a feature is enabled: 1 or 0.',
      labelNames: ['name', 'stage'],
      registers: [this.registry],
    });
    for (const { name, stage, on } of features) gate.set({ name, stage }, on ? 1 : 0);
  }

  /** `read` is called at each scrape. */
  addGauge(name: string, help: string, read: () => number | Promise<number>): void {
    new Gauge({
      name,
      help,
      registers: [this.registry],
      async collect() {
        this.set(await read());
      },
    });
  }

  /** `read` is called at each scrape and returns totals. */
  addRefusals(read: () => ReadonlyMap<RefusalReason, number>): void {
    const help = 'Connections, requests and streams that were turned away, by reason.';
    this.addCounter('muster_refused_total', help, ['reason'], () =>
      [...read()].map(([reason, total]) => [{ reason }, total]),
    );
  }

  /** Reports the limiters that use `clock`, under their names in `LIMITS`. */
  addLimiters(clock: Clock): void {
    const read = (field: 'admitted' | 'refused'): LabelledValues =>
      [...limiterStats(clock)].map(([limiter, stats]) => [{ limiter }, stats[field]]);
    const refused = 'Requests that a limiter has refused because their client had used up its quota.';
    this.addCounter('muster_limiter_refused_total', refused, ['limiter'], () => read('refused'));
    const admitted = 'What a limiter has admitted and not released, whether it runs or waits.';
    this.addLabelledGauge('muster_limiter_admitted', admitted, ['limiter'], () => read('admitted'));
  }

  /** `read` is called at each scrape. A series stays once it has been read. */
  addLabelledGauge(
    name: string,
    help: string,
    labelNames: readonly string[],
    read: () => LabelledValues,
  ): void {
    new Gauge({
      name,
      help,
      labelNames,
      registers: [this.registry],
      collect() {
        for (const [labels, value] of read()) this.set(labels, value);
      },
    });
  }

  #addMember(): void {
    for (const [name, { kind, help }] of Object.entries(SAMPLED)) {
      const read = (): number => this.#sampled[name as SampledName] ?? 0;
      if (kind === 'gauge') this.addGauge(name, help, read);
      else this.addCounter(name, help, [], () => [[{}, read()]]);
    }
    for (const [name, spec] of Object.entries(HISTOGRAMS))
      this.#histograms.set(
        name as HistogramName,
        new Histogram({ name, ...spec, registers: [this.registry] }),
      );
  }

  #sampleGrpc(): ReturnType<MetricsSource> {
    return {
      etcd_network_client_grpc_received_bytes_total: this.receivedBytes,
      etcd_network_client_grpc_sent_bytes_total: this.sentBytes,
      etcd_debugging_mvcc_watch_stream_total: this.callsInFlight(METHODS.watch),
      etcd_disk_defrag_inflight: Math.min(1, this.callsInFlight(METHODS.defragment)),
    };
  }

  /** Repeats two process metrics under etcd's names. */
  #addFileLimits(): void {
    const copy = (name: string, help: string, source: string): void =>
      this.addGauge(name, help, async () => {
        const metric = await this.registry.getSingleMetric(source)?.get();
        return Number(metric?.values[0]?.value ?? 0);
      });
    copy('os_fd_used', 'Open file descriptors.', 'process_open_fds');
    copy('os_fd_limit', 'File descriptors that may be open.', 'process_max_fds');
  }
}
