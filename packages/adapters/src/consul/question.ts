/** Turns a request into a question to the catalog, or refuses it. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { abridged, goDurationMs } from '@muster/base';
import { DEFAULT_NAMESPACE, isNamespace, isServiceName, KvError, LOCAL_CLUSTER } from '@muster/contract';
import type { Credentials, ServiceQuery } from '@muster/registry';
import { type Filter, parseFilter } from './filter.ts';
import {
  agentChecks,
  agentServices,
  type ConsulSelection,
  type ConsulView,
  catalogEntries,
  checks,
  DATACENTER,
  healthEntries,
  nodeServices,
  nodes,
  serviceTags,
} from './views.ts';

export type ConsulQuery = ServiceQuery & {
  readonly view: ConsulView;
  /** The one cluster that the view shows. It may not exist. */
  readonly cluster: string | undefined;
  /** The answer must be confirmed by a quorum. */
  readonly isConsistent: boolean;
  /**
   * The answer may be older than one from another server. That does no harm to a blocking query, whose client will ask again. Traefik
   * makes one plain read after each change, and keeps that answer until the next change.
   */
  readonly isStale: boolean;
  /** The index of the answer that the client has. Unless it is 0, the query blocks. */
  readonly index: number;
  readonly waitMs: number;
};

const WAIT_MS = 300_000;
const WAIT_MAX_MS = 600_000;
/** These lists have no instances to call. */
const NAMES_ONLY = /^\/v1\/catalog\/(services|nodes)\/?$/;
const TAGS_MAX = 16;
/** The cache keeps the credentials with each service. A JWT with an RSA signature has about 800 characters. */
const TOKEN_CHARS_MAX = 4096;
/** Consul's own tokens have this form, and Muster's never do. */
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** These would narrow or replace the result. */
const UNSUPPORTED: Readonly<Record<string, string>> = {
  'node-meta': 'nodes have no metadata in Muster: give the instances a tag, and use tag',
  segment: 'Muster has no network segments: use a namespace, with ns',
  peer: 'Muster has no cluster peering: import the other cluster, and use dc',
  'sameness-group': 'Muster has no sameness groups: ask a server of each cluster',
};

/** A 404 would mean "empty" to Consul's clients, and they retry a 5xx, so whatever cannot be served is a bad request. */
const bad = (detail: string): KvError => new KvError('BAD_REQUEST', { detail });
const quoted = (text: string): string => JSON.stringify(abridged(text, 160));

/** Returns what the request's token stands for. An empty token is none, and so is one that Consul has issued. */
export function readCredentials(
  headers: IncomingHttpHeaders,
  query: URLSearchParams,
): Credentials | undefined {
  const header = headers['x-consul-token'] || /^bearer +(\S.*)/i.exec(headers.authorization ?? '')?.[1];
  const token = query.get('token') || (header && Buffer.from(String(header), 'latin1').toString());
  if (!token || UUID.test(token)) return undefined;
  const colon = token.indexOf(':');
  return colon < 0 ? { token } : { user: token.slice(0, colon), password: token.slice(colon + 1) };
}

/** Prometheus only scrapes the instances that it finds. */
const isPrometheus = (headers: IncomingHttpHeaders): boolean =>
  headers['user-agent']?.startsWith('Prometheus/') === true;

/** Whether this is a GET with a short URL, and without any header that `readCredentials` or `parseQuestion` reads. */
export function isDecidedByUrl({
  method,
  url = '',
  headers,
}: Pick<IncomingMessage, 'method' | 'url' | 'headers'>): boolean {
  if (isPrometheus(headers)) return false;
  const hasScope = headers['x-consul-namespace'] || headers['x-consul-partition'];
  return (
    method === 'GET' && url.length <= 256 && !hasScope && !headers['x-consul-token'] && !headers.authorization
  );
}

/** Throws BAD_REQUEST for anything that is not served exactly as it was asked. */
export function parseQuestion(
  path: string,
  query: URLSearchParams,
  headers: IncomingHttpHeaders,
  reader: Pick<ServiceQuery, 'credentials' | 'source'>,
): ConsulQuery {
  const { ns, cluster } = readScope(query, headers);
  const { service, view } = matchRoute(path, query, cluster);
  for (const [name, value] of query)
    if (value !== '' && Object.hasOwn(UNSUPPORTED, name)) throw bad(UNSUPPORTED[name] as string);
  const partition = query.get('partition') || headers['x-consul-partition'] || 'default';
  if (partition !== 'default') throw bad('Muster has no admin partitions: use a namespace, with ns');
  const isConsistent = query.has('consistent');
  const allowsStale = query.has('stale') || query.has('cached');
  if (isConsistent && allowsStale) throw bad('consistent excludes stale and cached: give only one of them');
  const index = query.get('index') || '0';
  const wait = query.get('wait') || '0';
  if (!/^\d{1,20}$/.test(index))
    throw bad(`index ${quoted(index)}: expected the X-Consul-Index of an earlier answer`);
  const waitMs = wait === '0' ? 0 : goDurationMs(wait);
  if (waitMs === undefined) throw bad(`wait ${quoted(wait)}: expected a duration with a unit, such as 30s`);
  const { credentials, source } = reader;
  if (credentials !== undefined) checkToken(credentials);
  return {
    ns,
    cluster,
    service,
    credentials,
    source,
    ...((isPrometheus(headers) || NAMES_ONLY.test(path)) && { calls: false }),
    view,
    isConsistent,
    isStale: allowsStale || Number(index) > 0,
    index: Number(index),
    mayLag: Number(index) > 0,
    waitMs: waitMs > 0 ? Math.min(waitMs, WAIT_MAX_MS) : WAIT_MS,
  };
}

function checkToken(credentials: Credentials): void {
  const isGarbled = 'token' in credentials && /[^ -~]/.test(credentials.token);
  if (isGarbled || Object.values(credentials).join().length > TOKEN_CHARS_MAX)
    throw bad(`expected a token of Muster, or name:password, of at most ${TOKEN_CHARS_MAX} characters`);
}

/** Clients that know no namespaces can ask for the datacenter `NAMESPACE.dc1`. */
export function readScope(
  query: URLSearchParams,
  headers: IncomingHttpHeaders,
): Pick<ConsulQuery, 'ns' | 'cluster'> {
  const dc = query.get('dc') || query.get('datacenter') || DATACENTER;
  const dot = dc.lastIndexOf('.');
  const name = dc.slice(dot + 1) || dc;
  const usual = isPrometheus(headers) ? LOCAL_CLUSTER : undefined;
  const named = query.get('ns') || headers['x-consul-namespace'] || undefined;
  const ns = dot < 0 ? String(named ?? DEFAULT_NAMESPACE) : dc.slice(0, dot);
  if (ns !== (named ?? ns)) throw bad('dc and ns name different namespaces: give only one of them');
  if (isNamespace(ns)) return { ns, cluster: name === DATACENTER ? usual : name };
  throw bad(`namespace ${quoted(ns)}: expected a letter or a digit, and up to 63 more of those and '._-'`);
}

const OF_SERVICE = new Map([
  ['health/service', healthEntries],
  ['health/checks', checks],
  ['catalog/service', catalogEntries],
]);

const OF_NAMESPACE = new Map([
  ['catalog/services', serviceTags],
  ['agent/services', agentServices],
  ['agent/checks', agentChecks],
]);

function matchRoute(
  path: string,
  query: URLSearchParams,
  cluster: string | undefined,
): Pick<ConsulQuery, 'service' | 'view'> {
  const [, endpoint = '', escaped = ''] = /^\/v1\/([^/]*\/?[^/]*)\/?(.*)$/.exec(path) ?? [];
  const name = decodePath(escaped);
  const tags = query.getAll('tag').flatMap((tag) => tag.toLowerCase() || []);
  if (tags.length > TAGS_MAX) throw bad(`expected at most ${TAGS_MAX} tags`);
  const passing = isPassing(query);
  const filter = readFilter(query);
  const createView = OF_SERVICE.get(endpoint);
  if (createView !== undefined) {
    if (isServiceName(name)) return { service: name, view: createView({ tags, passing, filter, cluster }) };
    throw bad(`service ${quoted(name)}: expected a letter or a digit, and up to 127 more of those and '._-'`);
  }
  const view = findNamespaceView(endpoint, name, { filter, cluster });
  if (view === undefined) throw bad(suggestAlternative(path));
  if (tags.length > 0 || passing)
    throw bad('tag and passing apply to one service: use /v1/health/service/NAME');
  return { service: '*', view };
}

function findNamespaceView(
  endpoint: string,
  name: string,
  selection: ConsulSelection,
): ConsulView | undefined {
  if (name === '' && endpoint === 'catalog/nodes') {
    if (selection.filter)
      throw bad('filter applies to instances, not to nodes: use /v1/catalog/service/NAME');
    return nodes(selection);
  }
  if (name === '') return OF_NAMESPACE.get(endpoint)?.(selection);
  if (endpoint === 'health/node') return checks({ node: name.toLowerCase(), ...selection });
  if (endpoint === 'catalog/node') return nodeServices(name.toLowerCase(), selection);
  if (endpoint !== 'health/state') return undefined;
  if (/^(any|passing|warning|critical)$/.test(name))
    return checks({ status: name === 'any' ? undefined : name, ...selection });
  throw bad(`state ${quoted(name)}: expected any, passing, warning or critical`);
}

function readFilter(query: URLSearchParams): Filter | undefined {
  const [text, ...more] = query.getAll('filter').filter((expression) => expression.trim() !== '');
  if (more.length > 0) throw bad('expected one filter: join the conditions with and');
  return text === undefined ? undefined : parseFilter(text);
}

function isPassing(query: URLSearchParams): boolean {
  const value = query.get('passing') ?? 'false';
  if (/^(|1|t|true)$/i.test(value)) return true;
  if (/^(0|f|false)$/i.test(value)) return false;
  throw bad(`passing ${quoted(value)}: expected true or false`);
}

function decodePath(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw bad(`${quoted(text)} has an invalid escape: write % as %25`);
  }
}

/** Says what to use instead of an endpoint that is not served. npm's consul 2.0.1 shows only texts under 80 characters. */
export function suggestAlternative(path: string): string {
  if (/^\/v1\/(kv|txn)\b/.test(path))
    return "Muster does not serve Consul's KV store: use /v1/kv on the client port";
  if (/^\/v1\/session\b/.test(path))
    return "Muster does not serve Consul's sessions: use the leases and locks of its SDK";
  if (/^\/v1\/(agent\/(service|check)\/|catalog\/(de)?register)/.test(path))
    return "Muster serves only Consul's reads: register with `musterd run` or Muster's SDK";
  return (
    `Muster does not serve ${quoted(path)} on this port, which has only Consul's reads of services: use ` +
    "GET /v1/health/service/NAME or /v1/catalog/services, or Muster's own API on the client port"
  );
}
