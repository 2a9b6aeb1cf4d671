/** What a request under `/v3` is, before its body is read. */
import { GrpcCode } from '@muster/contract';
import { StatusError } from '@muster/etcd';
import type { EtcdJson } from './etcd-json.ts';
import { type CountedRoute, ROUTE_PREFIXES } from './routes.ts';

type Resolved =
  | { readonly type: 'route'; readonly route: CountedRoute }
  | { readonly type: 'refused'; readonly error: StatusError }
  | { readonly type: 'moved'; readonly location: string };

/** For paths that name no call. */
export const NO_SUCH_CALL = new StatusError(GrpcCode.NOT_FOUND, 'Not Found');
const NOT_FOUND: Resolved = { type: 'refused', error: NO_SUCH_CALL };
/** Every call is a POST. */
const NO_SUCH_METHOD: Resolved = {
  type: 'refused',
  error: new StatusError(GrpcCode.UNIMPLEMENTED, 'Method Not Allowed'),
};

/** True for what belongs to etcd's JSON: `/v3`, `/v3beta` and everything below. */
export function isEtcdPath(url: string): boolean {
  if (!url.startsWith('/v3')) return false;
  const rest = url.startsWith('/v3beta') ? url.charAt(7) : url.charAt(3);
  return rest === '/' || rest === '?' || rest === '';
}

/** `url` is a request's target as it came, with its query. Only for paths that `isEtcdPath`. */
export function resolveEtcd(json: EtcdJson, method: string, url: string): Resolved {
  const direct = json.route(url);
  if (direct !== undefined && method === 'POST') return { type: 'route', route: direct };
  const path = decodePath(url);
  if (path === '/v3' || path === '/v3beta') return { type: 'moved', location: `${path}/` };
  const route = path === undefined ? undefined : json.route(path);
  if (route === undefined) return NOT_FOUND;
  return method === 'POST' ? { type: 'route', route } : NO_SUCH_METHOD;
}

function decodePath(url: string): string | undefined {
  const query = url.indexOf('?');
  const path = query < 0 ? url : url.slice(0, query);
  try {
    return decodeURIComponent(path);
  } catch {
    return undefined;
  }
}

/** The path of a WebSocket's target; `undefined` when it is not below one of etcd's prefixes. */
export function etcdSocketPath(url: string): string | undefined {
  const path = decodePath(url);
  return path !== undefined && ROUTE_PREFIXES.some((prefix) => path.startsWith(prefix)) ? path : undefined;
}
