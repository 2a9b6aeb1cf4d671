/** Serves health, version and metrics at etcd's paths and in its formats. */

import { ServiceCounts } from '@muster/adapters/prometheus';
import { type Clock, orElse, utf8 } from '@muster/base';
import { isNamespace, permitted } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import type { Registry, ServiceQuery } from '@muster/registry';
import { type Context, type Handler, Hono } from 'hono';
import { staticCredentials } from '../http/credentials.ts';
import { getRequestHead, nodeEnv } from '../http/node-bindings.ts';
import type { RequestChecks } from '../http/request-checks.ts';
import { ALARMS, CHECKS_BY_PATH, checkHealth, type NamedChecks, runChecks } from './health.ts';
import type { Metrics } from './metrics.ts';
import { SharedProbes } from './shared-probes.ts';

export type VersionInfo = {
  /** Each version has three numbers. `cluster` is `not_decided` until the members agree on one. */
  readonly server: string;
  readonly cluster: string;
  readonly storage: string;
  /** Muster's own version, and the commit that the server was built from. */
  readonly muster?: string;
  readonly commit?: string;
};

export type OpsOptions = {
  readonly api: EtcdApi;
  /** The source of the instance counts in `/metrics`. */
  readonly registry: Registry;
  /** Returns whether authentication is currently on. Default: off. */
  readonly authEnabled?: () => boolean;
  /** Returns whether clients are refused until authentication is on. The server is not ready meanwhile. */
  readonly isEnablingAuth?: () => boolean;
  /** Returns the epoch of a member's store, which its health checks name. */
  readonly epoch?: () => string | undefined;
  /** Returns more Prometheus text. `reader` is missing if the scrape must name no service. */
  readonly formatMore?: (reader?: Pick<ServiceQuery, 'credentials' | 'source'>) => Promise<Uint8Array>;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly version: () => VersionInfo;
};

const HEALTH_TIMEOUT_MS = 5000;
/** The checks run with the server's own permissions, so that they work without credentials. */
const OPTIONS = {
  timeoutMs: HEALTH_TIMEOUT_MS,
  internal: true,
  // A caller of their own keeps them from queueing behind reads without one, such as watch snapshots.
  caller: { connection: {}, aborted: false },
};

/** A cache in between would report a member as healthy after it has failed. */
const UNCACHED = { 'Cache-Control': 'no-store' };
const TEXT = { 'Content-Type': 'text/plain; charset=utf-8', ...UNCACHED };

export function opsRoutes(deps: OpsOptions, checks: RequestChecks): Hono {
  const { api, clock, metrics, version } = deps;
  const options = { ...OPTIONS, isEnablingAuth: deps.isEnablingAuth };
  const app = new Hono();
  const probes = new SharedProbes(clock);
  app.get('/health', async (c) => {
    if (c.req.method !== 'GET') return refuseMethod();
    const query = {
      exclude: ALARMS.filter((name) => c.req.queries('exclude')?.includes(name)),
      serializable: c.req.query('serializable') === 'true',
    };
    const health = probes.run(JSON.stringify(query), () => checkHealth(api, query, options));
    const { ok, reason } = await probes.queued(c, health);
    metrics.health(ok);
    return c.body(JSON.stringify({ health: String(ok), reason }), ok ? 200 : 503, TEXT);
  });
  // Without a login, a client can then tell whether an address leads to the store that it knows.
  app.on('GET', ['/livez', '/readyz/linearizable_read'], (c, next) => {
    c.header('X-Store-Epoch', deps.epoch?.());
    c.header('Access-Control-Expose-Headers', 'X-Store-Epoch');
    return next();
  });
  const answer = async (c: Context, checks: NamedChecks): Promise<Response> => {
    const query = { verbose: c.req.query('verbose') !== undefined, exclude: c.req.queries('exclude') ?? [] };
    const results = runChecks(checks, query, (name, check) => probes.run(name, () => check(api, options)));
    const { ok, text } = await probes.queued(c, results);
    return c.body(text, ok ? 200 : 503, TEXT);
  };
  for (const [path, checks] of Object.entries(CHECKS_BY_PATH)) {
    app.get(path, (c) => (c.req.method === 'GET' ? answer(c, checks) : refuseMethod()));
    app.get(`${path}/:check`, (c) => {
      if (c.req.method !== 'GET') return refuseMethod();
      const named = checks.filter(([name]) => name === c.req.param('check'));
      return named.length === 0 ? pageNotFound() : answer(c, named);
    });
  }
  app.get('/version', (c) => {
    if (c.req.method !== 'GET') return refuseMethod();
    const { server, cluster, ...others } = version();
    return c.json({ etcdserver: server, etcdcluster: cluster, ...others });
  });
  app.all('/debug/vars', async (c) => {
    const vars = probes.run('vars', () => readVars(api));
    return c.json(await probes.queued(c, vars));
  });
  app.all('/metrics', serveMetrics(deps, checks, probes));
  for (const path of ['/health', '/livez', '/readyz', '/version']) app.all(path, refuseMethod);
  return app;
}

function serveMetrics(deps: OpsOptions, checks: RequestChecks, probes: SharedProbes): Handler {
  const { metrics } = deps;
  const counts = new ServiceCounts(deps.registry);
  const encoded = new WeakMap<Promise<string>, Promise<Uint8Array>>();
  return async (c: Context) => {
    const { headers, socket } = getRequestHead(c.req.raw, nodeEnv(c));
    const named = c.req.queries('ns')?.flatMap((list) => list.split(',').filter((ns) => ns !== ''));
    if (named?.every(isNamespace) === false)
      return respondWithText(400, 'ns: names of namespaces expected, such as ns=default,staging\n');
    const scrape = {
      namespaces: checks.originPolicy.mayBeForeign(headers, socket) ? [] : named && [...new Set(named)],
      // Without users, made-up credentials would all be accepted, and each would get its own watches.
      credentials:
        deps.authEnabled?.() === false
          ? undefined
          : identifyScraper(headers.authorization, checks.findUserCertificate({ headers, socket })),
      source: socket?.remoteAddress,
    };
    const more = deps.formatMore?.(scrape.namespaces?.length === 0 ? undefined : scrape) ?? [];
    const text = metrics.scrape();
    const bytes = encoded.get(text) ?? text.then(utf8);
    encoded.set(text, bytes);
    // Concurrent scrapes share the long parts, so they are not copied into one.
    const parts = (await probes.queued(c, Promise.all([bytes, counts.text(scrape), more]))).flat();
    const body = new ReadableStream({
      start(controller) {
        for (const part of parts) controller.enqueue(part);
        controller.close();
      },
    });
    return c.body(body, 200, {
      'Content-Type': metrics.registry.contentType,
      'Content-Length': String(parts.reduce((sum, { length }) => sum + length, 0)),
      ...UNCACHED,
    });
  };
}

/** Credentials never fail a scrape, since the server's own metrics need none. Malformed ones are refused like a wrong token. */
function identifyScraper(authorization: string | undefined, certificate: string | undefined) {
  return orElse(() => staticCredentials(authorization, certificate), { token: 'malformed' });
}

/** Implements `/debug/vars`: Raft's status as etcd shows it, and Node's memory usage under Go's names. */
async function readVars(api: EtcdApi): Promise<Readonly<Record<string, object>>> {
  const { rss, heapTotal, heapUsed } = process.memoryUsage();
  const memstats = { Alloc: heapUsed, HeapAlloc: heapUsed, HeapSys: heapTotal, Sys: rss };
  const status = await permitted(api.status(OPTIONS));
  if (status === undefined) return { memstats };
  const { header, leader, raftTerm, raftIndex, raftAppliedIndex } = status;
  return {
    memstats,
    'raft.status': {
      id: header.memberId.toString(16),
      term: raftTerm,
      lead: leader.toString(16),
      commit: raftIndex,
      applied: raftAppliedIndex,
      raftState: leader === header.memberId ? 'StateLeader' : 'StateFollower',
    },
  };
}

function refuseMethod(): Response {
  return respondWithText(405, 'Method Not Allowed\n', { Allow: 'GET' });
}

/** etcd's response to an unknown path. */
export function pageNotFound(): Response {
  return respondWithText(404, '404 page not found\n');
}

function respondWithText(status: number, text: string, headers: Record<string, string> = {}): Response {
  return new Response(text, {
    status,
    headers: { ...TEXT, 'X-Content-Type-Options': 'nosniff', ...headers },
  });
}
