import { DEFAULT_NAMESPACE, isLoopback } from '@muster/contract';
import { isPlainTcp } from '@muster/services';
import { namespace } from '../../ui/location.ts';
import { countCallable } from './condition.ts';
import type { AssessedService } from './trouble.ts';

const PORT = document.querySelector('meta[name=proxy-port]')?.getAttribute('content');

/** The proxy is on the server's loopback interface, and refuses links from other pages than local ones. */
export const hasProxy = (): boolean =>
  Boolean(PORT) && isLoopback(location.origin) && namespace.value === DEFAULT_NAMESPACE;

/** It must send a referrer, by which the proxy knows the page. A host name cannot have capitals. */
export function ProxyLink({ service }: { readonly service: AssessedService }) {
  if (countCallable(service) === 0 || isPlainTcp(service.traffic)) return null;

  const host = `${service.name}.localhost:${PORT}`;
  return hasProxy() && /^[a-z\d_.-]+$/.test(service.name) ? (
    <a class="mono" href={`http://${host}/`} target="_blank" rel="noopener">
      {host}
    </a>
  ) : null;
}
