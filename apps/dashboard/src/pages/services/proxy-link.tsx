import { DEFAULT_NAMESPACE, isLoopback } from '@muster/contract';
import { namespace } from '../../ui/location.ts';

const PORT = document.querySelector('meta[name=proxy-port]')?.getAttribute('content');

/** The proxy is on the server's loopback interface, and refuses links from other pages than local ones. */
export const hasProxy = (): boolean =>
  Boolean(PORT) && isLoopback(location.origin) && namespace.value === DEFAULT_NAMESPACE;

/** It must send a referrer, by which the proxy knows the page. A host name cannot have capitals. */
export function ProxyLink({ service }: { readonly service: string }) {
  const host = `${service}.localhost:${PORT}`;
  return hasProxy() && /^[a-z\d_.-]+$/.test(service) ? (
    <a class="mono" href={`http://${host}/`} target="_blank" rel="noopener">
      {host}
    </a>
  ) : null;
}
