import { applying, type StoredInstance } from './instance-document.ts';
import { parseUrl } from './parse-url.ts';
import { DEFAULT_NAMESPACE } from './service-keys.ts';
import { isServing } from './serving.ts';

/**
 * Returns the target under which Go's etcd resolver finds an instance, or `undefined` if `etcdNaming` asks for none.
 * The resolver knows no namespaces, so `true` means `SERVICE` in the default namespace and `NAMESPACE~SERVICE` elsewhere.
 * A slash would not do, because the resolver reads every key under `TARGET/`.
 */
export function namingTarget(
  { ns, service }: { readonly ns: string; readonly service: string },
  etcdNaming: boolean | string | undefined,
): string | undefined {
  if (etcdNaming === true) return ns === DEFAULT_NAMESPACE ? service : `${ns}~${service}`;
  return etcdNaming === false ? undefined : etcdNaming;
}

/**
 * Returns an instance's record for Go's etcd resolver (`go.etcd.io/etcd/client/v3/naming`), or `undefined` if the
 * instance did not ask for one. Without a `value` the key must be absent, because the resolver knows nothing of
 * draining or health and calls every endpoint that it finds.
 */
export function etcdEndpoint(
  id: string,
  own: StoredInstance,
): { readonly key: string; readonly value?: string } | undefined {
  const { etcdNaming, override } = own;
  // A registration refuses such a target. A hand-written one could name the key of another instance.
  if (!etcdNaming || etcdNaming.startsWith('/')) return undefined;
  const key = `${etcdNaming}/${id}`;
  const address = isServing({ ...own, ...applying(own, override) }) ? formatAddress(own) : undefined;
  // Metadata stays null: an object makes those versions of grpc-go panic that compare addresses.
  return address === undefined
    ? { key }
    : { key, value: JSON.stringify({ Op: 0, Addr: address, Metadata: null }) };
}

function formatAddress({ url, address, port }: StoredInstance): string | undefined {
  const parsed = url === undefined ? undefined : parseUrl(url);
  if (parsed !== undefined) {
    const { hostname, port: own, protocol } = parsed;
    // 443 is also gRPC's default port.
    const usual = protocol === 'http:' ? 80 : 443;
    return hostname === '' ? undefined : `${hostname}:${own === '' ? usual : own}`;
  }
  if (address === undefined || port === undefined) return undefined;
  return `${address.includes(':') ? `[${address}]` : address}:${port}`;
}
