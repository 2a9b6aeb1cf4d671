/** Writes the keys that `musterd sync` writes, for tests of their readers. */
import type { Origin } from '@muster/contract';
import { servicesPrefix, toOriginKey } from '@muster/services';
import { putKey } from './etcd-json.ts';

/** `path` is `SERVICE/ID@ORIGIN`. The instance is remote unless its origin is `kubernetes`. */
export function putImported(server: string, path: string, url: string, more: object = {}): Promise<number> {
  const origin = path.split('@')[1];
  const value = {
    url,
    permanent: true,
    origin,
    ...(origin !== 'kubernetes' && { cluster: origin }),
    ...more,
  };
  return putKey(server, servicesPrefix('default') + path, JSON.stringify(value));
}

/** Gives an origin a running importer, which by default is in sync. */
export async function putOrigin(server: string, name: string, more: Partial<Origin> = {}): Promise<void> {
  const source = name === 'kubernetes' ? name : 'cluster';
  const value = JSON.stringify({ source, state: 'synced', since: new Date(), ...more });
  for (const suffix of ['.running', '']) await putKey(server, toOriginKey('default', name) + suffix, value);
}
