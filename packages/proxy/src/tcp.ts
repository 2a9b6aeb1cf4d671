/** Passes connections in protocols other than HTTP on to instances. Such a connection is a call that only connects. */
import type { Socket } from 'node:net';
import { type Call, closeAfterGrace, DispatcherCall } from '@muster/calls';
import { isLoopback } from '@muster/contract';
import type { CallsByName } from '@muster/sdk/calls';
import type { Refusal } from './exchange.ts';
import type { Listener, ProxyIdentity } from './listener.ts';
import { explainFailure, join } from './responses.ts';
import { TcpDrain } from './tcp-drain.ts';

/** A client that has sent nothing for this long probably waits for a greeting. */
const SILENT_CLIENT_MS = 2000;

type TcpOptions = Pick<Listener, 'lane' | 'caller'> & {
  /** The service to which the client has connected. */
  readonly service: string;
  /** The calls that pick an instance and connect to it. */
  readonly calls: CallsByName;
  /** The proxy, at whose own ports no instance may be. */
  readonly proxy: ProxyIdentity;
  /** Receives the reason why no instance was reached, which the client cannot be told. */
  readonly warn: (text: string) => void;
};

/** Connects one client to an instance. If no instance can be reached, the client's socket is closed. */
export class TcpForwarder {
  readonly #client: Socket;
  readonly #options: TcpOptions;

  constructor(client: Socket, options: TcpOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Joins a client that has spoken first with an instance. */
  forward(): void {
    this.#connect(
      () => !this.#client.destroyed,
      (instance, call) => this.#join(instance, call),
      (failure) => this.#close(failure),
    );
  }

  /**
   * Connects to an instance after `delayMs`. If the instance speaks first, calls `onGreeting` and joins the client with the instance.
   * Returns a function that cancels the wait.
   */
  awaitGreeting(delayMs: number, onGreeting: () => void): () => void {
    const client = this.#client;
    let isCancelled = false;
    let silentInstance: Socket | undefined;
    const isWanted = () => !isCancelled && !client.destroyed;

    const listen = (instance: Socket, call: Call) => {
      const offDrain = call.onDrain(closeAfterGrace(() => client.destroy()));
      silentInstance = instance;
      instance.once('close', offDrain);
      instance.once('end', () => client.destroy());
      instance.once('data', (greeting) => {
        offDrain();
        silentInstance = undefined;
        instance.pause();
        instance.removeAllListeners('end');
        instance.unshift(greeting);

        onGreeting();
        this.#join(instance, call);
      });
    };

    const fail = (failure: Refusal) => {
      if (failure.code !== 'BAD_REQUEST') return this.#close(failure);

      // The instances speak HTTP and take no plain connection, but the client may still send a request.
      setTimeout(() => {
        if (isWanted()) this.#options.warn(failure.message);
      }, SILENT_CLIENT_MS).unref();
    };

    const timer = setTimeout(() => this.#connect(isWanted, listen, fail), delayMs);
    const cancel = () => {
      isCancelled = true;
      clearTimeout(timer);
      silentInstance?.destroy();
    };
    client.once('close', cancel);
    return cancel;
  }

  #join(instance: Socket, call: Call): void {
    join(this.#client, instance);

    const drain = new TcpDrain(this.#client, instance);
    const offDrain = call.onDrain(() => drain.begin());
    instance.once('close', offDrain);
  }

  /** Starts the call. Neither callback runs unless `isWanted` still holds when the call ends. */
  #connect(
    isWanted: () => boolean,
    onConnected: (instance: Socket, call: Call) => void,
    onFailure: (failure: Refusal) => void,
  ): void {
    const { service, lane, caller, calls, proxy } = this.#options;

    const onError = (error: Error) => {
      if (isWanted()) onFailure(explainFailure(error, service));
    };
    const onUpgrade = (_status: number, _headers: unknown, instance: Socket): void => {
      instance.on('error', () => {});
      if (leadsToProxy(instance, proxy)) onError(new Error('it is registered at a port of this proxy'));

      if (isWanted()) onConnected(instance, call);
      else instance.destroy();
    };

    const handler = { onConnect() {}, onUpgrade, onError, isAbandoned: () => !isWanted() };
    const call = new DispatcherCall({ method: 'CONNECT', path: '', scheme: 'tcp' }, handler as never);
    call.lane = lane;
    call.caller = caller;
    calls.start(service, call);
  }

  #close(failure: Refusal): void {
    this.#options.warn(failure.message);
    this.#client.destroy();
  }
}

function leadsToProxy(instance: Socket, proxy: ProxyIdentity): boolean {
  if (!proxy.hasPort(instance.remotePort as number)) return false;

  return isLoopback(instance.remoteAddress ?? '') || instance.remoteAddress === instance.localAddress;
}
