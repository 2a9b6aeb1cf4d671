import { type Client, connect, type Duration, type InstanceDescription } from '@muster/sdk';
import { type Handler, StandIn } from './stand-in.ts';
import { call, enterThread, leaveThread, type ThreadMethod } from './thread.ts';

/** Describes an instance. It needs at least `url`, or `address` and `port`. */
export type TestInstance = InstanceDescription & {
  /** How long the instance stays registered, since nothing renews it. The default is one hour. */
  readonly ttl?: Duration;
};

let started = 0;

/** A registry of one member: a real one, with everything in memory. */
export class Muster implements AsyncDisposable {
  /** The registry's URL for REST, WebSockets and gRPC. */
  readonly url: string;
  /** Environment variables for child programs, through which the SDK's `connect()` finds this registry. */
  readonly env: { readonly MUSTER_ENDPOINTS: string };
  readonly #member: number;
  readonly #standIns = new Map<string, StandIn>();
  #client: Client | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #closed: Promise<void> | undefined;

  private constructor(member: number, url: string) {
    this.#member = member;
    this.url = url;
    this.env = { MUSTER_ENDPOINTS: url };
  }

  static async start(): Promise<Muster> {
    const member = started++;
    enterThread();
    try {
      return new Muster(member, (await call(member, 'start')) as string);
    } catch (error) {
      leaveThread();
      throw error;
    }
  }

  /** An SDK client for the test. `close` closes it. */
  get client(): Client {
    this.#client ??= connect({ endpoints: this.url });
    return this.#client;
  }

  /** Adds an instance that has no program, such as `orders/o1`. */
  register(instance: string, description: TestInstance): Promise<void> {
    return this.#call('register', instance, description);
  }

  /**
   * Stands in for a service, such as `orders`: starts an HTTP server on loopback that answers with `handler`, and registers
   * it as `orders/stand-in`. Name an instance, such as `orders/o1`, to have several. A second call with the same name
   * replaces the handler. It resolves when the service's callers know the instance. `close` stops the server.
   */
  async standIn(name: string, handler: Handler): Promise<void> {
    if (typeof handler !== 'function') {
      throw new TypeError(`standIn: expected a handler for ${name}, such as () => Response.json({ id: 7 })`);
    }
    if (this.#closed) throw new Error('standIn: this registry is closed');
    const instance = name.includes('/') ? name : `${name}/stand-in`;
    const standIn = this.#standIns.get(instance) ?? new StandIn(instance, handler);
    standIn.handler = handler;
    this.#standIns.set(instance, standIn);
    await this.register(instance, { url: await standIn.url });
    await this.#call('waitForObservers', instance);
  }

  /**
   * Simulates a crash by ending the instance's lease. A running program cannot register it again until `heal`. The server
   * of a stand-in stops.
   */
  async expire(instance: string): Promise<void> {
    await this.#call('expire', instance);
    const standIn = this.#standIns.get(instance);
    this.#standIns.delete(instance);
    await standIn?.close();
  }

  /** Advances the time for all leases, so that those due within it expire. Running programs register again. */
  advance(time: Duration): Promise<void> {
    return this.#call('advance', time);
  }

  /** Cuts all client connections and refuses new ones. The registry itself keeps running. */
  cut(): Promise<void> {
    return this.#call('cut');
  }

  /** Lets clients connect again after `cut`, and instances register again after `expire`. */
  heal(): Promise<void> {
    return this.#call('heal');
  }

  /** Removes the history, so that a client resuming from an earlier revision has to reload the state. */
  compact(): Promise<void> {
    return this.#call('compact');
  }

  /** The member crashes, and starts again with its data on the same port. */
  restart(): Promise<void> {
    return this.#call('restart');
  }

  close(): Promise<void> {
    this.#closed ??= this.#close().finally(leaveThread);
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    if (this.#client !== undefined) {
      // The client deregisters its instances on close, so it must be able to reach the registry.
      await this.heal();
      await this.#client.close();
    }
    await Promise.all([...this.#standIns.values()].map((standIn) => standIn.close()));
    await this.#call('close');
  }

  /** Runs calls one at a time, in order. */
  async #call(method: ThreadMethod, ...args: readonly unknown[]): Promise<void> {
    const answer = this.#last.then(() => call(this.#member, method, ...args));
    this.#last = answer.catch(() => {});
    await answer;
  }
}
