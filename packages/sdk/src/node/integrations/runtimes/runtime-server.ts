/** Presents a server of `Bun.serve` or `Deno.serve` as one of `node:net`, so that it is registered and drained alike. */
import { EventEmitter } from 'node:events';
import type { BoundAddress } from '../../registration/app-server.ts';

export class ServerAdapter extends EventEmitter {
  listening = true;
  readonly address: () => BoundAddress | string;
  readonly #stop: () => Promise<void>;
  readonly #cut: () => void;
  readonly #abandoned = Promise.withResolvers<void>();
  #stopped: Promise<void> | undefined;

  constructor(address: BoundAddress | string, stop: () => Promise<void>, cut = () => {}) {
    super();
    this.address = () => address;
    this.#stop = stop;
    this.#cut = cut;
  }

  /** A registration replaces this method with one that drains first. */
  close(done?: (error?: Error) => void): this {
    this.listening = false;
    this.#stopped ??= Promise.race([this.#stop(), this.#abandoned.promise]).finally(() => this.emit('close'));
    this.#stopped.then(
      () => done?.(),
      (error) => done?.(error),
    );
    return this;
  }

  /** Stops waiting for the connections that are left. `cut` ends them, which Deno cannot do. */
  closeAllConnections(): void {
    this.#cut();
    this.#abandoned.resolve();
  }

  /** Takes the place of the server's own way to stop, which many programs call as soon as they get SIGTERM. */
  readonly drainAndStop = (): Promise<void> =>
    new Promise<void>((resolve) => this.close(() => resolve())).then(() => this.#stopped);
}
