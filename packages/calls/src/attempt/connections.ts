import type { Instance } from '@muster/contract';
import { type Dispatcher, Pool } from 'undici/index.js';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '../source/probe.ts';
import { qualifyName } from './headers.ts';

/**
 * An idle connection is closed after this time, unless the instance has announced its own in `Keep-Alive`. A request fails if
 * it meets the server's closing, which gunicorn does unannounced after 2 s, uvicorn after 5 s, and few servers before 1 s.
 */
export const INSTANCE_IDLE_MS = 750;

export type ConnectionOptions = {
  /** The namespace that requests name, so that a server of another service can refuse them. Default: `default`. */
  readonly namespace?: string | undefined;
  /** Returns options of `tls.connect` for an instance with an `https` URL, before the first connection to it. */
  readonly getTls?: (instance: Instance) => object | undefined;
  /** Replaces undici's `Pool`. */
  readonly openPool?: (origin: string) => Connections['pool'];
};

/** The connections to one instance at one URL. */
export class Connections {
  readonly url: string;
  readonly origin: string;
  /** The path of the instance's URL, without a trailing slash. */
  readonly prefix: string;
  readonly serviceHeader: string;
  readonly tls: object | undefined;
  pool: Pick<Dispatcher, 'dispatch'> & { close(): unknown };
  /** The connections of `node:http`. The first request that needs them sets this. */
  agent: { close(): void } | undefined;
  readonly #openPool: () => Connections['pool'];

  constructor(instance: Instance, { namespace, getTls, openPool }: ConnectionOptions) {
    this.url = instance.url as string;
    const { origin, host, pathname } = new URL(this.url);
    this.origin = origin;
    this.prefix = pathname.replace(/\/+$/, '');
    this.serviceHeader = `${qualifyName(namespace, instance.service)}@${host}`;
    this.tls = origin.startsWith('https:') ? getTls?.(instance) : undefined;
    const connect = { ...this.tls, timeout: INSTANCE_CONNECT_TIMEOUT_MS };
    this.#openPool = () =>
      openPool?.(origin) ?? new Pool(origin, { keepAliveTimeout: INSTANCE_IDLE_MS, connect });
    this.pool = this.#openPool();
  }

  /** Gives the next request a new connection. undici cannot close only the idle ones of a pool. */
  renewPool(): void {
    void this.pool.close();
    this.pool = this.#openPool();
  }

  /** Closes the connections once they are idle. */
  close(): void {
    void this.pool.close();
    this.agent?.close();
  }
}
