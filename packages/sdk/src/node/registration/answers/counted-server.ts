/** Makes a server of `node:http`, `node:https` or `node:http2` count its answers for the instances that it is registered as. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { groupBy } from '@muster/base';
import { isCheck, Operations, SERVICE_HEADER } from '@muster/calls';
import { type Answer, Http1Answer, Http2Answer, isGrpcType, UpgradeAnswer } from './answer.ts';
import { isFromChecker } from './business.ts';
import type { InstanceCounter, Tally } from './instance-counter.ts';
import { OpenRequest } from './open-request.ts';

/** One of a server's instances. */
type Counted = {
  /** The qualified name of its service, as callers send it. */
  readonly name: string;
  /** The path of its own health check. */
  readonly checkPath: string | undefined;
  readonly counter: InstanceCounter;
};

export class CountedServer {
  readonly #instances = new Set<Counted>();
  readonly #operations = new Operations();
  /** Whether each operation is business. `Operations` bounds their number. */
  readonly #isBusiness = new Map<string, boolean>();
  /** The paths of the instances' own health checks. */
  #checkPaths: readonly string[] = [];
  /** The tallies of the requests that name a service, by the beginning of their `SERVICE_HEADER`. */
  #named: readonly { readonly prefix: string; readonly tallies: readonly Tally[] }[] = [];
  /** The tallies of all other requests. */
  #unnamed: readonly Tally[] = [];

  /** A listener for `upgrade` or `stream` would change what the server does, so this replaces its `emit`. */
  constructor(server: Server) {
    const emit = server.emit as (event: string | symbol, ...values: unknown[]) => boolean;
    server.emit = (event: string | symbol, ...values: unknown[]) => {
      const request = this.#open(event, values[0], values[1]);
      try {
        return emit.call(server, event, ...values);
      } finally {
        request?.follow();
      }
    };
  }

  add(instance: Counted): void {
    this.#instances.add(instance);
    this.#arrange();
  }

  delete(instance: Counted): void {
    this.#instances.delete(instance);
    this.#arrange();
  }

  /**
   * A request that names no service is evidence for all services of the server, but only the first has it in its traffic figures.
   * If the server is several instances of one service, the first of those gets the requests.
   */
  #arrange(): void {
    const instances = [...this.#instances];
    const firsts = [...groupBy(instances, ({ name }) => name).values()].map(([first]) => first as Counted);
    this.#named = firsts.map(({ name, counter }) => ({ prefix: `${name}@`, tallies: [counter.overlapping] }));
    this.#unnamed = firsts.map(({ counter }, at) => (at === 0 ? counter.alone : counter.overlapping));

    // The root is business even if a check asks for it.
    this.#checkPaths = instances.map(({ checkPath = '/' }) => checkPath).filter((path) => path !== '/');
  }

  /** Returns `undefined` for any event that is no request, or no business. HTTP/2 emits `request` in addition to `stream`. */
  #open(event: string | symbol, first: unknown, second: unknown): OpenRequest | undefined {
    if (event === 'stream') {
      const headers = second as IncomingHttpHeaders & { ':method': string; ':path'?: string };
      const isGrpc = isGrpcType(headers['content-type'] ?? '');
      const operation = this.#findBusiness(headers[':method'], headers[':path'] ?? '', isGrpc, headers);
      return operation
        ? this.#begin(new Http2Answer(first as ServerHttp2Stream), operation, headers)
        : undefined;
    }
    if (event !== 'request' && event !== 'upgrade') return undefined;

    const request = first as IncomingMessage;
    if (request.httpVersionMajor !== 1) return undefined;
    const { method = '', url = '', headers } = request;
    const operation = this.#findBusiness(method, url, false, headers);
    if (!operation) return undefined;

    const answer =
      event === 'request'
        ? new Http1Answer(request, second as ServerResponse)
        : new UpgradeAnswer(second as Socket);
    return this.#begin(answer, operation, headers);
  }

  /** Returns the name of a request's operation, if the request is to be counted. */
  #findBusiness(
    method: string,
    path: string,
    isGrpc: boolean,
    headers: IncomingHttpHeaders,
  ): string | undefined {
    if (this.#unnamed.length === 0 || isFromChecker(method, headers['user-agent'])) return undefined;
    if (method === 'GET' && this.#checkPaths.includes(path)) return undefined;

    const { name } = this.#operations.find(method, path, isGrpc);
    let isBusiness = this.#isBusiness.get(name);
    if (isBusiness === undefined) {
      isBusiness = !isCheck(name);
      this.#isBusiness.set(name, isBusiness);
    }
    return isBusiness ? name : undefined;
  }

  /** A header that names another service was meant for a proxy in front of this server, which has passed it on. */
  #begin(answer: Answer, operation: string, headers: IncomingHttpHeaders): OpenRequest {
    const header = headers[SERVICE_HEADER];
    const named =
      typeof header === 'string' ? this.#named.find(({ prefix }) => header.startsWith(prefix)) : undefined;
    return new OpenRequest(answer, operation, named?.tallies ?? this.#unnamed);
  }
}
