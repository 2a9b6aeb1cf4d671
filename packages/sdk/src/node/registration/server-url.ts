import { isLoopback, isWildcard } from '@muster/contract';
import type { Client } from '../../client.ts';
import { abortedError, closedError, toMusterError } from '../../core/errors.ts';
import type { Logger } from '../../core/events.ts';
import { ADDRESS_CHECK_MS, WAIT_WARN_MS } from '../../core/limits.ts';
import type { Registration } from '../../services/services.ts';
import type { Endpoints } from '../../transport/endpoints.ts';
import type { AppServer, BoundAddress } from './app-server.ts';
import { interfaceWith, localAddress } from './local-address.ts';
import type { RegisterOptions } from './register.ts';

export type ServerUrlContext = {
  readonly client: Pick<Client, 'status'>;
  readonly endpoints: Endpoints;
  readonly logger: Logger;
};

/** Derives the URL of a server, and keeps it true when the address of the host changes. */
export class ServerUrl {
  readonly #own: AppServer;
  readonly #what: RegisterOptions;
  readonly #context: ServerUrlContext;
  readonly #stopped = new AbortController();
  #bound: BoundAddress = { address: '', family: '', port: 0 };
  #host = '';
  #isMoving = false;

  constructor(own: AppServer, what: RegisterOptions, context: ServerUrlContext) {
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
    if (isLoopback(this.#host) || !interfaceWith(this.#host)) return;
    const timer = setInterval(() => {
      if (interfaceWith(this.#host)) return;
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

  async #derive(signal: AbortSignal | undefined): Promise<string> {
    const { address, family } = this.#bound;
    if (!isWildcard(address)) return address;
    const onSlow = (reasons: string) =>
      this.#warn(
        `is waiting for a route to the registry to learn its own address (${reasons}). Check the endpoints, or pass address or url.`,
      );
    const throwIfOver = () => {
      if (signal?.aborted) throw abortedError(signal);
      if (this.#context.client.status().state === 'closed') throw closedError('the client');
      if (!this.#own.isListening) throw closedError('the server');
    };
    return localAddress({
      endpoints: this.#context.endpoints,
      isIpv4: family === 'IPv4',
      signal,
      onSlow,
      throwIfOver,
    });
  }

  #url(): string {
    return this.#own.urlAt(this.#host, this.#what.port ?? this.#bound.port);
  }

  #warn(text: string): void {
    this.#context.logger.warn(`Muster: ${this.#what.name} ${text}`);
  }
}
