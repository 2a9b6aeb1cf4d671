/** Passes connections in protocols other than HTTP on to instances. Such a connection is a call that only connects. */
import type { Socket } from 'node:net';
import { type CallHandler, closeAfterGrace, DispatcherCall, type ServiceCall } from '@muster/calls';
import { resetSocket } from '@muster/calls/finish';
import { isLoopback } from '@muster/contract';
import type { CallsByName } from '@muster/sdk/calls';
import { checkPlainRequest } from './access.ts';
import { ProxyRefusal, type ProxyRequestHead, splitHeaders } from './exchange.ts';
import { formatHead, formatStatus } from './http1-exchange.ts';
import type { ProxyIdentity, ProxyListener } from './listener.ts';
import { explainFailure, formatProblem, PROBLEM_TYPE } from './responses.ts';
import { JoinedSockets } from './transfers/joined-sockets.ts';
import type { Transfers } from './transfers/transfers.ts';

/** A client that has sent nothing for this long probably waits for a greeting. */
export const SILENT_CLIENT_MS = 2000;
/** On any network, at least this much fits into a packet. */
const PACKET_BYTES_MIN = 500;
const METHOD = /^[!#$%&'*+.^`|~\w-]+/;
/** What follows the method in a browser's request line. */
const REST_OF_LINE = /^ ((?:\/|https?:\/\/)[^ \r\n]*) HTTP\/1\.1\r\n/;
/** The beginnings of `REST_OF_LINE`. */
const UNFINISHED_LINE = /^ (?:[/h][^ \r\n]*(?: [HTP/1.]{0,8}\r?)?)?$/;

type TcpOptions = {
  /** The port or the tunnel at which the client has arrived. */
  readonly listener: ProxyListener;
  /** The service to which the client has connected. */
  readonly service: string;
  /** The calls that pick an instance and connect to it. */
  readonly calls: CallsByName;
  /** The proxy, at whose own ports no instance may be. */
  readonly proxy: ProxyIdentity;
  /** The proxy's unfinished work, which the connection joins. */
  readonly transfers: Transfers;
  /** Receives the reason why no instance was reached, which the client cannot be told. */
  readonly warn: (text: string) => void;
};

/** Connects one client to an instance. If no instance can be reached, the client's socket is reset. */
export class TcpForwarder {
  readonly #client: Socket;
  readonly #options: TcpOptions;

  constructor(client: Socket, options: TcpOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Joins the client with an instance, whichever of them speaks first. */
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

    const listen = (instance: Socket, call: ServiceCall) => {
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

    const fail = (failure: ProxyRefusal) => {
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

  #join(instance: Socket, call: ServiceCall): void {
    const { listener, proxy, transfers } = this.#options;
    screenClient(this.#client, listener, proxy, (refusal) => this.#refuse(instance, refusal));

    const joined = new JoinedSockets(this.#client, instance, transfers);
    const offDrain = call.onDrain((draining) => {
      joined.drainingInstance = draining;
      return joined.drain();
    });
    instance.once('close', offDrain);
  }

  /** Cuts the instance off before it gets the client's request, and answers in its place. */
  #refuse(instance: Socket, refusal: ProxyRefusal): void {
    instance.destroy();
    this.#options.warn(`${this.#options.service}: ${refusal.message}`);

    const head = formatHead(formatStatus(refusal.status), [
      'content-type',
      PROBLEM_TYPE,
      'connection',
      'close',
    ]);
    this.#client.end(head + formatProblem(refusal));
  }

  /** Starts the call. Neither callback runs unless `isWanted` still holds when the call ends. */
  #connect(
    isWanted: () => boolean,
    onConnected: (instance: Socket, call: ServiceCall) => void,
    onFailure: (failure: ProxyRefusal) => void,
  ): void {
    const { service, listener, calls, proxy } = this.#options;

    const onError = (error: Error) => {
      if (isWanted()) onFailure(explainFailure(error, service));
    };
    const onUpgrade = (instance: Socket): void => {
      instance.on('error', () => {});
      if (leadsToProxy(instance, proxy)) onError(new Error('it is registered at a port of this proxy'));

      if (isWanted()) onConnected(instance, call);
      else instance.destroy();
    };

    const handler: CallHandler = {
      onRequestUpgrade: (_controller, _status, _headers, socket) => onUpgrade(socket as Socket),
      onResponseError: (_controller, error) => onError(error),
      isAbandoned: () => !isWanted(),
    };
    const call = new DispatcherCall({ method: 'CONNECT', path: '', scheme: 'tcp' }, handler);
    call.lane = listener.lane;
    call.caller = listener.caller;
    calls.start(service, call);
  }

  #close(failure: ProxyRefusal): void {
    this.#options.warn(failure.message);
    resetSocket(this.#client);
  }
}

function leadsToProxy(instance: Socket, proxy: ProxyIdentity): boolean {
  if (!proxy.hasPort(instance.remotePort as number)) return false;

  return isLoopback(instance.remoteAddress ?? '') || instance.remoteAddress === instance.localAddress;
}

/**
 * Keeps web pages away from services of plain TCP, which might take the lines of a request's body for commands. No byte is held back
 * for that: a browser writes a request's head at once, so its first packet has either the whole head or as much as fits.
 * `refuse` is called before any other listener gets the bytes that may come from a browser.
 */
function screenClient(
  client: Socket,
  listener: ProxyListener,
  proxy: ProxyIdentity,
  refuse: (refusal: ProxyRefusal) => void,
): void {
  let earlier = '';

  const screen = (chunk: Buffer) => {
    const text = earlier + chunk.toString('latin1');

    // One long word is harmless, but it may turn out to be a method.
    if (text.length >= PACKET_BYTES_MIN && METHOD.exec(text)?.[0] === text) {
      earlier = text.slice(0, PACKET_BYTES_MIN);
      return;
    }

    client.off('data', screen);
    try {
      const request = readRequest(text);
      if (request) checkPlainRequest(request, listener, proxy);
    } catch (error) {
      refuse(error as ProxyRefusal);
    }
  };
  client.prependListener('data', screen);
}

/** Returns undefined for bytes that no browser sends. Throws a `ProxyRefusal` if only a later packet could tell. */
function readRequest(text: string): ProxyRequestHead | undefined {
  const [method] = METHOD.exec(text) ?? [];
  if (!method) return undefined;

  const rest = text.slice(method.length);
  const [, target = ''] = REST_OF_LINE.exec(rest) ?? [];
  if (!target && !UNFINISHED_LINE.test(rest)) return undefined;

  const [head = '', body] = rest.split('\r\n\r\n', 2);
  if (body === undefined && text.length >= PACKET_BYTES_MIN)
    throw new ProxyRefusal(
      431,
      'BAD_REQUEST',
      "a service of plain TCP takes a request's long head only in one piece: if it speaks HTTP, register it with the scheme http",
    );

  const lines = head.split('\r\n').slice(1);
  const fields = lines.flatMap((line) => /^([^:]+): ?(.*)/s.exec(line)?.slice(1) ?? []);
  return { ...splitHeaders(fields), method, target, isHttp2: false };
}
