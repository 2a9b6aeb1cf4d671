/** Responses as plain data. The platform's `Response` and `Headers` cost more than a read of the store. */

/** Header names are in lower case. For the few headers of a response, a list is faster than a `Map`. */
export class ReplyHeaders {
  /** Alternating names and values. */
  readonly fields: string[];

  constructor(fields: string[] = []) {
    this.fields = fields;
  }

  get(name: string): string | undefined {
    return this.fields[this.#findHeader(name) + 1];
  }

  set(name: string, value: string): this {
    const at = this.#findHeader(name);
    if (at < this.fields.length) this.fields[at + 1] = value;
    else this.fields.push(name, value);
    return this;
  }

  #findHeader(name: string): number {
    let at = 0;
    while (at < this.fields.length && this.fields[at] !== name) at += 2;
    return at;
  }
}

/** A text is sent as UTF-8. Bytes are not copied, so they must not change afterwards. */
export type BodyChunk = string | Uint8Array;

export type Reply = {
  readonly status: number;
  /** Later steps add to them, so replies cannot share them. The transport adds the length. */
  readonly headers: ReplyHeaders;
  readonly body: readonly BodyChunk[] | ReadableStream<Uint8Array> | null;
};

export function headerMap(headers: Readonly<Record<string, string>>): ReplyHeaders {
  return new ReplyHeaders(Object.entries(headers).flat());
}

export function emptyReply(status: number, headers: ReplyHeaders): Reply {
  return { status, headers, body: null };
}

export const TEXT_TYPE = [
  'content-type',
  'text/plain; charset=utf-8',
  'x-content-type-options',
  'nosniff',
] as const;

export function textReply(status: number, text: string): Reply {
  return { status, headers: new ReplyHeaders([...TEXT_TYPE]), body: [text] };
}

/** `fields` alternates names and values. */
export function setHeaders(headers: ReplyHeaders | Headers, fields: readonly string[]): void {
  for (let i = 0; i < fields.length; i += 2) headers.set(fields[i] as string, fields[i + 1] as string);
}

/** Adds a request header to those that the response depends on. */
export function varyBy(headers: ReplyHeaders, name: string): void {
  const before = headers.get('vary');
  headers.set('vary', before === undefined ? name : `${before}, ${name}`);
}

export function toResponse({ status, headers, body }: Reply): Response {
  const content = body === null || 'getReader' in body ? body : joined(body);
  // hono's adapter gives a plain object to Node as it is.
  const plain: Record<string, string> = {};
  const { fields } = headers;
  for (let i = 0; i < fields.length; i += 2) plain[fields[i] as string] = fields[i + 1] as string;
  // The adapter would leave the length of a value out of the response to HEAD.
  if (content instanceof Uint8Array) plain['content-length'] = String(content.length);
  return new Response(content, { status, headers: plain });
}

function joined(chunks: readonly BodyChunk[]): string | Uint8Array<ArrayBuffer> {
  if (chunks.length === 1) return chunks[0] as string | Uint8Array<ArrayBuffer>;
  return Buffer.concat(chunks.map((chunk) => (typeof chunk === 'string' ? Buffer.from(chunk) : chunk)));
}
