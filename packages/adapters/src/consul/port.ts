/** Serves the read side of Consul's HTTP API. */

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { type BudgetShare, getScheduler, identifyClient } from '@muster/admission';
import { drainedOrClosed, LogThrottle, withBrackets } from '@muster/base';
import { isRefusal, KvError, LOCAL_CLUSTER } from '@muster/contract';
import { ClientPort, type HttpHandler } from '@muster/http-server';
import type { Credentials } from '@muster/registry';
import { servicesPrefix } from '@muster/services';
import type { AdapterContext, AdapterListener } from '../shared/context.ts';
import { SendBatch } from '../shared/send-batch.ts';
import { type ConsulAnswer, ConsulAnswers } from './answers.ts';
import { BlockingQueries, type LongPolls } from './blocking.ts';
import { type Body, ONE_WRITE_BYTES, textBody } from './bodies.ts';
import {
  type ConsulQuery,
  isDecidedByUrl,
  parseQuestion,
  readCredentials,
  readScope,
  suggestAlternative,
} from './question.ts';
import { DATACENTER } from './views.ts';

type Request = Pick<IncomingMessage, 'method' | 'url' | 'headers' | 'socket'>;
type Response = ServerResponse | Parameters<NonNullable<HttpHandler['fastPath']>>[2];
type Refusal = { readonly status: number; readonly text: string; readonly retryAfter?: string };

type ConsulOptions = AdapterContext & {
  readonly urls: readonly string[];
  /** Requests without a token read as this user. */
  readonly user: Credentials | undefined;
  readonly longPolls: LongPolls;
  /** Checks host, origin and rate. */
  check(req: Request, token: string | undefined, isBlocking: boolean): Refusal | undefined;
  /** Returns the token of a client certificate that names a user. */
  findCertificate?(req: Request): string | undefined;
  /** Puts the gateway's limits on pipelined requests, bodies and unread responses around a listener. */
  guard(listener: RequestListener): RequestListener;
};

/** A longer body is sent at once, because a batch of them would hold up the thread. */
const BATCHED_BYTES = 16 * 1024;
const QUESTIONS_MAX = 10_000;

/** Consul has the same status and first words. Clients try again, as they should until an importer has started. */
const NO_DATACENTER = 'No path to datacenter: leave dc out, or see /v1/catalog/datacenters';

const NOT_EMBEDDED = ['Cross-Origin-Resource-Policy', 'same-origin', 'X-Frame-Options', 'DENY'];
const JSON_HEADERS = ['Content-Type', 'application/json', ...NOT_EMBEDDED];
const TEXT_HEADERS = [
  'Content-Type',
  'text/plain; charset=utf-8',
  'X-Content-Type-Options',
  'nosniff',
  ...NOT_EMBEDDED,
];

/** Every server answers for itself, also without a quorum, because Spring Cloud declares itself down without a leader. */
const ABOUT_SERVER = new Map<string, (address: string, listDatacenters: () => string[]) => unknown>([
  ['/v1/agent/self', describeAgent],
  ['/v1/catalog/datacenters', (_, listDatacenters) => listDatacenters()],
  ['/v1/status/leader', (address) => address],
  ['/v1/status/peers', (address) => [address]],
]);

/** Has the fields without which Java's consul-client refuses it. `Version` is that of the Consul whose answers were the model. */
function describeAgent(address: string) {
  const [, Addr, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const protocol = { ProtocolMin: 0, ProtocolMax: 0, ProtocolCur: 0 };
  const delegate = { DelegateMin: 0, DelegateMax: 0, DelegateCur: 0 };
  return {
    Config: { Datacenter: DATACENTER, NodeName: 'muster', Revision: '', Server: true, Version: '1.7.3' },
    Member: { Name: 'muster', Addr, Port: Number(port), Tags: {}, Status: 1, ...protocol, ...delegate },
  };
}

/** Binds every URL, or none. Throws `StartRefused` if an address is not available. */
export function openConsul(options: ConsulOptions): Promise<AdapterListener> {
  const handler = new Handler(options);
  const http: HttpHandler = {
    request: options.guard((req, res) => handler.serve(req, res)),
    fastPath: (req, _body, res) => {
      handler.serve(req, res);
      return true;
    },
    upgrade: (_req, socket) => socket.destroy(),
    shouldUpgrade: () => false,
  };
  const { urls, tls, connectionLimiter, budget, limits } = options;
  return ClientPort.open({ urls, http, http1Only: true, tls, connectionLimiter, budget, limits });
}

class Handler {
  readonly #options: ConsulOptions;
  readonly #answers: ConsulAnswers;
  readonly #blocking: BlockingQueries;
  readonly #batch: SendBatch;
  /** The questions of recent requests by their URLs, if nothing else has a part in them. */
  readonly #questions = new Map<string, ConsulQuery>();
  readonly #warnings = new LogThrottle(1, 60_000);
  /** Those who are being sent a long body. It is in memory once, so only the first of them is charged for it. */
  readonly #readers = new Map<Body, Set<BudgetShare>>();

  constructor(options: ConsulOptions) {
    this.#options = options;
    this.#answers = new ConsulAnswers(options);
    this.#batch = new SendBatch(options.clock);
    this.#blocking = new BlockingQueries(options, this.#answers);
  }

  serve(req: Request, res: Response): void {
    let question: ConsulQuery | undefined;
    try {
      question = this.#admit(req, res);
      if (question === undefined) return;
      if (this.#lacksDatacenter(question)) return refuse(res, 500, NO_DATACENTER, []);
      const client = identifyClient(req.socket);
      const answer =
        question.index > 0
          ? this.#blocking.answer(question, client, res)
          : this.#answers.answer(question, client);
      const sent =
        answer instanceof Promise
          ? answer.then((resolved) => this.#send(req, res, resolved))
          : this.#send(req, res, answer);
      sent?.catch((error) => this.#fail(res, error, question));
    } catch (error) {
      this.#fail(res, error, question);
    }
  }

  /** Responds itself unless the request is a question to the catalog. */
  #admit(req: Request, res: Response): ConsulQuery | undefined {
    const { method, url = '', headers, socket } = req;
    const certificate = this.#options.findCertificate?.(req);
    const isPlain = certificate === undefined && isDecidedByUrl(req);
    const known = isPlain ? this.#questions.get(url) : undefined;
    if (known !== undefined) return this.#passes(req, res, undefined, false) ? known : undefined;
    const [, path = '', search] = /^([^?]*)\??(.*)$/s.exec(url) ?? [];
    const query = new URLSearchParams(search);
    const own =
      readCredentials(headers, query) ?? (certificate === undefined ? undefined : { token: certificate });
    if (!this.#passes(req, res, own && 'token' in own ? own.token : undefined, query.has('index')))
      return undefined;
    if (method !== 'GET' && method !== 'HEAD')
      return void refuse(res, 405, suggestAlternative(path), ['Allow', 'GET, HEAD']);
    const about = ABOUT_SERVER.get(path);
    if (about === undefined) {
      const reader = { credentials: own ?? this.#options.user, source: socket.remoteAddress };
      const question = parseQuestion(path, query, headers, reader);
      if (this.#questions.size >= QUESTIONS_MAX) this.#questions.clear();
      if (isPlain && own === undefined && !query.has('index')) this.#questions.set(url, question);
      return question;
    }
    const { localAddress = '', localPort } = socket;
    const address = `${withBrackets(localAddress)}:${localPort}`;
    const body = about(address, () => this.#listDatacenters(readScope(query, headers).ns));
    return void sendShort(res, 200, [...JSON_HEADERS], textBody(JSON.stringify(body)));
  }

  #listDatacenters(ns: string): string[] {
    const clusters = this.#options.registry.routing.origins
      .list(ns)
      .filter(({ source }) => source === 'cluster');
    return [...new Set([DATACENTER, ...clusters.map(({ name }) => name)])];
  }

  #lacksDatacenter({ ns, cluster = LOCAL_CLUSTER }: ConsulQuery): boolean {
    return cluster !== LOCAL_CLUSTER && !this.#listDatacenters(ns).includes(cluster);
  }

  /** Responds if the request fails the checks of host, origin and rate. */
  #passes(req: Request, res: Response, token: string | undefined, isBlocking: boolean): boolean {
    const refusal = this.#options.check(req, token, isBlocking);
    if (refusal === undefined) return true;
    refuse(res, refusal.status, refusal.text, refusal.retryAfter ? ['Retry-After', refusal.retryAfter] : []);
    return false;
  }

  #send(req: Request, res: Response, { body, index, isCurrent }: ConsulAnswer): Promise<void> | undefined {
    const headers = [...JSON_HEADERS, 'X-Consul-LastContact', '0'];
    headers.push('X-Consul-Index', String(index), 'X-Consul-KnownLeader', String(isCurrent));
    if ('send' in res && body.bytes <= BATCHED_BYTES)
      return void this.#batch.add(() => res.send(200, headers, body.chunks));
    if (body.chunks.length === 1) return void sendShort(res, 200, headers, body);
    if (!this.#options.budget.isCrowdedBy(body.bytes)) return this.#stream(req, res, headers, body);
    const detail = `this list of ${body.bytes} bytes takes over half of --max-client-bytes: ask for less, or raise that flag`;
    throw new KvError('TOO_MANY_REQUESTS', { detail });
  }

  /** Sends a long body as fast as the client reads it. */
  async #stream({ socket }: Request, res: Response, headers: string[], body: Body): Promise<void> {
    const { budget, clock } = this.#options;
    const client = identifyClient(socket);
    const share = budget.share(client, () => socket.destroy());
    const readers = this.#readers.get(body) ?? new Set();
    const charge = () => readers.values().next().value?.hold(body.bytes);
    this.#readers.set(body, readers.add(share));
    try {
      charge();
      res.writeHead(200, [...headers, 'Content-Length', String(body.bytes)]);
      for (const chunk of joinChunks(body.chunks)) {
        if (res.destroyed || socket.destroyed) return;
        if (!res.write(chunk)) await drainedOrClosed(res);
        await getScheduler(clock).yield(client);
      }
      res.end();
    } finally {
      share.close();
      readers.delete(share);
      if (readers.size > 0) charge();
      else this.#readers.delete(body);
    }
  }

  #fail(res: Response, thrown: unknown, question: ConsulQuery | undefined): void {
    const { log, clock, user } = this.#options;
    const error = KvError.from(thrown);
    if (error.isFault) log.error({ err: thrown }, "a request to Consul's API failed with an internal error");
    if (res.headersSent) return void res.destroy();
    const reason = error.detail ?? error.message;
    if (question === undefined || (!isRefusal(error) && !isRefusedLogin(error, question))) {
      const { http } = error.row;
      if (question === undefined || http === 429) return refuse(res, http, reason, http === 429 ? RETRY : []);
      return refuse(res, 503, `Muster cannot tell at the moment: ${reason}`, RETRY);
    }
    const { ns, service, credentials } = question;
    const needed = `a user who may read the prefix ${servicesPrefix(ns, service)}`;
    const others = credentials === user && this.#warnings.admit(clock.nowMs());
    if (others)
      log.warn(
        { reason, ...others },
        `refused a client of Consul's API without a token: set --consul-user to ${needed}`,
      );
    const remedy = `send name:password of ${needed} as the token, or start the server with --consul-user`;
    refuse(res, 403, `Permission denied (${reason}): ${remedy}`, []);
  }
}

const RETRY = ['Retry-After', '1'];

/** A login can also fail for its form, as with an empty name. */
const isRefusedLogin = ({ row }: KvError, { credentials }: ConsulQuery): boolean =>
  credentials !== undefined && row.http === 400;

function refuse(res: Response, status: number, text: string, headers: readonly string[]): void {
  sendShort(res, status, [...TEXT_HEADERS, ...headers], textBody(`${text.trim()}\n`));
}

function sendShort(res: Response, status: number, headers: string[], { chunks, bytes }: Body): void {
  if ('send' in res) res.send(status, headers, chunks);
  else res.writeHead(status, [...headers, 'Content-Length', String(bytes)]).end(chunks[0]);
}

/** Each service has its own chunks, and writing thousands of short ones would take a system call for each. */
function* joinChunks(chunks: readonly Uint8Array[]): Generator<Uint8Array> {
  let from = 0;
  let bytes = 0;
  for (let to = 1; to <= chunks.length; to++) {
    bytes += (chunks[to - 1] as Uint8Array).length;
    if (bytes < ONE_WRITE_BYTES / 4 && to < chunks.length) continue;
    yield Buffer.concat(chunks.slice(from, to));
    from = to;
    bytes = 0;
  }
}
