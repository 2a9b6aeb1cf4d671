/** Presents a server of `Bun.serve` or `Deno.serve` as one of `node:net`, so that it is registered and drained alike. */
import { EventEmitter } from 'node:events';
import type { BoundAddress, NodeServer } from './app-server.ts';

type BunServer = {
  readonly port: number | undefined;
  readonly protocol?: string | null;
  stop(closeActiveConnections?: boolean): Promise<void>;
};

type DenoServer = {
  readonly addr: object;
  readonly finished: Promise<void>;
  shutdown(): Promise<void>;
};

/** The result of `Bun.serve()` or `Deno.serve()`. */
export type RuntimeServer = BunServer | DenoServer;

/** A server may be registered under several names, which must share what stops it. */
const adapters = new WeakMap<object, Adapter>();

/** Returns any other value as it is. */
export function asNodeServer(server: NodeServer | RuntimeServer): NodeServer {
  if (typeof server !== 'object' || 'close' in server) return server;
  const adapter =
    adapters.get(server) ??
    ('stop' in server ? ofBun(server) : 'shutdown' in server ? ofDeno(server) : undefined);
  if (!adapter) return server as never;
  adapters.set(server, adapter);
  return adapter;
}

class Adapter extends EventEmitter {
  listening = true;
  readonly address: () => BoundAddress | string;
  readonly #stop: () => Promise<void>;
  #stopped: Promise<void> | undefined;

  constructor(address: BoundAddress | string, stop: () => Promise<void>) {
    super();
    this.address = () => address;
    this.#stop = stop;
  }

  /** A registration replaces this method with one that drains first. */
  close(done?: (error?: Error) => void): this {
    this.listening = false;
    this.#stopped ??= this.#stop().finally(() => this.emit('close'));
    this.#stopped.then(
      () => done?.(),
      (error) => done?.(error),
    );
    return this;
  }

  /** Takes the place of the server's own way to stop, which many programs call as soon as they get SIGTERM. */
  readonly drainAndStop = (): Promise<void> =>
    new Promise<void>((resolve) => this.close(() => resolve())).then(() => this.#stopped);
}

function ofBun(server: BunServer): Adapter {
  const stop = server.stop.bind(server);
  // Bun's types omit `address`. Its `hostname` is `localhost` even if it listens on all addresses.
  const { address } = server as unknown as { address: BoundAddress | string };
  const adapter = new Adapter(address, () => stop());
  server.stop = (isForced) => {
    if (!isForced) return adapter.drainAndStop();
    void adapter.drainAndStop();
    return stop(true);
  };
  // `AppServer` recognizes a server with TLS by this method.
  const tls = server.protocol === 'https' && { setSecureContext() {} };
  return Object.assign(adapter, tls, { closeAllConnections: () => void stop(true) });
}

function ofDeno(server: DenoServer): Adapter {
  const { hostname, port, path } = server.addr as { hostname?: string; port: number; path?: string };
  const family = hostname?.includes(':') ? 'IPv6' : 'IPv4';
  const address = hostname === undefined ? String(path) : { address: hostname, family, port };
  const adapter = new Adapter(address, server.shutdown.bind(server));
  server.shutdown = adapter.drainAndStop;
  // The `signal` of `Deno.serve` stops the server too.
  server.finished.then(adapter.drainAndStop).catch(() => {});
  return adapter;
}
