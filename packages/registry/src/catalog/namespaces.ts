import { binaryString, compareBytes, keyAfter, prefixEnd, utf8 } from '@muster/base';
import { isNamespace } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import { servicesPrefix } from '@muster/services';

const ROOT = utf8('/muster/');
const SLASH = 0x2f;

/**
 * Finds up to `limit` namespaces that have keys of services, by reading one key of each and skipping the rest. `more` is
 * true if it stopped before the end. It rejects as a range over `/muster/` would.
 */
export async function findNamespaces(
  api: Pick<EtcdApi, 'range'>,
  { limit, serializable }: { readonly limit: number; readonly serializable: boolean },
  call: EtcdCallOptions,
): Promise<{ readonly names: readonly string[]; readonly more: boolean }> {
  const names: string[] = [];
  const first = { rangeEnd: prefixEnd(ROOT), limit: 1, keysOnly: true, uncounted: true };
  let from = ROOT;
  // Anybody who may write there can add keys that belong to no namespace.
  for (let reads = 0; reads <= 4 * limit; reads++) {
    const { kvs } = await api.range({ ...first, key: from, serializable: serializable || reads > 0 }, call);
    const key = kvs[0]?.key;
    if (key === undefined) return { names, more: false };
    const end = key.indexOf(SLASH, ROOT.length);
    from = end < 0 ? keyAfter(key) : prefixEnd(key.subarray(0, end + 1));
    const name = end < 0 ? '' : binaryString(key.subarray(ROOT.length, end));
    if (!isNamespace(name)) continue;
    const services = utf8(servicesPrefix(name));
    const order = compareBytes(key.subarray(0, services.length), services);
    if (order < 0) from = services;
    if (order !== 0) continue;
    if (names.length === limit) break;
    names.push(name);
  }
  return { names, more: true };
}
