/** Assembles the HTTP side of a client port: etcd's JSON API, Muster's REST API, WebSockets, health and metrics. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { getScheduler, inClass, MemoryBudget } from '@muster/admission';
import type { Log, Prng } from '@muster/base';
import type { ConcurrencyApi } from '@muster/kv';
import { Hono } from 'hono';
import { getEtcdCors, NOT_EMBEDDED, preflightHeaders } from './http/cors.ts';
import { abortOnError, withErrorBoundary } from './http/error-boundary.ts';
import type { FastPathResponder, IncomingHead } from './http/exchange.ts';
import { honoListener } from './http/invalid-host.ts';
import { getRequestHead, nodeEnv } from './http/node-bindings.ts';
import { OpenRequests } from './http/open-requests.ts';
import { OriginPolicy } from './http/origin-policy.ts';
import { serializePipelined } from './http/pipelining.ts';
import { badRequest, toProblem } from './http/problem-details.ts';
import { setHeaders, textReply, toResponse } from './http/reply.ts';
import { getClientId } from './http/request-body.ts';
import { RequestChecks, RULES } from './http/request-checks.ts';
import { getPath, normalizeTarget, targetError } from './http/request-target.ts';
import type { Identities } from './identity/identities.ts';
import type { GatewayLimits } from './limits/gateway-limits.ts';
import { type OpsOptions, opsRoutes, pageNotFound } from './ops/routes.ts';
import { fileResponse, type StaticFile } from './ops/static-file.ts';
import type { RatePolicy } from './rate/rate-policy.ts';
import { fastPathAdapter } from './v1/fast-path.ts';
import { v1Handler } from './v1/http-handler.ts';
import type { V1 } from './v1/index.ts';
import { EtcdJson } from './v3/etcd-json.ts';
import { EtcdHttpHandler } from './v3/http-handler.ts';
import { etcdTarget, isEtcdPath } from './v3/paths.ts';
import { send } from './v3/unary-call.ts';
import { isWebSocketUpgrade, UpgradeHandler } from './websocket-server.ts';

export type GatewayOptions = OpsOptions & {
  /** Locks and elections. */
  readonly concurrency: ConcurrencyApi;
  readonly prng: Prng;
  readonly limits: GatewayLimits;
  /** Accounts for the memory held for clients. Share it with `createV1` and the gRPC server. Default: a new budget. */
  readonly budget?: MemoryBudget;
  /** Decides which origins and host names are accepted. Default: the server's own pages, under any host name. */
  readonly originPolicy?: OriginPolicy;
  /** Lets a certificate log in. `api` must have the layer `acceptIdentities`. */
  readonly identities?: Identities;
  /** The rate limit per client. Default: none. */
  readonly rate?: RatePolicy | undefined;
  /** Whether etcd's JSON API is served (`--enable-grpc-gateway`). Default true. */
  readonly etcdJson?: boolean;
  /** Looks up a file of the dashboard by path, where `/` is the start page. Returns `undefined` if there is none. */
  readonly staticFiles?: (path: string) => Promise<StaticFile | undefined>;
  readonly log: Log<'debug' | 'error'>;
  /** Muster's own API, as `createV1` returns it. */
  readonly v1: Pick<V1, 'app' | 'acceptSocket' | 'drain'>;
};

export type Gateway = {
  /** Serves everything except WebSockets and etcd's JSON API. */
  readonly app: Hono;
  /** The gRPC server on the same port calls these too. */
  readonly checks: RequestChecks;
  /** Handles Node's `request` event. It serves etcd's JSON API itself and passes the rest to `app`. */
  readonly listener: (req: IncomingMessage, res: ServerResponse) => void;
  /** Puts the limits of `listener` on pipelined requests, bodies and unread responses around that of another port. */
  readonly guard: (other: Gateway['listener']) => Gateway['listener'];
  /** Serves a request whose body is at hand, if it is an ordinary call under `/v1` or `/v3`. Otherwise it returns false. */
  readonly fastPath: (req: IncomingHead, body: Buffer, res: FastPathResponder) => boolean;
  /** Handles Node's `upgrade` event. */
  readonly upgrade: (req: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Implements Node's `shouldUpgradeCallback`. */
  readonly shouldUpgrade: (req: IncomingMessage) => boolean;
  /**
   * Ends all streams and resolves when they are closed; calls in progress still get their responses. Clients are told
   * to reconnect to other servers, spread over `withinMs` (a few seconds by default). Pass 0 if there are no others.
   */
  drain(withinMs?: number): Promise<void>;
  /** Terminates the remaining WebSockets and closes the rate limiter. */
  close(): void;
};

export function createGateway(given: GatewayOptions): Gateway {
  const options = { ...given, budget: given.budget ?? new MemoryBudget() };
  const { clock, limits, budget, log, v1, etcdJson = true } = options;
  const json = new EtcdJson({
    ...options,
    observer: options.metrics,
    storageVersion: options.version().storage,
    onFault: (error) => log.error({ err: error.cause ?? error }, 'a call under /v3 failed'),
  });
  const checks = new RequestChecks(
    options.originPolicy ?? new OriginPolicy(),
    options.rate,
    options.authEnabled,
    options.identities,
  );
  const serveV1 = v1Handler(v1.app, checks, options.prng);
  const others = routeOtherPaths(options, checks);
  // The other routes are not mounted, because hono would then match their middleware for `/v1` too.
  const app = new Hono({ getPath })
    .all('/v1/*', (c) => serveV1(c.req.raw, nodeEnv(c), toResponse))
    .notFound((c) => others.fetch(c.req.raw, c.env))
    .onError((error) => reportInternalError(log, error));
  const sockets = new UpgradeHandler({ ...options, json: etcdJson ? json : undefined, checks });
  const requests = new OpenRequests(clock, budget, limits.requestTimeoutMs);
  const v3 = etcdJson ? new EtcdHttpHandler(json, checks, requests) : undefined;
  const fastV1 = fastPathAdapter(serveV1, log);
  const fastPath: Gateway['fastPath'] = (req, body, res) =>
    req.url?.startsWith('/v1/') ? fastV1(req, body, res) : v3?.fastPath(req, body, res) === true;
  const upgrade: Gateway['upgrade'] = (req, socket, head) => {
    req.url = normalizeTarget(req.url as string);
    sockets.upgrade(req, socket, head);
  };
  const pipelining = { budget, clock, stalledMs: limits.requestTimeoutMs };
  const serveInOrder = (listener: Gateway['listener']) =>
    serializePipelined(withErrorBoundary(log, listener, undefined), pipelining);
  return {
    app,
    checks,
    listener: serveInOrder(routeByPath(options, requests, app, v3)),
    guard: (other) =>
      serveInOrder((req, res) => {
        requests.add(req, res);
        other(req, res);
      }),
    fastPath: withErrorBoundary(log, fastPath, true),
    upgrade: withErrorBoundary(log, upgrade, undefined),
    shouldUpgrade: isWebSocketUpgrade,
    drain(withinMs) {
      sockets.drain();
      json.drain();
      return v1.drain(withinMs);
    },
    close() {
      sockets.close();
      requests.bodyDeadline.close();
      options.rate?.close();
    },
  };
}

/** Serves health, metrics, the OpenAPI document and the dashboard. */
function routeOtherPaths(options: GatewayOptions, checks: RequestChecks): Hono {
  const { originPolicy } = checks;
  const { staticFiles, log, v1 } = options;
  const app = new Hono({ getPath });
  app.use(async (c, next) => {
    const head = getRequestHead(c.req.raw, nodeEnv(c));
    const { refusal } = checks.check(RULES.ops, head, c.req.path);
    if (refusal !== undefined) return toResponse(textReply(refusal.status, refusal.text));
    const isPreflight = c.req.method === 'OPTIONS';
    if (isPreflight) c.res = new Response(null, { status: 200 });
    else await next();
    const vary = c.res.headers.get('vary');
    setHeaders(c.res.headers, getEtcdCors(c.req.header('origin'), originPolicy.everyone));
    if (vary !== null && vary !== c.res.headers.get('vary')) c.res.headers.append('vary', vary);
    if (isPreflight) setHeaders(c.res.headers, preflightHeaders(c.req.raw.headers));
    // etcd's paths serve nothing that a page could embed.
    const isShown = !isEtcdPath(c.req.path) && !originPolicy.isEmbedderKnown(head.headers, head.socket);
    if (isShown) setHeaders(c.res.headers, NOT_EMBEDDED);
    return undefined;
  });
  app.all('/openapi.json', (c) => v1.app.fetch(c.req.raw, c.env));
  app.route('/', opsRoutes(options, checks));
  if (staticFiles !== undefined) {
    app.get('*', async (c, next) => {
      const file = await staticFiles(c.req.path);
      return file === undefined ? next() : fileResponse(file, c.req.raw.headers);
    });
  }
  app.notFound((c) => redirectDoubleSlashes(c.req.raw) ?? pageNotFound());
  return app.onError((error) => reportInternalError(log, error));
}

function reportInternalError(log: Log<'error'>, error: Error): Response {
  log.error({ err: error }, 'a request failed with an internal error');
  return new Response('internal error\n', { status: 500, headers: { 'Content-Type': 'text/plain' } });
}

/** Redirects a path with doubled slashes, as Go's servers do. Clients whose base URL ends in a slash rely on that. */
function redirectDoubleSlashes(request: Request): Response | undefined {
  const path = getPath(request);
  const single = path.replace(/\/{2,}/g, '/');
  if (single === path) return undefined;
  // 307 keeps the method and the body.
  return new Response(null, { status: 307, headers: { Location: single + new URL(request.url).search } });
}

function routeByPath(
  { clock, log }: GatewayOptions,
  requests: OpenRequests,
  app: Hono,
  v3: EtcdHttpHandler | undefined,
): Gateway['listener'] {
  const rest = honoListener(app);
  const queue = getScheduler(clock).queues.request;
  return (req, res) => {
    const target = normalizeTarget(req.url as string);
    if (target !== req.url) req.url = target;
    // `OPTIONS *` addresses the whole server. HAProxy uses it as a health check.
    if (target === '*') {
      res.writeHead(req.method === 'OPTIONS' ? 200 : 400, { 'Content-Length': 0 });
      return void res.end();
    }
    const etcdUrl = v3 && req.method !== 'OPTIONS' ? etcdTarget(target) : undefined;
    if (etcdUrl !== undefined) {
      req.url = etcdUrl;
      return v3?.handle(req, res);
    }
    const invalid = targetError(target);
    if (invalid !== undefined)
      return send(res, 400, PROBLEM_TYPE, JSON.stringify(toProblem(badRequest(invalid))));
    requests.add(req, res);
    const client = URGENT.test(req.url as string) ? inClass(getClientId(req), 'health') : getClientId(req);
    const withdraw = queue.submit(client, () =>
      req.destroyed ? undefined : void rest(req, res).catch((error) => abortOnError(log, req, error)),
    );
    // A closed request counts against no limit, and clients can abandon them faster than they are started.
    if (withdraw !== undefined) req.once('close', withdraw);
  };
}

const PROBLEM_TYPE = ['Content-Type', 'application/problem+json'];
/** Health checks do not wait behind the other requests of their address, because load balancers treat a slow server as a dead one. */
const URGENT = /^\/(health|livez|readyz|version)\b/;
