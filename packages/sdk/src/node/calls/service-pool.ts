import type { Chance, Clock } from '@muster/base';
import type { Dispatcher } from 'undici';
import { Balancer, type ChoiceOptions, type Explanation } from '../../balancer/balancer.ts';
import type { Outcome, Target } from '../../balancer/outlier-detection.ts';
import {
  type Candidate,
  type InstanceSource,
  type Probe,
  RetainedView,
} from '../../balancer/retained-view.ts';
import { RetryBudget } from '../../balancer/retry-budget.ts';
import { closedError, MusterError } from '../../core/errors.ts';
import { Listeners, type Logger, type Off } from '../../core/events.ts';
import type { Instance } from '../../services/service-view.ts';
import { instanceIdentity } from '../../watch/item-shapes.ts';
import type { Call } from './call.ts';
import { ConnectTimer } from './connect-timer.ts';
import { DispatcherCall } from './dispatcher-call.ts';
import { qualifiedName } from './misdirected.ts';
import { noInstanceError, type ServiceNames } from './no-instance-error.ts';

export type CallOptions = Dispatcher.DispatchOptions & {
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity?: string | undefined;
  /** undici reads this option, although its types omit it. */
  servername?: string | undefined;
};

export type Connections = {
  readonly url: string;
  readonly origin: string;
  /** The path of the instance's URL, without a trailing slash. */
  readonly prefix: string;
  readonly serviceHeader: string;
  readonly pool: Pool;
  /** The connections of `node:http`. The first request that needs them sets this. */
  agent: { close(): void } | undefined;
};

type Pool = Pick<Dispatcher, 'dispatch'> & { close(): unknown };

/** Time, chance and the network come in here, so that `test/tools/sim/calls` can run the calls on virtual time. */
export type ServicePoolOptions = {
  readonly clock: Clock;
  readonly prng: Chance;
  readonly openPool: (origin: string, instance: Instance) => Pool;
  readonly probe: Probe;
  readonly zone: string | undefined;
  readonly namespace: string | undefined;
  readonly names: Pick<ServiceNames, 'list'>;
  readonly logger: Logger;
};

/** Asks for a `RetainedView`. */
export type Retention = { readonly unfiltered?: (() => Promise<InstanceSource>) | undefined };

/** Sends calls to the instances of a view, and holds the connections to them. */
export class ServicePool {
  readonly clock: Clock;
  readonly budget: RetryBudget;
  readonly connectTimer: ConnectTimer;
  /** Reports the expired instances that may be called, whenever probes or calls have changed that. */
  readonly suspects = new Listeners<readonly Instance[]>();
  readonly ended = new Listeners<void>();
  readonly #name: string;
  readonly #view: InstanceSource;
  readonly #retained: RetainedView | undefined;
  readonly #options: ServicePoolOptions;
  readonly #balancer: Balancer;
  /** The connection pools, by instance identity. */
  readonly #connections = new Map<string, Connections>();
  readonly #off: Off;
  #isTrusting = false;
  #isEnded = false;

  constructor(name: string, view: InstanceSource, options: ServicePoolOptions, retention?: Retention) {
    this.clock = options.clock;
    this.budget = new RetryBudget(options.clock);
    this.connectTimer = new ConnectTimer(options.clock);
    this.#name = name;
    this.#view = view;
    this.#options = options;
    this.#balancer = new Balancer(options);
    this.#retained = retention && new RetainedView(view, { ...options, ...retention });
    this.#retained?.changes.add(() => this.#onSuspects());
    this.#off = view.on('change', ({ changed, removed }) => {
      for (const { instance } of removed) this.#leave(instanceIdentity(instance));
      for (const { after } of changed) if (after.status !== 'up') this.#leave(instanceIdentity(after));
    });
    const closeView = view.close.bind(view);
    // Closing the client and `await using` both end up here.
    view.close = () => {
      this.#end();
      return closeView();
    };
  }

  /** The instances of the view, and those that are retained. */
  get instances(): readonly Candidate[] {
    return (this.#retained ?? this.#view).all;
  }

  choose(options: ChoiceOptions): Target | undefined {
    return this.#balancer.choose(this.instances, options);
  }

  /** Records an outcome, as `Balancer.record` does. */
  record(target: Target, outcome: Outcome, sinceMs: number, latencyMs?: number, nowMs?: number): void {
    this.#balancer.record(target, outcome, sinceMs, latencyMs, nowMs);
    if (outcome === 'absent') this.#retained?.ended(target.instance);
  }

  /** Treats instances that were known before this view as if they had just expired. */
  retain(instances: readonly Instance[]): void {
    for (const instance of instances) this.#retained?.retain(instance);
  }

  /** Drops a suspect, because another instance has its address. */
  replaced(suspect: Instance): void {
    this.#retained?.ended(suspect);
  }

  #onSuspects(): void {
    const { instances } = this;
    const known = new Set(instances.map(instanceIdentity));
    for (const identity of this.#connections.keys()) if (!known.has(identity)) this.#leave(identity);
    const isTrusting = instances.some(({ trusted }) => trusted);
    if (isTrusting && !this.#isTrusting) {
      const what = `most instances of ${this.#name} have expired in the registry but still accept connections`;
      this.#options.logger.warn(
        `Muster: ${what}, so they keep getting calls. Check that they can reach the registry.`,
      );
    }
    this.#isTrusting = isTrusting;
    this.suspects.emit(instances.filter(({ suspect }) => suspect));
  }

  dispatch(options: CallOptions, handler: Dispatcher.DispatchHandler): boolean {
    this.start(new DispatcherCall(options, handler).trace(this.#name));
    return true;
  }

  /** Chooses the first instance for a call, or fails the call with `NO_INSTANCE`. */
  start(call: Call): void {
    if (this.#isEnded) {
      queueMicrotask(() => call.fail(closedError('the view')));
      return;
    }
    const nowMs = this.clock.nowMs();
    const target = this.#balancer.choose(
      this.instances,
      { scheme: call.scheme, affinity: call.affinity },
      nowMs,
    );
    this.budget.earn();
    if (target) call.start(this, target, nowMs);
    else {
      const named = this.instances.length > 0 ? Promise.resolve(undefined) : this.#options.names.list();
      void named.then((names) => call.fail(noInstanceError(this.#name, this.explain(), names)));
    }
  }

  pick(options: { readonly affinity?: string | undefined }): Instance {
    const target = this.choose(options);
    if (!target) throw noInstanceError(this.#name, this.explain());
    return target.instance;
  }

  explain(): Explanation {
    return this.#balancer.explain(this.instances);
  }

  connectionsTo(target: Target): Connections {
    const { instance, identity } = target;
    const url = instance.url as string;
    const known = this.#connections.get(identity);
    if (known?.url === url) return known;
    this.#leave(identity);
    if (!/^https?:/i.test(url)) throw notHttp(instance);
    try {
      const opened = this.#open(instance, url);
      this.#connections.set(identity, opened);
      return opened;
    } catch (error) {
      this.record(target, 'unreachable', this.clock.nowMs());
      throw error;
    }
  }

  #open(instance: Instance, url: string): Connections {
    const { origin, host, pathname } = new URL(url);
    const { namespace, openPool } = this.#options;
    const serviceHeader = `${qualifiedName(namespace, instance.service)}@${host}`;
    return {
      url,
      origin,
      prefix: pathname.replace(/\/+$/, ''),
      serviceHeader,
      pool: openPool(origin, instance),
      agent: undefined,
    };
  }

  close(): void {
    void this.#view.close();
  }

  /** Closes all pools. Requests in flight still complete. */
  #end(): void {
    this.#isEnded = true;
    this.#off();
    this.#retained?.end();
    this.connectTimer.close();
    this.ended.emit();
    for (const identity of this.#connections.keys()) this.#leave(identity);
  }

  /** Closes the instance's connections once they are idle. */
  #leave(identity: string): void {
    const connections = this.#connections.get(identity);
    void connections?.pool.close();
    connections?.agent?.close();
    this.#connections.delete(identity);
  }
}

function notHttp({ service, id, url }: Instance): MusterError {
  return new MusterError(
    'BAD_REQUEST',
    `${service}/${id} is registered with ${url}: expected an http or https url`,
  );
}
