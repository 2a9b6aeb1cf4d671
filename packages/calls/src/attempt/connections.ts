import type { Instance } from '@muster/contract';
import { type Dispatcher, Pool } from 'undici/index.js';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '../source/probe.ts';
import { qualifyName } from './headers.ts';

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
  readonly pool: Pick<Dispatcher, 'dispatch'> & { close(): unknown };
  /** The connections of `node:http`. The first request that needs them sets this. */
  agent: { close(): void } | undefined;

  constructor(instance: Instance, { namespace, getTls, openPool }: ConnectionOptions) {
    this.url = instance.url as string;
    const { origin, host, pathname } = new URL(this.url);
    this.origin = origin;
    this.prefix = pathname.replace(/\/+$/, '');
    this.serviceHeader = `${qualifyName(namespace, instance.service)}@${host}`;
    this.tls = origin.startsWith('https:') ? getTls?.(instance) : undefined;
    this.pool =
      openPool?.(origin) ??
      new Pool(origin, { connect: { ...this.tls, timeout: INSTANCE_CONNECT_TIMEOUT_MS } });
  }

  /** Closes the connections once they are idle. */
  close(): void {
    void this.pool.close();
    this.agent?.close();
  }
}
