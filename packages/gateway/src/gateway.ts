/** Assembles the HTTP side of a client port: etcd's JSON API, Muster's REST API, WebSockets, health and metrics. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { getRequestListener } from '@hono/node-server';
import { inLane, LoopTurns, MemoryBudget } from '@muster/admission';
import type { Clock, Prng } from '@muster/base';
import type { ConcurrencyApi, EtcdApi } from '@muster/kv';
import { Hono } from 'hono';
import { BodyDeadline } from './http/body-deadline.ts';
import { type CommonNameCheck, commonNameCheck } from './http/common-name.ts';
import { etcdCors, NOT_EMBEDDED, preflightHeaders, type RawHeaders } from './http/cors.ts';
import { abortOnError, withErrorBoundary } from './http/error-boundary.ts';
import type { FastPathResponder, RequestHead } from './http/exchange.ts';
import { hasInvalidHost, isHostReplaced, replaceHost } from './http/invalid-host.ts';
import { headersOf, nodeEnv, socketOf } from './http/node-bindings.ts';
import { OpenRequests } from './http/open-requests.ts';
import { OriginPolicy, refusalReply } from './http/origin-policy.ts';
import { serializePipelined } from './http/pipelining.ts';
import { badRequest, problemOf } from './http/problem-details.ts';
import { refusedByRate } from './http/rate-limit-responses.ts';
import { setHeaders, toResponse } from './http/reply.ts';
import { clientIdOf } from './http/request-body.ts';
import { getPath, normalizeTarget, targetError } from './http/request-target.ts';
import type { GatewayLimits } from './limits/gateway-limits.ts';
import type { Metrics } from './ops/metrics.ts';
import { opsRoutes, pageNotFound, type VersionInfo } from './ops/routes.ts';
import type { RateLimit } from './rate/rate-limit.ts';
import { fastPathAdapter } from './v1/fast-path.ts';
import { type V1Handler, v1Handler } from './v1/http-handler.ts';
import type { V1 } from './v1/index.ts';
import { EtcdJson } from './v3/etcd-json.ts';
import { EtcdHttpHandler } from './v3/http-handler.ts';
import { etcdTarget, isEtcdPath } from './v3/paths.ts';
import { HttpUnaryCall } from './v3/unary-call.ts';
import { isWebSocketUpgrade, UpgradeHandler } from './websocket-server.ts';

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
  /** A strong ETag, including its quotes. */
  readonly etag?: string;
};

export type GatewayOptions = {
  readonly api: EtcdApi;
  /** Locks and elections. */
  readonly concurrency: ConcurrencyApi;
  /** Returns whether authentication is currently on. Default: off. */
  readonly authEnabled?: () => boolean;
  /** Returns whether clients are refused until authentication is on. The server is not ready meanwhile. */
  readonly isEnablingAuth?: () => boolean;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly limits: GatewayLimits;
  /** Accounts for the memory held for clients. Share it with `createV1` and the gRPC server. Default: a new budget. */
  readonly budget?: MemoryBudget;
  /** Decides which origins and host names are accepted. Default: the server's own pages, under any host name. */
  readonly originPolicy?: OriginPolicy;
  /** The rate limit per client. Default: none. */
  readonly rate?: RateLimit | undefined;
  /** Whether etcd's JSON API is served (`--enable-grpc-gateway`). Default true. */
  readonly etcdJson?: boolean;
  readonly metrics: Metrics;
  readonly version: () => VersionInfo;
  /** Looks up a file of the dashboard by path, where `/` is the start page. Returns `undefined` if there is none. */
  readonly staticFiles?: (path: string) => StaticFile | undefined;
  readonly log: GatewayLog;
  /** Muster's own API, as `createV1` returns it. */
  readonly v1: Pick<V1, 'app' | 'sockets' | 'drain'>;
};

export type Gateway = {
  /** Serves everything except WebSockets and etcd's JSON API. */
  readonly app: Hono;
  /** Handles Node's `request` event. It serves etcd's JSON API itself and passes the rest to `app`. */
  readonly listener: (req: IncomingMessage, res: ServerResponse) => void;
  /** Serves a request whose body is at hand, if it is an ordinary call under `/v1` or `/v3`. Otherwise it returns false. */
  readonly fastPath: (req: RequestHead, body: Buffer, res: FastPathResponder) => boolean;
  /** Handles Node's `upgrade` event. */
  readonly upgrade: (req: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** The options that make `http.createServer` enforce the gateway's limits. */
  readonly serverOptions: {
    readonly maxHeaderSize: number;
    readonly headersTimeout: number;
    readonly requestTimeout: number;
    readonly shouldUpgradeCallback: (req: IncomingMessage) => boolean;
  };
  /**
   * Ends all streams and resolves when they are closed; calls in progress still get their responses. Clients are told
   * to reconnect to other servers, spread over `withinMs` (a few seconds by default). Pass 0 if there are no others.
   */
  drain(withinMs?: number): Promise<void>;
  /** Terminates the remaining WebSockets and closes the rate limiter. */
  close(): void;
};

export function createGateway(given: GatewayOptions): Gateway {
  const budget = given.budget ?? new MemoryBudget();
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
  const originPolicy = options.originPolicy ?? new OriginPolicy();
  const cors = etcdCors(originPolicy.everyone);
  const checkName = commonNameCheck(options.authEnabled ?? (() => false));
  const serveV1 = v1Handler(v1.app, originPolicy, options);
  const app = composeApp(serveV1, otherRoutes(options, cors, originPolicy), log);
  const sockets = new UpgradeHandler({
    clock: options.clock,
    json,
    etcdJson: options.etcdJson ?? true,
    limits,
    originPolicy,
    rate: options.rate,
    checkName,
    routes: v1.sockets,
    log,
  });
  const bodyDeadline = new BodyDeadline(options.clock, limits.requestTimeoutMs);
  return {
    app,
    listener: makeListener(options, json, app, cors, originPolicy, checkName, bodyDeadline),
    fastPath: withErrorBoundary(
      log,
      makeFastPath(options, serveV1, json, cors, originPolicy, checkName),
      true,
    ),
    upgrade: withErrorBoundary(
      log,
      (req, socket, head) => {
        req.url = normalizeTarget(req.url as string);
        sockets.upgrade(req, socket, head);
      },
      undefined,
    ),
    serverOptions: {
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      // A watch's request body stays open. `BodyDeadline` limits all other bodies.
      requestTimeout: 0,
      shouldUpgradeCallback: isWebSocketUpgrade,
    },
    drain(withinMs) {
      sockets.drain();
      json.drain();
      return v1.drain('shutdown', withinMs);
    },
    close() {
      sockets.close();
      bodyDeadline.close();
      options.rate?.close();
    },
  };
}

type Cors = (origin: string | undefined) => RawHeaders;

/** The other routes are not mounted, because hono would then match their middleware for `/v1` too. */
function composeApp(serveV1: V1Handler, others: Hono, log: GatewayLog): Hono {
  return new Hono({ getPath })
    .all('/v1/*', (c) => serveV1(c.req.raw, nodeEnv(c), toResponse))
    .notFound((c) => others.fetch(c.req.raw, c.env))
    .onError((error) => internalError(log, error));
}

/** Serves health, metrics, the OpenAPI document and the dashboard. */
function otherRoutes(options: GatewayOptions, cors: Cors, originPolicy: OriginPolicy): Hono {
  const { staticFiles, log, v1 } = options;
  const app = new Hono({ getPath });
  app.use(async (c, next) => {
    const headers = headersOf(c);
    const refusal = isHostReplaced(headers) ? undefined : originPolicy.check(headers, socketOf(c));
    if (refusal !== undefined) {
      originPolicy.report(refusal, headers, socketOf(c));
      return toResponse(refusalReply(refusal));
    }
    const isPreflight = c.req.method === 'OPTIONS';
    if (isPreflight) c.res = new Response(null, { status: 200 });
    else await next();
    setHeaders(c.res.headers, cors(c.req.header('origin')));
    if (isPreflight) setHeaders(c.res.headers, preflightHeaders(c.req.raw.headers));
    // etcd's paths serve nothing that a page could embed.
    const isShown = !isEtcdPath(c.req.path) && !originPolicy.isEmbedderKnown(headers, socketOf(c));
    if (isShown) setHeaders(c.res.headers, NOT_EMBEDDED);
    return undefined;
  });
  app.all('/openapi.json', (c) => v1.app.fetch(c.req.raw, c.env));
  app.route('/', opsRoutes(options));
  if (staticFiles !== undefined) {
    app.get('*', (c, next) => {
      const file = staticFiles(c.req.path);
      return file === undefined ? next() : fileResponse(file, c.req.header('if-none-match'));
    });
  }
  app.notFound((c) => singleSlashes(c.req.raw) ?? pageNotFound());
  return app.onError((error) => internalError(log, error));
}

function internalError(log: GatewayLog, error: Error): Response {
  log.error({ err: error }, 'a request failed with an internal error');
  return new Response('internal error\n', { status: 500, headers: { 'Content-Type': 'text/plain' } });
}

/** Redirects a path with doubled slashes, as Go's servers do. Clients whose base URL ends in a slash rely on that. */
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
  // The tag is matched without quotes, because a compressing proxy makes it weak or appends the encoding.
  if (etag !== undefined && ifNoneMatch?.includes(etag.slice(1, -1)))
    return new Response(null, { status: 304, headers });
  return new Response(body, {
    headers: { ...headers, 'Content-Type': contentType, 'X-Content-Type-Options': 'nosniff' },
  });
}

function refuse(res: ServerResponse, status: number, text: string, type = 'text/plain; charset=utf-8'): void {
  res.writeHead(status, {
    'Content-Type': type,
    'Content-Length': Buffer.byteLength(text),
  });
  res.end(text);
}

/** Under `/v3`, this leaves every refusal but that of the rate limit to `makeListener`. */
function makeFastPath(
  { rate, log, etcdJson = true }: GatewayOptions,
  serveV1: V1Handler,
  json: EtcdJson,
  cors: Cors,
  originPolicy: OriginPolicy,
  checkName: CommonNameCheck,
): Gateway['fastPath'] {
  const fastV1 = fastPathAdapter(serveV1, log);
  return (req, body, res) => {
    if (req.url?.startsWith('/v1/')) return fastV1(req, body, res);
    const route = etcdJson && req.method === 'POST' ? json.routes.get(req.url as string) : undefined;
    if (route?.type !== 'unary' || route.method.duration === 'blocking') return false;
    if (body.length > json.bodies.maxBytes) return false;
    if ((originPolicy.check(req.headers, req.socket) ?? checkName(req.socket)) !== undefined) return false;
    const headers = cors(req.headers.origin);
    if (rate === undefined || !refusedByRate(rate, req, res, headers))
      new HttpUnaryCall(json, req, res, headers).run(route, body);
    return true;
  };
}

function makeListener(
  options: GatewayOptions & { readonly budget: MemoryBudget },
  json: EtcdJson,
  app: Hono,
  cors: Cors,
  originPolicy: OriginPolicy,
  checkName: CommonNameCheck,
  bodyDeadline: BodyDeadline,
): Gateway['listener'] {
  const { clock, limits, budget, rate, log, etcdJson = true } = options;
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
  const route: Gateway['listener'] = (req, res) => {
    const target = normalizeTarget(req.url as string);
    if (target !== req.url) req.url = target;
    // `OPTIONS *` addresses the whole server. HAProxy uses it as a health check.
    if (target === '*') {
      res.writeHead(req.method === 'OPTIONS' ? 200 : 400, { 'Content-Length': 0 });
      return void res.end();
    }
    const etcdUrl = etcdJson && req.method !== 'OPTIONS' ? etcdTarget(target) : undefined;
    if (etcdUrl !== undefined) {
      req.url = etcdUrl;
      // A refused page falls through to the app, which sends and reports the refusal.
      if (originPolicy.check(req.headers, req.socket) === undefined) {
        const ignored = checkName(req.socket);
        if (ignored !== undefined) return refuse(res, 400, ignored);
        const headers = cors(req.headers.origin);
        if (rate !== undefined && refusedByRate(rate, req, res, headers)) return void req.resume();
        return handler.handle(req, res, headers);
      }
    }
    const fault = targetError(target);
    if (fault !== undefined)
      return refuse(res, 400, JSON.stringify(problemOf(badRequest(fault))), 'application/problem+json');
    if (hasInvalidHost(req)) {
      const refusal = originPolicy.check(req.headers, req.socket);
      if (refusal !== undefined) {
        originPolicy.report(refusal, req.headers, req.socket);
        return refuse(res, refusal.status, refusal.text);
      }
      replaceHost(req);
    }
    requests.add(req, res);
    bodyDeadline.add(req);
    req.once('close', () => bodyDeadline.settle(req));
    const client = URGENT.test(req.url as string) ? inLane(clientIdOf(req), 'health') : clientIdOf(req);
    const withdraw = turns.begin(client, () =>
      req.destroyed ? undefined : void rest(req, res).catch((error) => abortOnError(log, req, error)),
    );
    // A closed request counts against no limit, and clients can abandon them faster than their turns come.
    if (withdraw !== undefined) req.once('close', withdraw);
  };
  return serializePipelined(withErrorBoundary(log, route, undefined), {
    budget,
    clock,
    stalledMs: limits.requestTimeoutMs,
  });
}

/** Health checks do not wait behind the other requests of their address, because load balancers treat a slow server as a dead one. */
const URGENT = /^\/(health|livez|readyz|version)\b/;
