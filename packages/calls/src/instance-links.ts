import type { KnownInstance } from '@muster/services';
import { Connections, type InstanceConnectionOptions } from './attempt/connections.ts';
import type { ServerCheck } from './attempt/server-check.ts';
import type { Target } from './pick/target.ts';

export type InstanceLinksOptions = InstanceConnectionOptions & {
  /** Returns the check of a local instance's server, if it can have one. It lasts as long as the instance's registration. */
  readonly checkServer?: (instance: KnownInstance) => ServerCheck | undefined;
};

/** Holds the connections and the server checks of those instances of a service that have been called. */
export class InstanceLinks {
  readonly #options: InstanceLinksOptions;
  readonly #isCurrent: (target: Target) => boolean;
  /** The connection pools, by instance identity. */
  readonly #connections = new Map<string, Connections>();
  readonly #checks = new Map<Target, ServerCheck | undefined>();
  readonly #protocolGuess = { isHttp2: false };

  /** `isCurrent` tells whether the pool is open, and still has the instance. */
  constructor(options: InstanceLinksOptions, isCurrent: (target: Target) => boolean) {
    this.#options = options;
    this.#isCurrent = isCurrent;
  }

  /** Returns the open connections to an instance's present URL. */
  findConnections({ instance, identity }: Target): Connections | undefined {
    const known = this.#connections.get(identity);
    if (!known || known.url !== instance.url) return undefined;

    known.refreshTls();
    return known;
  }

  /** Replaces an instance's connections. Throws if its URL or its TLS settings are unusable. */
  connect(target: Target): Connections {
    const { instance, identity } = target;
    this.disconnect(identity);
    const opened = new Connections(instance, this.#options, this.#protocolGuess);
    // A retry may come after `close` or a removal, and nothing would give up its share of the connections later.
    if (!this.#isCurrent(target)) opened.close();
    else this.#connections.set(identity, opened);
    return opened;
  }

  disconnect(identity: string): void {
    this.#connections.get(identity)?.close();
    this.#connections.delete(identity);
  }

  getServerCheck(target: Target): ServerCheck | undefined {
    // An expired instance confirms to the source instead.
    if (target.isRemote || target.instance.suspect || !this.#isCurrent(target)) return undefined;
    if (!this.#checks.has(target)) this.#checks.set(target, this.#options.checkServer?.(target.instance));
    return this.#checks.get(target);
  }

  /** Releases the connection of an instance's check, and keeps the check. */
  releaseCheck(target: Target): void {
    this.#checks.get(target)?.release();
  }

  dropCheck(target: Target): void {
    this.releaseCheck(target);
    this.#checks.delete(target);
  }

  close(): void {
    for (const identity of this.#connections.keys()) this.disconnect(identity);
    for (const target of this.#checks.keys()) this.dropCheck(target);
  }
}
