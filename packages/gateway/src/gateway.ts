/** The HTTP side of a server on one client port: etcd's JSON, Muster's REST, sockets, health and metrics. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { getRequestListener } from '@hono/node-server';
import { ByteBudget, type Clock, LoopTurns, type Prng } from '@muster/base';
import type { ConcurrencyApi, EtcdApi } from '@muster/kv';
import { Hono } from 'hono';
import { EtcdJson } from './etcd-json/etcd-json.ts';
import { EtcdHttpHandler } from './etcd-json/http-handler.ts';
import { etcdTarget, isEtcdPath } from './etcd-json/paths.ts';
import type { GatewayLimits } from './limits.ts';
import { hasOddHost, isHostReplaced, replaceHost } from './middleware/any-host.ts';
import { BodyDeadline } from './middleware/body-deadline.ts';
import { type CommonNameCheck, commonNameCheck } from './middleware/common-name.ts';
import { etcdCors, NOT_EMBEDDED, preflightHeaders, type RawHeaders, restCors } from './middleware/cors.ts';
import { OpenRequests } from './middleware/open-requests.ts';
import { PageGuard, type PageRefusal } from './middleware/page-guard.ts';
import { oneAtATime } from './middleware/pipeline.ts';
import { holderOf } from './middleware/request-body.ts';
import { requestId } from './middleware/request-id.ts';
import { plainTarget } from './middleware/request-target.ts';
import { headersOf, socketOf } from './middleware/source.ts';
import type { Metrics } from './ops/metrics.ts';
import { opsRoutes, pageNotFound, type VersionInfo } from './ops/routes.ts';
import { rateLimited, refusedByRate } from './rate/http.ts';
import type { RateLimit } from './rate/rate-limit.ts';
import type { V1 } from './v1/index.ts';
import { asksForSocket, SocketServer } from './ws/socket-server.ts';

/** Where the gateway writes its log: pino's shape, fields first. */
export type GatewayLog = {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
};

/** A file of the web page. */
export type StaticFile = {
  readonly body: Uint8Array<ArrayBuffer>;
  readonly contentType: string;
  readonly cacheControl?: string;
  /** Strong, with its quotes. */
  readonly etag?: string;
};

export type GatewayOptions = {
  readonly api: EtcdApi;
  /** Locks and elections. */
  readonly concurrency: ConcurrencyApi;
  /** Whether users have to say who they are now. Default: never. */
  readonly authEnabled?: () => boolean;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly limits: GatewayLimits;
  /** What is held for clients; `createV1` and other servers of the process get the same. Default: one of its own. */
  readonly budget?: ByteBudget;
  /** Which web pages may call, and under which host names. Default: the server's own, under every name. */
  readonly pages?: PageGuard;
  /** How much one client may ask. Default: there is no limit. */
  readonly rate?: RateLimit | undefined;
  /** Whether etcd's JSON is served, etcd's `--enable-grpc-gateway`. Default true. */
  readonly etcdJson?: boolean;
  readonly metrics: Metrics;
  readonly version: () => VersionInfo;
  /** The web page's files by path (`/` for its start); `undefined` for what there is not. */
  readonly staticFiles?: (path: string) => StaticFile | undefined;
  readonly log: GatewayLog;
  /** Muster's own API, out of `createV1`. */
  readonly v1: Pick<V1, 'app' | 'sockets' | 'drain'>;
};

export type Gateway = {
  /** Everything but sockets, on fetch's types. */
  readonly app: Hono;
  /** For node's `request` event; the fast way for etcd's paths. */
  readonly listener: (req: IncomingMessage, res: ServerResponse) => void;
  /** For node's `upgrade` event. */
  readonly upgrade: (req: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Options for `http.createServer` that belong to the limits. */
  readonly serverOptions: {
    readonly maxHeaderSize: number;
    readonly headersTimeout: number;
    readonly requestTimeout: number;
    readonly shouldUpgradeCallback: (req: IncomingMessage) => boolean;
  };
  /**
   * Tells clients to go elsewhere and ends their streams; resolves when all of them are closed. Calls in progress are
   * answered. They come to the others spread over `withinMs`, some seconds by default; 0 where there are no others.
   */
  drain(withinMs?: number): Promise<void>;
  /** Drops what is still open. */
  close(): void;
};

export function createGateway(given: GatewayOptions): Gateway {
  const budget = given.budget ?? new ByteBudget();
  const options = { ...given, budget };
  const { api, limits, log, v1 } = options;
  const json = new EtcdJson({
    api,
    concurrency: options.concurrency,
    clock: options.clock,
    observer: options.metrics,
    limits,
    budget,
    storageVersion: options.version().storage,
    onFault: (error) => log.error({ err: error.cause ?? error }, 'a call under /v3 failed'),
  });
  const pages = options.pages ?? new PageGuard();
  const cors = etcdCors(pages.everyone);
  const checkName = commonNameCheck(options.authEnabled ?? (() => false));
  const app = composeApp(options, cors, pages);
  const sockets = new SocketServer({
    clock: options.clock,
    json,
    etcdJson: options.etcdJson ?? true,
    limits,
    pages,
    rate: options.rate,
    checkName,
    routes: v1.sockets,
    log,
  });
  return {
    app,
    listener: makeListener(options, json, app, cors, pages, checkName),
    upgrade: (req, socket, head) => {
      req.url = plainTarget(req.url as string);
      sockets.upgrade(req, socket, head);
    },
    serverOptions: {
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      // The body of a watch stays open; the gateway itself watches over the others.
      requestTimeout: 0,
      shouldUpgradeCallback: asksForSocket,
    },
    drain(withinMs) {
      sockets.drain();
      json.drain();
      return v1.drain('shutdown', withinMs);
    },
    close() {
      sockets.close();
      options.rate?.close();
    },
  };
}

type Cors = (origin: string | undefined) => RawHeaders;

function composeApp(options: GatewayOptions, cors: Cors, pages: PageGuard): Hono {
  const { staticFiles, log } = options;
  const app = new Hono({ getPath });
  app.use(async (c, next) => {
    const headers = headersOf(c);
    const refusal = isHostReplaced(headers) ? undefined : pages.judge(headers, socketOf(c));
    if (refusal !== undefined) {
      pages.report(refusal, headers, socketOf(c));
      return turnedAway(refusal);
    }
    await next();
    // Under etcd's paths nothing is there to be embedded.
    const isShown = !isEtcdPath(c.req.path) && !pages.isEmbedderKnown(headers, socketOf(c));
    if (isShown) withHeaders(c.res, NOT_EMBEDDED);
    return undefined;
  });
  app.use('/v1/*', requestId(options.prng), restCors(pages.everyone), rateLimited(options.rate));
  app.use(async (c, next) => {
    const { method, path } = c.req;
    if (path.startsWith('/v1/')) return next();
    const headers = cors(c.req.header('origin'));
    if (method === 'OPTIONS') {
      return withHeaders(new Response(null, { status: 200 }), [
        ...headers,
        ...preflightHeaders(c.req.raw.headers),
      ]);
    }
    await next();
    withHeaders(c.res, headers);
    return undefined;
  });
  app.route('/', options.v1.app);
  app.route('/', opsRoutes(options));
  if (staticFiles !== undefined) {
    app.get('*', (c, next) => {
      const file = staticFiles(c.req.path);
      return file === undefined ? next() : fileResponse(file, c.req.header('if-none-match'));
    });
  }
  app.notFound((c) => singleSlashes(c.req.raw) ?? pageNotFound());
  app.onError((error) => {
    log.error({ err: error }, 'a request failed with an internal error');
    return new Response('internal error\n', { status: 500, headers: { 'Content-Type': 'text/plain' } });
  });
  return app;
}

/** The path as it came: keys in paths are decoded by their own handlers. */
function getPath(request: Request): string {
  const { url } = request;
  const start = url.indexOf('/', url.indexOf('//') + 2);
  const query = url.indexOf('?', start);
  return start < 0 ? '/' : url.slice(start, query < 0 ? undefined : query);
}

/** Where a path without its doubled slashes is: Go's servers send clients there whose base URL ends in a slash. */
function singleSlashes(request: Request): Response | undefined {
  const path = getPath(request);
  const single = path.replace(/\/{2,}/g, '/');
  if (single === path) return undefined;
  // 307 keeps the method and the body.
  return new Response(null, { status: 307, headers: { Location: single + new URL(request.url).search } });
}

function fileResponse(file: StaticFile, ifNoneMatch: string | undefined): Response {
  const { etag, body, contentType, cacheControl = 'no-cache' } = file;
  const headers = { 'Cache-Control': cacheControl, ...(etag !== undefined && { ETag: etag }) };
  // Without its quotes, for a proxy that compresses makes the tag a weak one, or puts the coding behind it.
  if (etag !== undefined && ifNoneMatch?.includes(etag.slice(1, -1)))
    return new Response(null, { status: 304, headers });
  return new Response(body, {
    headers: { ...headers, 'Content-Type': contentType, 'X-Content-Type-Options': 'nosniff' },
  });
}

function withHeaders(response: Response, headers: RawHeaders): Response {
  for (let i = 0; i < headers.length; i += 2)
    response.headers.set(headers[i] as string, headers[i + 1] as string);
  return response;
}

function turnedAway({ status, text }: PageRefusal): Response {
  const headers = { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' };
  return new Response(text, { status, headers });
}

function refuse(res: ServerResponse, status: number, text: string): void {
  res.writeHead(status, {
    'Content-Type': 'text/plain; charset=utf-8',
    'Content-Length': Buffer.byteLength(text),
  });
  res.end(text);
}

function makeListener(
  options: GatewayOptions & { readonly budget: ByteBudget },
  json: EtcdJson,
  app: Hono,
  cors: Cors,
  pages: PageGuard,
  checkName: CommonNameCheck,
): Gateway['listener'] {
  const { clock, limits, budget, rate, etcdJson = true } = options;
  const bodyDeadline = new BodyDeadline(clock, limits.requestTimeoutMs);
  const requests = new OpenRequests(clock, budget);
  const handler = new EtcdHttpHandler(json, {
    clock,
    bodyDeadline,
    requests,
    bufferedBytes: limits.bufferedBytes,
  });
  // Health checks over HTTP/1.0 name no host.
  const rest = getRequestListener(app.fetch, { hostname: 'localhost' });
  const turns = new LoopTurns(clock);
  return oneAtATime((req, res) => {
    const target = plainTarget(req.url as string);
    if (target !== req.url) req.url = target;
    // The server as a whole: HAProxy asks so where it is told nothing else.
    if (target === '*') {
      res.writeHead(req.method === 'OPTIONS' ? 200 : 400, { 'Content-Length': 0 });
      return void res.end();
    }
    const etcdUrl = etcdJson && req.method !== 'OPTIONS' ? etcdTarget(target) : undefined;
    if (etcdUrl !== undefined) {
      req.url = etcdUrl;
      // What is refused goes the other way, which says so.
      if (pages.judge(req.headers, req.socket) === undefined) {
        const ignored = checkName(req.socket);
        if (ignored !== undefined) return refuse(res, 400, ignored);
        const headers = cors(req.headers.origin);
        if (rate !== undefined && refusedByRate(rate, req, res, headers)) return;
        return handler.handle(req, res, headers);
      }
    }
    if (hasOddHost(req)) {
      const refusal = pages.judge(req.headers, req.socket);
      if (refusal !== undefined) {
        pages.report(refusal, req.headers, req.socket);
        return refuse(res, refusal.status, refusal.text);
      }
      replaceHost(req);
    }
    requests.add(req, res);
    bodyDeadline.add(req);
    req.once('close', () => bodyDeadline.settle(req));
    if (URGENT.test(req.url as string)) return void rest(req, res);
    turns.begin(holderOf(req), () => (req.destroyed ? undefined : void rest(req, res)));
  }, budget);
}

/** What load balancers ask, who take a server that answers late for a dead one. */
const URGENT = /^\/(health|livez|readyz|version)\b/;
