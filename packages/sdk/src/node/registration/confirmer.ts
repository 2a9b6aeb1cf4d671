/** Confirms to callers that an instance which has expired is still at its address. `confirm` of `@muster/probes` asks. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { Server as HttpServer, type IncomingMessage } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { hostAndPort, type InstancePut } from '@muster/contract';
import type { Off } from '@muster/contract/client';
import { formatConfirmation, formatQuestion, QUESTION_HEADER } from '@muster/probes';
import type { RegistrationState } from '../../services/registration-session.ts';
import { interceptRequests } from '../process/private-names.ts';
import { KEEP_ALIVE_MS } from './misdirected.ts';

/** An owner's port closes a connection that has not brought its question in this time. */
const QUESTION_MS = 5_000;
const CONNECTIONS_MAX = 20_000;

/** The confirmers that answer at one place, by their questions. */
type Confirmers = Map<string, Confirmer>;
type Declared = Partial<Pick<InstancePut, 'url' | 'address' | 'port' | 'status' | 'health'>>;

const byServer = new WeakMap<object, Confirmers>();
const byAddress = new Map<string, { readonly confirmers: Confirmers; readonly close: Off }>();

/**
 * Answers for one registration while it is serving. A server of Node's HTTP/1.1 answers on its own port. For any other, this process
 * opens ports of its own, but only while it has lost the registry. Callers take the end of their connection for the end of the instance.
 */
export class Confirmer {
  readonly #name: string;
  readonly #question: string;
  /** The confirmers of the instance's server, if that answers on its own port. */
  readonly #inServer: Confirmers | undefined;
  readonly #sockets = new Set<Socket>();
  #declared: Declared;
  #state: RegistrationState = 'registering';
  #closePorts: Off | undefined;

  constructor(name: string, declared: Declared, server: object | undefined) {
    this.#name = name;
    this.#question = formatQuestion(name);
    this.#declared = declared;
    this.#inServer = server && answerInServer(server);
  }

  /** Takes the fields that the owner has changed. */
  declare(part: Declared): void {
    const before = this.#findAddress();
    this.#declared = { ...this.#declared, ...part };
    const after = this.#findAddress();
    if (before?.host !== after?.host || before?.port !== after?.port) this.#withdraw();
    this.#update();
  }

  setState(state: RegistrationState): void {
    this.#state = state;
    this.#update();
  }

  /** Answers the question that has come on a connection, and keeps the connection open. */
  confirmOn(socket: Socket): void {
    // A caller asks only once.
    if (this.#sockets.has(socket)) return void socket.destroy();

    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    socket.unref().setTimeout(0).setKeepAlive(true, KEEP_ALIVE_MS).write(formatConfirmation(this.#name));
  }

  #findAddress() {
    const { url } = this.#declared;
    return hostAndPort(url === undefined ? this.#declared : { url });
  }

  #update(): void {
    const { status = 'up', health } = this.#declared;
    const isLost = this.#state === 'lost';
    const isServing = status === 'up' && health !== 'critical' && (isLost || this.#state === 'registered');
    if (!isServing) return this.#withdraw();
    if (this.#inServer) return void this.#inServer.set(this.#question, this);

    const { host, port } = this.#findAddress() ?? {};
    if (isLost && host && port) this.#closePorts ??= answerAt(host, port, this.#question, this);
    else this.#stopListening();
  }

  #stopListening(): void {
    this.#closePorts?.();
    this.#closePorts = undefined;
  }

  #withdraw(): void {
    this.#stopListening();
    if (this.#inServer?.get(this.#question) === this) this.#inServer.delete(this.#question);
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Makes a server answer before its application sees the question. Only a server of Node's own HTTP/1.1 can. */
function answerInServer(server: object): Confirmers | undefined {
  const isTls = server instanceof HttpsServer;
  if (!(isTls || server instanceof HttpServer) || process.versions.bun || process.versions.deno) return;
  const known = byServer.get(server);
  if (known) return known;

  const confirmers: Confirmers = new Map();
  const answer = ({ method, headers, socket }: IncomingMessage): boolean => {
    const confirmer = method === 'OPTIONS' && confirmers.get(formatQuestion(`${headers[QUESTION_HEADER]}`));
    if (confirmer) confirmer.confirmOn(socket);
    return Boolean(confirmer);
  };
  server.on(isTls ? 'secureConnection' : 'connection', (socket: Socket) => interceptRequests(socket, answer));
  byServer.set(server, confirmers);
  return confirmers;
}

/** Lets a confirmer answer for an address until the result is called. The names of one server share the ports. */
function answerAt(host: string, port: number, question: string, confirmer: Confirmer): Off {
  const key = `${host} ${port}`;
  const confirmers: Confirmers = byAddress.get(key)?.confirmers ?? new Map();
  if (!byAddress.has(key)) {
    const closed = new AbortController();
    // If the address is another host's, or its UDP port is taken, the instance cannot be confirmed.
    listen(host, port, confirmers, closed.signal).catch(() => closed.abort());
    byAddress.set(key, { confirmers, close: () => closed.abort() });
  }

  confirmers.set(question, confirmer);
  return () => {
    if (confirmers.get(question) !== confirmer) return;
    confirmers.delete(question);
    if (confirmers.size > 0) return;
    byAddress.get(key)?.close();
    byAddress.delete(key);
  };
}

/** The instance's TCP port is its program's. So this listens at any free one, and tells that by UDP at the instance's port number. */
async function listen(host: string, port: number, confirmers: Confirmers, signal: AbortSignal) {
  const server = createServer((socket) => {
    const destroy = () => void socket.destroy();
    socket.unref().setTimeout(QUESTION_MS, destroy).on('error', destroy);
    socket.on('data', (question) => {
      const confirmer = confirmers.get(String(question));
      if (confirmer) confirmer.confirmOn(socket);
      else destroy();
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  server.unref().on('error', ignore).listen({ host, port: 0, exclusive: true, signal });
  await once(server, 'listening', { signal });

  const own = server.address() as AddressInfo;
  const locator = createSocket({ type: own.family === 'IPv6' ? 'udp6' : 'udp4', signal });
  locator.on('message', (question, from) => {
    if (from.port > 0 && confirmers.has(String(question)))
      locator.send(`${own.port}`, from.port, from.address);
  });
  locator.unref().on('error', ignore).bind({ address: own.address, port, exclusive: true });
  await once(locator, 'listening', { signal });
}

function ignore(): void {}
