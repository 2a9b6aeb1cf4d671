/** Turns a request's fields into headers, if they obey the rules of RFC 9113, sections 8.2 and 8.3. */
import { setMember } from '@muster/base';
import type { HeaderField } from './hpack.ts';

/** Header values by their names in lower case, including `:method`, `:path`, `:scheme` and `:authority`. */
export type Http2RequestHeaders = Record<string, string | undefined>;

export type Http2RequestHead = {
  readonly headers: Http2RequestHeaders;
  /** The same as alternating names and values, with repeated fields apart. */
  readonly rawHeaders: readonly string[];
  /** The declared length of the body in bytes, if any. */
  readonly contentLength: number | undefined;
};

/** HTTP/2 forbids these connection-specific headers (RFC 9113, section 8.2.2). */
export const CONNECTION_HEADERS: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);
const PSEUDO_HEADERS = new Set([':method', ':scheme', ':authority', ':path']);
/** If one of these headers is repeated, the first counts, as in `node:http`. The values of others are joined. */
const SINGLE_HEADERS = new Set(['authorization', 'content-type', 'host', 'referer', 'user-agent']);

const COLON = 0x3a;
const METHOD = /^[\w!#$%&'*+\-.^`|~]+$/;
const PATH = /^(?:\/[^\t ]*|\*)$/;
export const LENGTH = /^\d{1,15}$/;

/** Inheriting from this object keeps V8's fast properties, which an object without a prototype does not get. */
const NO_PROPERTIES: object = Object.freeze(Object.create(null));

/**
 * Returns `undefined` if the request is malformed. Any authority is accepted, as by Go's gRPC server: etcd's client 3.4
 * sends `http://10.0.0.1:2379`, and 3.5.0 sends `#initially=[10.0.0.1:2379]`.
 */
export function parseRequestHead(fields: readonly HeaderField[]): Http2RequestHead | undefined {
  const headers: Http2RequestHeaders = Object.create(NO_PROPERTIES);
  const rawHeaders: string[] = [];
  let isPseudoAllowed = true;
  for (const field of fields) {
    const { name, value } = field;
    const before = headers[name];
    if (name.charCodeAt(0) === COLON) {
      if (!isPseudoAllowed || !PSEUDO_HEADERS.has(name) || before !== undefined) return undefined;
      if (!field.isValueValid) return undefined;
    } else {
      isPseudoAllowed = false;
      if (!isRegularField(field)) return undefined;
    }
    rawHeaders.push(name, value);
    if (before === undefined) setMember(headers, name, value);
    else if (!SINGLE_HEADERS.has(name)) headers[name] = before + (name === 'cookie' ? '; ' : ', ') + value;
  }
  const length = headers['content-length'];
  if (!hasTarget(headers) || (length !== undefined && !LENGTH.test(length))) return undefined;
  return { headers, rawHeaders, contentLength: length === undefined ? undefined : Number(length) };
}

/** Whether a field may stand among a message's trailers, or among its headers after the pseudo-headers. */
export function isRegularField({ name, value, isNameValid, isValueValid }: HeaderField): boolean {
  if (!isNameValid || !isValueValid || name.charCodeAt(0) === COLON) return false;
  return name === 'te' ? value === 'trailers' : !CONNECTION_HEADERS.has(name);
}

function hasTarget(headers: Http2RequestHeaders): boolean {
  const { ':method': method = '', ':scheme': scheme, ':path': path } = headers;
  if (method === 'CONNECT') return scheme === undefined && path === undefined && ':authority' in headers;
  return METHOD.test(method) && Boolean(scheme) && PATH.test(path ?? '');
}
