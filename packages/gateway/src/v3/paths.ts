/** Recognises the paths of etcd's JSON API. */

import { orElse } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { GrpcStatus } from '@muster/etcd';
import { parsePath } from '../http/request-target.ts';
import { ROUTE_PREFIXES } from './etcd-json.ts';

export const NO_SUCH_CALL = new GrpcStatus(GrpcCode.NOT_FOUND, 'Not Found');

/** Returns true for `/v3`, `/v3beta` and everything below them. */
export function isEtcdPath(url: string): boolean {
  if (!url.startsWith('/v3')) return false;
  const rest = url.startsWith('/v3beta') ? url.charAt(7) : url.charAt(3);
  return rest === '/' || rest === '?' || rest === '';
}

/** Returns the target with its dot segments resolved if that leads to one of etcd's paths, else `undefined`. */
export function etcdTarget(target: string): string | undefined {
  if (isEtcdPath(target)) return target;
  if (!target.startsWith('/') || !target.includes('v3')) return undefined;
  const { pathname, search } = new URL(`http://localhost${target}`);
  return isEtcdPath(pathname) ? pathname + search : undefined;
}

/** Drops the query and resolves percent escapes. Returns `undefined` for a malformed escape. */
export function decodePath(url: string): string | undefined {
  return orElse(() => decodeURIComponent(parsePath(url)), undefined);
}

/** The path of a WebSocket's target; `undefined` when it is not below one of etcd's prefixes. */
export function etcdSocketPath(url: string): string | undefined {
  const path = decodePath(url);
  return path !== undefined && ROUTE_PREFIXES.some((prefix) => path.startsWith(prefix)) ? path : undefined;
}
