/** Reads the query and the body of a request's options, as undici does for HTTP/1.1 (its `DispatchOptions`). */
import { stringify } from 'node:querystring';
import { type Dispatcher, errors } from '../undici/dispatchers.ts';
import { extractBody } from '../undici/web.ts';
import { readHeader } from './headers.ts';

/** A request with one of these methods states its length even if it has no body. */
const USUALLY_WITH_BODY = /^(?:POST|PUT|PATCH|QUERY|PROPFIND|PROPPATCH)$/;

type Chunks = AsyncIterable<unknown> | Iterable<unknown>;
type Body = { readonly body: Buffer | Chunks | null; readonly length?: number; readonly type?: string };

/** What a request sends. */
export type RequestContent = {
  /** The path with its query. */
  readonly path: string;
  /** The given headers and those that describe the body, as alternating names and values. */
  readonly headers: string[];
  /** An empty body is `null`. */
  readonly body: Body['body'];
};

/** The headers must be a list of alternating names and values. Throws undici's errors. */
export function readContent(options: Dispatcher.DispatchOptions): RequestContent {
  const headers = [...(options.headers as string[])];
  const { body, length, type } = readBody(options.body);
  if (type && readHeader(headers, 'content-type') === undefined) headers.push('content-type', type);

  const statedLength = readHeader(headers, 'content-length');
  const needsLength = length !== undefined && (length > 0 || USUALLY_WITH_BODY.test(options.method));
  if (needsLength && !statedLength) headers.push('content-length', String(length));
  else if (needsLength && Number(statedLength) !== length)
    throw new errors.RequestContentLengthMismatchError();

  return { path: addQuery(options), headers, body: length === 0 ? null : body };
}

function addQuery({ path, query }: Dispatcher.DispatchOptions): string {
  if (!query) return path;
  if (/[?#]/.test(path)) throw new errors.InvalidArgumentError('a path with "?" or "#" takes no query');

  const text = stringify(query);
  return text ? `${path}?${text}` : path;
}

function readBody(given: unknown): Body {
  if (given == null) return { body: null, length: 0 };

  const bytes = readBytes(given);
  if (bytes) return { body: bytes, length: bytes.length };

  if (/^(?:Blob|File|FormData)$/.test(Object(given)[Symbol.toStringTag])) {
    const [{ stream, length }, type] = extractBody(given);
    return { body: stream, length: length ?? undefined, type };
  }

  if (Symbol.asyncIterator in Object(given) || Symbol.iterator in Object(given))
    return { body: given as Chunks };
  throw new errors.InvalidArgumentError('expected a body of text, bytes, a form, a blob or chunks');
}

function readBytes(given: unknown): Buffer | undefined {
  if (typeof given === 'string') return Buffer.from(given);
  if (given instanceof ArrayBuffer) return Buffer.from(given);
  return ArrayBuffer.isView(given)
    ? Buffer.from(given.buffer, given.byteOffset, given.byteLength)
    : undefined;
}
