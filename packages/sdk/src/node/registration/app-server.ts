/** Derives an instance's URL and shutdown from a server of this process. */

import type { Server } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { withBrackets } from '@muster/base';
import { isWildcard } from '@muster/contract';
import { abortable } from '../../core/abort.ts';
import { MusterError } from '../../core/errors.ts';
import { findInterface } from './local-address.ts';
import { OpenConnections } from './open-connections.ts';

/** A `Server` of `node:net`, `node:http`, `node:https` or `node:http2`. It is structural because some programs lack Node's types. */
export type NodeServer = {
  /** Whether the server listens already. If not, the registration waits for it. */
  readonly listening: boolean;
  /** Returns where the server listens, from which the instance's URL is derived. */
  address(): object | string | null;
  /** Stops the server. Once the server is registered, this drains the instance first. */
  close(done?: (error?: Error) => void): object;
};

/** The result of `Bun.serve()`. An integration presents it as a `NodeServer`. */
export type BunServer = {
  /** The port on which the server listens. */
  readonly port: number | undefined;
  /** `http` or `https`. Default: `http`. */
  readonly protocol?: string | null;
  /** Stops the server. Once the server is registered, this drains the instance first. */
  stop(closeActiveConnections?: boolean): Promise<void>;
};

/** The result of `Deno.serve()`. An integration presents it as a `NodeServer`. */
export type DenoServer = {
  /** Where the server listens. */
  readonly addr: object;
  /** Resolves when the server has stopped. */
  readonly finished: Promise<void>;
  /** Stops the server. Once the server is registered, this drains the instance first. */
  shutdown(): Promise<void>;
};

/** Node's `AddressInfo`, which the published declarations must not import, for the same reason. */
export type BoundAddress = { readonly address: string; readonly family: string; readonly port: number };

/** What a registration does when its server is closed or the process is told to stop. */
type CloseHook = {
  readonly leave: () => Promise<void>;
  /** Resolves when `leave` has waited for the callers. */
  readonly drained: Promise<void>;
  /** Returns how long the requests in flight may take from now on. Call it after `drained`. */
  readonly getFinishMs: () => number;
  /** Hooks with equal `steps` stop the server in the same way. */
  readonly steps: readonly unknown[];
  /** Whether the instance is gone, and no shutdown is running for it. */
  readonly isIdle: () => boolean;
  /** Removes the hook for signals. */
  readonly off: () => void;
};

/** For each server, its connections and the hooks of its registrations, oldest first. */
const guards = new WeakMap<Server, { readonly connections: OpenConnections; readonly hooks: CloseHook[] }>();

export class AppServer {
  readonly #server: Server;

  constructor(given: object) {
    const server = given as Server;
    if (typeof server?.address !== 'function' || typeof server.close !== 'function') {
      const example = 'such as the result of createServer() or app.listen()';
      throw new MusterError('BAD_REQUEST', `server: expected a server of node:http, ${example}`);
    }
    this.#server = server;
  }

  get isListening(): boolean {
    return this.#server.listening;
  }

  get isHttp2(): boolean {
    return 'updateSettings' in this.#server;
  }

  /** Returns the URL at which this process reaches its own server. */
  async ownUrl(): Promise<string> {
    const bound = await this.bound();
    // In a container with IPv6 disabled, a server can listen on `::` although `::1` is unreachable.
    const loopback = bound.family === 'IPv6' && findInterface('::1') ? '::1' : '127.0.0.1';
    return this.urlAt(isWildcard(bound.address) ? loopback : bound.address, bound.port);
  }

  /** See `OpenConnections.announceEnd`. */
  announceEnd(): void {
    guards.get(this.#server)?.connections.announceEnd();
  }

  /** Closes the server when all its registrations have drained. Requests in flight get the longest of their times. Resolves with whether any was cut. */
  async finish(): Promise<boolean> {
    const guarded = guards.get(this.#server);
    const hooks = [...(guarded?.hooks ?? [])];
    for (const { leave } of hooks) void leave();
    await Promise.all(hooks.map(({ drained }) => drained));
    if (!guarded) return false;
    return guarded.connections.close(Math.max(...hooks.map(({ getFinishMs }) => getFinishMs())));
  }

  /** Makes `server.close()` drain first, because many programs call it as soon as they get SIGTERM. */
  beforeClose(hook: CloseHook): void {
    const server = this.#server;
    if (!guards.has(server)) guard(server);
    guards.get(server)?.hooks.push(hook);
    dropNeedless(server);
  }

  /** Call this when the instance is gone. A signal still stops the server gracefully, as long as it listens. */
  retire({ off }: CloseHook): void {
    if (this.#server.listening) this.#server.once('close', off);
    else off();
    dropNeedless(this.#server);
  }

  /** Resolves with the server's address once it listens. */
  async bound(signal?: AbortSignal): Promise<BoundAddress> {
    const server = this.#server;
    if (!server.listening) await untilListening(server, signal);
    const address = server.address();
    if (typeof address === 'object' && address !== null) return address;
    throw new MusterError(
      'BAD_REQUEST',
      `server: expected one that listens on a port, and this one is at ${address}`,
    );
  }

  urlAt(host: string, port: number): string {
    const scheme = 'setSecureContext' in this.#server ? 'https' : 'http';
    return `${scheme}://${withBrackets(host)}:${port}`;
  }
}

/** Replaces the server's `close`, once for all its registrations. */
function guard(server: Server): void {
  const close = server.close.bind(server);
  const hooks: CloseHook[] = [];
  guards.set(server, { connections: new OpenConnections(server), hooks });
  server.close = (done) => {
    void Promise.all(hooks.map(({ leave }) => leave())).then(() =>
      server.listening ? close(done) : done?.(),
    );
    return server;
  };
}

/** Drops each idle hook that another one repeats, so that a server can be registered any number of times. */
function dropNeedless(server: Server): void {
  const hooks = guards.get(server)?.hooks ?? [];
  for (const hook of hooks.filter((each) => each.isIdle())) {
    if (!hooks.some((other) => other !== hook && isDeepStrictEqual(other.steps, hook.steps))) continue;
    hooks.splice(hooks.indexOf(hook), 1);
    server.off('close', hook.off);
    hook.off();
  }
}

/** Unlike `events.once`, this leaves the server's `error` event to the application. */
async function untilListening(server: Server, signal: AbortSignal | undefined): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  server.on('listening', resolve);
  await abortable(promise, signal).finally(() => server.off('listening', resolve));
}
