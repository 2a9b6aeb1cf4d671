/** Addresses a `ClientRequest` that names a service to the instance that will receive it. */
import type { ClientRequest } from 'node:http';
import { SERVICE_HEADER } from '@muster/calls';
import { rewriteHead } from '../../process/private-names.ts';
import type { TraceHeaders } from '../../process/trace-context.ts';

const SERVICE_HOST = /\.muster\.?(:\d+)?$/i;
/** A proxy's password must not reach an instance. */
const FOR_A_PROXY = ['proxy-authorization', 'proxy-connection'];
const DROPPED_LINE = new RegExp(`^(${[SERVICE_HEADER, ...FOR_A_PROXY].join('|')}):`, 'i');

/**
 * Sets the path, the headers for the service and the trace, and `Host`. A `Host` that is not the service's name stays,
 * because a reverse proxy passes on that of its own client.
 */
export function addressTo(
  request: ClientRequest,
  path: string,
  serviceHeader: string,
  trace?: TraceHeaders,
): void {
  const host = serviceHeader.slice(serviceHeader.indexOf('@') + 1);
  // Node renders the head early for `Expect`, for headers given as a list, and at `flushHeaders()`.
  if (request.headersSent) rewriteHead(request, (head) => replaceHeaders(head, host, serviceHeader, trace));
  else {
    if (SERVICE_HOST.test(String(request.getHeader('host')))) request.setHeader('Host', host);
    request.setHeader(SERVICE_HEADER, serviceHeader);
    for (const [name, value] of Object.entries(trace ?? {}))
      if (value) request.setHeader(name, value);
      else request.removeHeader(name);
    for (const name of FOR_A_PROXY) if (request.hasHeader(name)) request.removeHeader(name);
  }
  if (request.path !== path) retarget(request, path);
}

/** Changes only the target in the request's first line. */
export function retarget(request: ClientRequest, target: string): void {
  if (request.headersSent)
    rewriteHead(request, (head) => `${request.method} ${target} HTTP/1.1${head.slice(head.indexOf('\r\n'))}`);
  request.path = target;
}

function replaceHeaders(head: string, host: string, serviceHeader: string, trace: TraceHeaders = {}): string {
  const [first, ...lines] = head.split('\r\n');
  const kept = lines
    .filter(
      (line) =>
        !DROPPED_LINE.test(line) && !Object.hasOwn(trace, line.slice(0, line.indexOf(':')).toLowerCase()),
    )
    .map((line) => (/^host:/i.test(line) && SERVICE_HOST.test(line) ? `Host: ${host}` : line));
  const added = Object.entries({ [SERVICE_HEADER]: serviceHeader, ...trace }).flatMap(([name, value]) =>
    value ? `${name}: ${value}` : [],
  );
  return [first, ...added, ...kept].join('\r\n');
}
