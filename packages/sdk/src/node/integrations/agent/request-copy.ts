/** A `ClientRequest` can be written only once, so a retry sends a copy, whose events the caller gets from the original. */
import http, { type ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { readHeader, SERVICE_HEADER } from '@muster/calls';
import { readHead, setResponse } from '../../process/private-names.ts';

/** This is taken before a test replaces it. */
const { ClientRequest: RealRequest } = http;
/** The copy is given its socket by its call. */
const NO_AGENT = { keepAlive: true, addRequest() {} } as unknown as http.Agent;

/**
 * Returns a request without a socket that takes the place of one whose connection has just failed, or `undefined` if that
 * has a body. The original reports neither this failure nor its closing.
 */
export function replaceRequest(original: ClientRequest, options: RequestOptions): ClientRequest | undefined {
  const lines = readHead(original).split('\r\n').slice(1, -2);
  const headers = lines.flatMap((line) => /^(.*?): ?(.*)$/s.exec(line)?.slice(1) ?? []);
  if (headers.length === 0 || !original.writableEnded) return undefined;
  if (readHeader(headers, 'transfer-encoding') || Number(readHeader(headers, 'content-length')))
    return undefined;
  // The former instance's `Host` gives way to a service's name, which the next instance's will replace.
  const host = headers.findIndex((text, i) => i % 2 === 0 && /^host$/i.test(text)) + 1;
  if (readHeader(headers, SERVICE_HEADER)?.endsWith(`@${headers[host]}`)) headers[host] = 'service.muster';
  const { maxHeaderSize, insecureHTTPParser, joinDuplicateHeaders } = options;
  const parsing = { maxHeaderSize, insecureHTTPParser, joinDuplicateHeaders };
  const timeout = original.socket?.timeout || undefined;
  const copy = new RealRequest({ ...parsing, method: original.method, headers, timeout, agent: NO_AGENT });
  forwardEvents(copy, original);
  original.destroy = (error) => {
    copy.destroy(error);
    return original;
  };
  return copy.end();
}

function forwardEvents(copy: ClientRequest, original: ClientRequest): void {
  const emit = original.emit.bind(original) as (...values: unknown[]) => boolean;
  original.emit = (event: string | symbol, ...values: unknown[]) => {
    // Libraries do not cancel a request that looks destroyed.
    if (event === 'close') original.destroyed = copy.destroyed;
    return event === 'error' || event === 'close' || emit(event, ...values);
  };
  copy.on('close', () => (original.destroyed = true));
  // Node takes an upgrade only if somebody listens for it.
  const upgrade = original.listenerCount('upgrade') > 0 ? ['upgrade'] : [];
  for (const event of ['information', 'continue', 'timeout', 'error', 'close', ...upgrade])
    copy.on(event, (...values: unknown[]) => emit(event, ...values));
  copy.on('response', (response: IncomingMessage) => {
    setResponse(original, response);
    if (!emit('response', response)) response.resume();
  });
}
