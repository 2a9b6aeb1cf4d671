import type { Chance } from '@muster/base';
import { type Dispatcher, Pool } from 'undici';
import { Balancer, type ChoiceOptions, type Explanation } from '../../balancer/balancer.ts';
import { RetryBudget } from '../../balancer/retry-budget.ts';
import type { Target } from '../../balancer/target.ts';
import { closedError, MusterError } from '../../core/errors.ts';
import { instanceIdentity } from '../../core/kv-shape.ts';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '../../core/limits.ts';
import type { Instance } from '../../core/service-view.ts';
import type { Off } from '../../core/status.ts';
import { nodeClock } from '../node-clock.ts';
import { Call, schemeOf } from './call.ts';
import type { TlsOfInstance } from './instance-tls.ts';
import { nobodyToCall, type ServiceNames } from './nobody-to-call.ts';
import { fail } from './relay.ts';
import type { Shown } from './shared-view.ts';

export type CallOptions = Dispatcher.DispatchOptions & {
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity?: string | undefined;
  /** undici reads this option, although its types omit it. */
  servername?: string | undefined;
};

type Connections = {
  readonly url: string;
  readonly origin: string;
  /** The path of the instance's URL, without a trailing slash. */
  readonly prefix: string;
  readonly pool: Pool;
};

export type ServiceCallsOptions = {
  readonly prng: Chance;
  readonly zone: string | undefined;
  readonly names: ServiceNames;
  readonly tlsOf: TlsOfInstance;
};

/** Sends calls to the instances of a view, and holds the connections to them. */
export class ServiceCalls {
  readonly balancer: Balancer;
  readonly budget = new RetryBudget(nodeClock);
  readonly #name: string;
  readonly #view: Shown;
  readonly #names: ServiceNames;
  readonly #tlsOf: TlsOfInstance;
  /** The connection pools, by instance identity. */
  readonly #connections = new Map<string, Connections>();
  readonly #off: Off;
  #isEnded = false;

  constructor(name: string, view: Shown, { prng, zone, names, tlsOf }: ServiceCallsOptions) {
    this.balancer = new Balancer({ clock: nodeClock, prng, zone });
    this.#name = name;
    this.#view = view;
    this.#names = names;
    this.#tlsOf = tlsOf;
    this.#off = view.on('change', ({ changed, removed }) => {
      for (const { instance } of removed) this.#leave(instance);
      for (const { after } of changed) if (after.status !== 'up') this.#leave(after);
    });
    const closeView = view.close.bind(view);
    // Closing the client and `await using` both end up here.
    view.close = () => {
      this.#end();
      return closeView();
    };
  }

  choose(options: ChoiceOptions): Target | undefined {
    return this.balancer.choose(this.#view.all, options);
  }

  dispatch(options: CallOptions, handler: Dispatcher.DispatchHandler): boolean {
    if (this.#isEnded) {
      queueMicrotask(() => fail(handler, closedError('the view')));
      return true;
    }
    const target = this.choose({ scheme: schemeOf(options), affinity: options.affinity });
    this.budget.earn();
    if (target) this.#begin(target, options, handler);
    else {
      const named = this.#view.all.length > 0 ? Promise.resolve(undefined) : this.#names.list();
      void named.then((names) => fail(handler, nobodyToCall(this.#name, this.explain(), names)));
    }
    return true;
  }

  #begin(target: Target, options: CallOptions, handler: Dispatcher.DispatchHandler): void {
    let call: Call;
    try {
      call = new Call(this, options, handler);
    } catch (error) {
      // The headers are malformed.
      return fail(handler, error as Error);
    }
    call.send(target);
  }

  pick(options: { readonly affinity?: string | undefined }): Instance {
    const target = this.choose(options);
    if (!target) throw nobodyToCall(this.#name, this.explain());
    return target.instance;
  }

  explain(): Explanation {
    return this.balancer.explain(this.#view.all);
  }

  connectionsTo(target: Target): Connections {
    const { instance, identity } = target;
    const url = instance.url as string;
    const known = this.#connections.get(identity);
    if (known?.url === url) return known;
    this.#leave(instance);
    if (!/^https?:/i.test(url)) throw notHttp(instance);
    try {
      const opened = this.#open(instance, url);
      this.#connections.set(identity, opened);
      return opened;
    } catch (error) {
      this.balancer.heard(target, 'unreachable', nodeClock.nowMs());
      throw error;
    }
  }

  #open(instance: Instance, url: string): Connections {
    const { origin, pathname } = new URL(url);
    const tls: object | undefined = origin.startsWith('https:') ? this.#tlsOf(instance) : undefined;
    const connect = { ...tls, timeout: INSTANCE_CONNECT_TIMEOUT_MS };
    return { url, origin, prefix: pathname.replace(/\/+$/, ''), pool: new Pool(origin, { connect }) };
  }

  close(): void {
    void this.#view.close();
  }

  /** Closes all pools. Requests in flight still complete. */
  #end(): void {
    this.#isEnded = true;
    this.#off();
    for (const { pool } of this.#connections.values()) void pool.close();
    this.#connections.clear();
  }

  /** Closes the instance's connections once they are idle. */
  #leave(instance: Instance): void {
    const identity = instanceIdentity(instance);
    void this.#connections.get(identity)?.pool.close();
    this.#connections.delete(identity);
  }
}

function notHttp({ service, id, url }: Instance): MusterError {
  return new MusterError(
    'BAD_REQUEST',
    `${service}/${id} is registered with ${url}: expected an http or https url`,
  );
}
