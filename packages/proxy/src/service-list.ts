/** The page at the proxy's own address, which has a link to each service. */
import { isServiceName } from '@muster/contract';
import { formatServiceUrl } from './request-target.ts';

/** `port` is the port by which the client has called the proxy. */
export function formatServiceList(names: readonly string[], port: number | undefined): string {
  // A valid name has no character that HTML would need escaped.
  const items = names
    .filter(isServiceName)
    .map((name) => `<li><a href="${formatServiceUrl(name, port)}">${name}</a>\n`);
  const list = items.length > 0 ? `<ul>\n${items.join('')}</ul>` : '<p>No service is registered yet.</p>';

  return `<!doctype html>
<html lang="en">
<meta name="color-scheme" content="light dark">
<title>Services</title>
<h1>Services</h1>
${list}
`;
}
