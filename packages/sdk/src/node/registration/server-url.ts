import { sleep, waitAtMost } from '@muster/base';
import { isLoopback, isWildcard } from '@muster/contract';
import { abortedError, closedError, toMusterError } from '../../core/errors.ts';
import {
  ADDRESS_CHECK_MS,
  ROUTE_LOOKUP_MS,
  ROUTE_RETRY_MS,
  WAIT_REPEAT_MS,
  WAIT_WARN_MS,
} from '../../core/limits.ts';
import type { Registration } from '../../services/services.ts';
import { nodeClock } from '../process/node-clock.ts';
import type { AppServer, BoundAddress } from './app-server.ts';
import { findAddressTowards, findInterface } from './local-address.ts';
import type { RegisterContext } from './register-context.ts';
import type { RegisterOptions } from './register-options.ts';

/** Derives the URL of a server, and keeps it true when the address of the host changes. */
export class ServerUrl {
  readonly #own: AppServer;
  readonly #what: RegisterOptions;
  readonly #context: RegisterContext;
  readonly #stopped = new AbortController();
  #bound: BoundAddress = { address: '', family: '', port: 0 };
  #host = '';
  #isMoving = false;

  constructor(own: AppServer, what: RegisterOptions, context: RegisterContext) {
    this.#own = own;
    this.#what = what;
    this.#context = context;
  }

  /** Waits until the server listens and its address is known. `address` and `port` override what the server reports. */
  async first(): Promise<string> {
    const { name, address, signal } = this.#what;
    const { logger } = this.#context;
    const text = `Muster: register(${JSON.stringify(name)}) is waiting for its server to listen`;
    const late = setTimeout(() => logger.warn(text), WAIT_WARN_MS);
    this.#bound = await this.#own.bound(signal).finally(() => clearTimeout(late));
    this.#host = address ?? (await this.#derive(signal));
    return this.#url();
  }

  /** Derives the address again when the host loses it, or the registry loses the instance, as after a change of route. */
  follow(registration: Pick<Registration, 'on' | 'state'>, update: Registration['update']): void {
    if (this.#what.address !== undefined || registration.state === 'gone') return;
    registration.on('state', ({ state }) => {
      if (state === 'gone') this.stop();
      else if (state !== 'draining') void this.#move(update);
    });
    if (isLoopback(this.#host) || !findInterface(this.#host)) return;
    const timer = setInterval(() => {
      if (findInterface(this.#host)) return;
      if (isWildcard(this.#bound.address)) return void this.#move(update);
      this.#warn(
        `is registered at ${this.#url()}, but this host has lost that address: listen on all addresses instead`,
      );
      this.stop();
    }, ADDRESS_CHECK_MS).unref();
    this.#stopped.signal.addEventListener('abort', () => clearInterval(timer));
  }

  /** Leaves the registered URL as it is from now on. */
  stop(): void {
    this.#stopped.abort(0);
  }

  async #move(update: Registration['update']): Promise<void> {
    const { signal } = this.#stopped;
    if (this.#isMoving) return;
    this.#isMoving = true;
    const former = this.#host;
    try {
      const host = await this.#derive(signal).finally(() => (this.#isMoving = false));
      // A member on this host may be the only one that can be found during an outage.
      if (host === former || isLoopback(host)) return;
      this.#host = host;
      await update({ url: this.#url() });
      this.#warn(`has moved from ${former} to ${host}, because the address of this host has changed`);
    } catch (error) {
      this.#host = former;
      if (!signal.aborted) this.#warn(`cannot register its new address yet: ${toMusterError(error).message}`);
    }
  }

  /**
   * For a server that listens on all addresses, resolves with the local address of a route to any member, which is a
   * loopback address only if no other is found. It waits until there is a route.
   */
  async #derive(signal: AbortSignal | undefined): Promise<string> {
    const { address, family } = this.#bound;
    if (!isWildcard(address)) return address;
    const { endpoints } = this.#context.restClient;
    let found: string | undefined;
    const isSettled = () => found !== undefined && !isLoopback(found);
    const reasons = new Map<string, string>();
    const ask = async (endpoint: string) => {
      try {
        const local = await findAddressTowards(endpoint, family === 'IPv4');
        if (!isSettled()) found = local;
      } catch (error) {
        reasons.set(endpoint, (error as Error).message);
      }
    };
    let warnAtMs = nodeClock.nowMs() + WAIT_WARN_MS;
    for (;;) {
      for (const endpoint of new Set([endpoints.pick(), ...endpoints.urls])) {
        if (isSettled() || signal?.aborted) break;
        const answered = ask(endpoint).then(() => true);
        if (!(await waitAtMost(nodeClock, ROUTE_LOOKUP_MS, answered))) endpoints.failed(endpoint);
      }
      if (found === undefined) await sleep(nodeClock, ROUTE_RETRY_MS, signal);
      if (signal?.aborted) throw abortedError(signal);
      if (this.#context.client.status().state === 'closed') throw closedError('the client');
      if (!this.#own.isListening) throw closedError('the server');
      if (found !== undefined) return found;
      if (nodeClock.nowMs() < warnAtMs) continue;
      warnAtMs += WAIT_REPEAT_MS;
      const why = endpoints.urls.map((url) => `${url}: ${reasons.get(url) ?? 'no name server responds'}`);
      this.#warn(
        `is waiting for a route to the registry to learn its own address (${why.join('; ')}). Check the endpoints, or pass address or url.`,
      );
    }
  }

  #url(): string {
    return this.#own.urlAt(this.#host, this.#what.port ?? this.#bound.port);
  }

  #warn(text: string): void {
    this.#context.logger.warn(`Muster: ${this.#what.name} ${text}`);
  }
}
