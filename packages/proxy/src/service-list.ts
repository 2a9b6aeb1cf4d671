/** The page at the proxy's own address, which has a link to each service that can be called. */
import { isServiceName } from '@muster/contract';
import { listServices, send } from '@muster/sdk/admin';
import { formatServiceUrl } from './request-target.ts';

/** The read needs no quorum, so that the page also works during an election. */
export async function listCallableServices(muster: Parameters<typeof send>[0]): Promise<string[]> {
  const request = { ...listServices(), query: { consistency: 'serializable' } };
  const { services } = (await send(muster, request)).body;
  return services.filter(({ serving, remote }) => serving || remote?.serving).map(({ name }) => name);
}

/** `port` is the port by which the client has called the proxy. */
export function formatServiceList(names: readonly string[], port: number | undefined): string {
  // A valid name has no character that HTML would need escaped.
  const items = names
    .filter(isServiceName)
    .map((name) => `<li><a href="${formatServiceUrl(name, port)}">${name}</a>\n`);
  const list = items.length > 0 ? `<ul>\n${items.join('')}</ul>` : '<p>No service can be called yet.</p>';

  return `<!doctype html>
<html lang="en">
<meta name="color-scheme" content="light dark">
<title>Services</title>
<h1>Services</h1>
${list}
`;
}
