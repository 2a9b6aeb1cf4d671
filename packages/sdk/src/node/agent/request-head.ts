/** Addresses a `ClientRequest` that names a service to the instance that will receive it. */
import type { ClientRequest } from 'node:http';
import { SERVICE_HEADER } from '../calls/misdirected.ts';

/** Node renders the head early for `Expect`, for headers given as a list, and at `flushHeaders()`. */
type Rendered = { _header: string; outputData: { data: string }[] };

const SERVICE_HOST = /\.muster\.?(:\d+)?$/i;
/** A proxy's password must not reach an instance. */
const FOR_A_PROXY = ['proxy-authorization', 'proxy-connection'];
const DROPPED_LINE = new RegExp(`^(${[SERVICE_HEADER, ...FOR_A_PROXY].join('|')}):`, 'i');

/**
 * Sets the path, the header for the service, and `Host`. A `Host` that is not the service's name stays, because a reverse
 * proxy passes on that of its own client.
 */
export function addressTo(request: ClientRequest, path: string, serviceHeader: string): void {
  const host = serviceHeader.slice(serviceHeader.indexOf('@') + 1);
  if (request.headersSent) rerender(request, path, host, serviceHeader);
  else {
    if (SERVICE_HOST.test(String(request.getHeader('host')))) request.setHeader('Host', host);
    request.setHeader(SERVICE_HEADER, serviceHeader);
    for (const name of FOR_A_PROXY) if (request.hasHeader(name)) request.removeHeader(name);
  }
  if (request.path !== path) request.path = path;
}

function rerender(request: ClientRequest, path: string, host: string, serviceHeader: string): void {
  const rendered = request as unknown as Rendered;
  const before = rendered._header;
  const lines = before
    .split('\r\n')
    .slice(1)
    .filter((line) => !DROPPED_LINE.test(line))
    .map((line) => (/^host:/i.test(line) && SERVICE_HOST.test(line) ? `Host: ${host}` : line));
  const head = [`${request.method} ${path} HTTP/1.1`, `${SERVICE_HEADER}: ${serviceHeader}`, ...lines];
  rendered._header = head.join('\r\n');
  const queued = rendered.outputData[0];
  if (queued) queued.data = rendered._header + queued.data.slice(before.length);
}
