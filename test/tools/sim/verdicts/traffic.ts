/** A service's traffic on virtual time. The callers' pools and meters and the servers' observations are real. Instances and sockets are not. */
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { RequestController, readHeader, ServicePool, TRIAL_PACE, TrafficMeter } from '@muster/calls';
import type { Instance, ReportRow } from '@muster/contract';
import { createFixedSource } from '@muster/services/testing';
import type { Dispatcher } from 'undici';
import { Observations } from '../../../../packages/registry/src/evidence/observations.ts';
import {
  type EvidenceQuestion,
  type Findings,
  mergeFindings,
} from '../../../../packages/registry/src/evidence/question.ts';
import type { RulesDocument } from '../../../../packages/registry/src/routing/rules-document.ts';
import { TrafficTable } from '../../../../packages/registry/src/traffic/traffic-table.ts';
import type { Caller, Fault, Operation, World } from './canary-worlds.ts';
import { createVisitors } from './visitors.ts';

export const SERVICE = { ns: 'default', service: 'orders' };
const REPORT_MS = 1000;
const SERVERS = 3;
/** The standard deviation of a latency's logarithm. The 99th percentile is five times the median. */
const SPREAD = 0.7;
/** A request holds up the queue of its instance for at most this long on average. */
const WORK_MAX_MS = 50;

const createError = (fields: object) => Object.assign(new Error('failed'), fields);
const ERRORS = {
  refused: createError({ code: 'ECONNREFUSED' }),
  reset: createError({ code: 'UND_ERR_SOCKET' }),
  timeout: createError({ name: 'TimeoutError' }),
  abort: createError({ name: 'AbortError' }),
};
const HTML = [Buffer.from('content-type'), Buffer.from('text/html')];

/** What becomes of one call. It takes `times` as long as usual, and `addedMs` more before its headers or, with a slow body, after them. */
export type Fate = { readonly fault?: Fault | undefined; readonly times?: number; readonly addedMs?: number };

export type Scenario = Pick<World, 'callers' | 'utilization' | 'audience'> & {
  /** The number of instances that `utilization` is about. */
  readonly size: number;
  /** The callers double their calls in some seconds. */
  readonly hasBursts?: boolean;
  /** The callers are told of no trial. */
  readonly hasUntoldCallers?: boolean;
  /** The callers go through a load balancer and report nothing, so the instances count their own answers. */
  readonly hasOutsiders?: boolean;
  /** The room for the servers' traffic figures, from which only trials take their past. */
  readonly trafficRows: number;
  /** The latency of an instance, as a multiple of the operation's. */
  findSlowness?(instance: Instance): number;
  /** `visitorsFault` is that of an unlucky visitor. */
  drawFate(instance: Instance, operation: Operation, visitorsFault: Fault | undefined): Fate;
  onCall?(operation: Operation): void;
};

export class Traffic {
  readonly clock = new ManualClock();
  readonly prng: Prng;
  readonly source = createFixedSource(SERVICE.service, []);
  readonly servers;
  readonly workMs: number;
  readonly #scenario: Scenario;
  readonly #pools: ServicePool[] = [];
  readonly #byUrl = new Map<string, Instance>();
  readonly #busyUntilMs = new Map<string, number>();
  readonly #ownMeters = new Map<string, TrafficMeter>();
  readonly #beginVisitorsCall;
  #onTrial: readonly string[] = [];

  constructor(scenario: Scenario, seed: number) {
    const { callers, utilization = 0, size, audience } = scenario;
    this.#scenario = scenario;
    this.prng = new Prng(seed);
    this.#beginVisitorsCall = audience && createVisitors(audience, this.prng);
    const perSecond = callers.reduce((sum, caller) => sum + caller.perSecond, 0);
    this.workMs = Math.min(WORK_MAX_MS, (1000 * utilization * size) / perSecond);
    this.servers = Array.from({ length: SERVERS }, () => this.#startServer());
    for (const [index, caller] of callers.entries()) this.#startCaller(caller, index);
  }

  add(wanted: readonly (Partial<Instance> & { id: string })[]): void {
    const listed = wanted.map((fields) => ({ ...fields, url: `http://${fields.id}` }));
    const added = createFixedSource(SERVICE.service, listed).all;
    for (const instance of added) this.#byUrl.set(instance.url as string, instance);
    this.source.apply({ added });
    if (this.#scenario.hasOutsiders) for (const instance of added) this.#startCounting(instance);
  }

  setRules(rules: RulesDocument): void {
    for (const pool of this.#pools) pool.setRouting({ ...rules, lanes: [] });
  }

  /** Has an instance stand still. */
  pause(id: string, forMs: number): void {
    this.#busyUntilMs.set(id, Math.max(this.#busyUntilMs.get(id) ?? 0, this.clock.nowMs()) + forMs);
  }

  /** Asks all servers, as the elected one does. */
  gather(question: EvidenceQuestion): Findings {
    if ('instances' in question.candidate) this.#onTrial = question.candidate.instances;
    return mergeFindings(this.servers.map(({ observations }) => observations.observe(question).report()));
  }

  #startServer() {
    const table = new TrafficTable(this.clock, this.#scenario.trafficRows);
    const meters: TrafficMeter[] = [];
    const observations = new Observations(this.clock, table, (frame) => {
      if (!this.#scenario.hasUntoldCallers) for (const meter of meters) meter.setTrial(frame);
    });
    return { table, meters, observations };
  }

  #startMeter(name: string, index: number, convert = (rows: ReportRow[]) => rows): TrafficMeter {
    const { table, meters } = this.servers[index % SERVERS] as (typeof this.servers)[number];
    const meter = new TrafficMeter(SERVICE.service, () => {});
    meters.push(meter);
    const report = () => {
      const rows = convert(meter.take());
      if (rows.length > 0) table.add(SERVICE.ns, name, rows, () => true);
      this.clock.schedule(REPORT_MS / (meter.hasTrial ? TRIAL_PACE : 1), report);
    };
    this.clock.schedule(this.prng.float() * REPORT_MS, report);
    return meter;
  }

  #startCounting({ id }: Instance): void {
    const toServed = (rows: ReportRow[]) => rows.map((row) => ({ ...row, instance: id, served: true }));
    this.#ownMeters.set(id, this.#startMeter('outside callers', this.#ownMeters.size, toServed));
  }

  #startCaller(caller: Caller, index: number): void {
    const { clock, prng } = this;
    const pool = this.#scenario.hasOutsiders ? undefined : this.#openPool(caller, index);
    const callLater = () => {
      const isBurst = this.#scenario.hasBursts && Math.floor(clock.nowMs() / 1000) % 7 === 1;
      clock.schedule(prng.exponential(1000 / caller.perSecond / (isBurst ? 2 : 1)), () => {
        const operation = prng.pick(caller.operations);
        this.#scenario.onCall?.(operation);
        if (pool) this.#callByName(caller, operation, pool);
        else this.#callFromOutside(caller, operation);
        callLater();
      });
    };
    callLater();
  }

  #openPool({ operations }: Caller, index: number): ServicePool {
    const { clock, prng } = this;
    const openPool = (origin: string) => ({
      close() {},
      dispatch: ({ path, headers }: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler) => {
        const operation = operations.find(({ name }) => name === path[1]) as Operation;
        const isUnlucky = readHeader(headers as string[], 'x-unlucky');
        const visitorsFault = isUnlucky ? this.#scenario.audience?.unlucky.fault : undefined;
        this.#serve(this.#byUrl.get(origin) as Instance, operation, handler, visitorsFault);
        return true;
      },
    });
    const meter = this.#startMeter(`caller-${index}`, index);
    const pool = new ServicePool(SERVICE.service, this.source, { clock, prng, meter, openPool });
    this.#pools.push(pool);
    return pool;
  }

  #callByName({ timeoutMs, hangsUp }: Caller, { method, name }: Operation, pool: ServicePool): void {
    let abort: ((reason: Error) => void) | undefined;
    const timer = this.clock.schedule(timeoutMs, () => abort?.(hangsUp ? ERRORS.abort : ERRORS.timeout));
    const end = () => this.clock.cancel(timer);
    const { headers = null, keepCookie } = this.#beginVisitorsCall?.() ?? {};
    pool.dispatch(
      { method, path: `/${name}/${this.prng.int(1, 1000)}`, headers },
      {
        onRequestStart: (controller) => (abort = (reason) => controller.abort(reason)),
        onResponseStart: ({ rawHeaders }) => keepCookie?.(rawHeaders as Buffer[]),
        onResponseEnd: end,
        onResponseError: end,
      },
    );
  }

  /** The instance sees no refused connection, and sees a timeout as a client that leaves. */
  #callFromOutside({ timeoutMs }: Caller, operation: Operation): void {
    const { clock } = this;
    const instance = this.prng.pick(this.source.all);
    const sinceMs = clock.nowMs();
    let status = 0;
    let timer: ReturnType<typeof clock.schedule> | undefined;
    const count = (ending: string) => {
      if (!timer) return;

      clock.cancel(timer);
      const name = `${operation.method} /${operation.name}/{id}`;
      const isOnTrial = this.#onTrial.includes(instance.id);
      this.#ownMeters.get(instance.id)?.recordAnswer(name, isOnTrial, ending, clock.nowMs() - sinceMs);
    };
    this.#serve(instance, operation, {
      onRequestStart: (controller) =>
        (timer = clock.schedule(timeoutMs, () => controller.abort(ERRORS.abort))),
      onResponseStart: (_, given) => (status = given),
      onResponseEnd: () => count(String(status)),
      onResponseError: (_, error) => count(error === ERRORS.abort ? 'cancelled' : 'reset'),
    });
  }

  #serve(
    instance: Instance,
    operation: Operation,
    handler: Dispatcher.DispatchHandler,
    visitorsFault?: Fault,
  ): void {
    const { clock, prng, workMs } = this;
    const { fault, times = 1, addedMs = 0 } = this.#scenario.drawFate(instance, operation, visitorsFault);
    const controller = new RequestController(handler, (reason) => controller.reportError(reason as Error));
    if (fault === 'refuse') return void clock.schedule(1, () => controller.reportError(ERRORS.refused));

    controller.reportStart();
    if (fault === 'hang') return;

    this.pause(instance.id, prng.exponential(workMs));
    const queuedMs = (this.#busyUntilMs.get(instance.id) as number) - clock.nowMs();
    const normal = Math.sqrt(-2 * Math.log1p(-prng.float())) * Math.cos(2 * Math.PI * prng.float());
    const ownMs =
      operation.medianMs * (this.#scenario.findSlowness?.(instance) ?? 1) * Math.exp(SPREAD * normal);
    const lateMs = (times - 1) * (ownMs + workMs) + (fault === 'slow body' ? 0 : addedMs);
    clock.schedule(queuedMs + ownMs + lateMs, () => {
      if (controller.aborted) return;
      if (fault === 'reset') return controller.reportError(ERRORS.reset);

      const headers = this.#scenario.audience ? [...HTML] : [];
      controller.reportHead(typeof fault === 'number' ? fault : 200, headers);
      if (fault === 'slow body') clock.schedule(addedMs, () => controller.aborted || controller.reportEnd());
      else if (fault !== 'stall') controller.reportEnd();
    });
  }
}
