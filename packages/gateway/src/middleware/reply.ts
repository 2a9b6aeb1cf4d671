/** Responses as plain data. The platform's `Response` and `Headers` cost more than a read of the store. */

/** Names are in lower case. */
export type ReplyHeaders = Map<string, string>;

/** A text is sent as UTF-8. Bytes are not copied, so they must not change afterwards. */
export type Chunk = string | Uint8Array;

export type Reply = {
  readonly status: number;
  /** Later layers add to them, so replies cannot share them. */
  readonly headers: ReplyHeaders;
  readonly body: readonly Chunk[] | ReadableStream<Uint8Array> | null;
};

export function headerMap(headers: Readonly<Record<string, string>>): ReplyHeaders {
  return new Map(Object.entries(headers));
}

export function emptyReply(status: number, headers: ReplyHeaders): Reply {
  return { status, headers, body: null };
}

/** Adds a request header to those that the response depends on. */
export function varyBy(headers: ReplyHeaders, name: string): void {
  const before = headers.get('vary');
  headers.set('vary', before === undefined ? name : `${before}, ${name}`);
}

export function toResponse({ status, headers, body }: Reply): Response {
  const content = body === null || 'getReader' in body ? body : joined(body);
  return new Response(content, { status, headers: Object.fromEntries(headers) });
}

function joined(chunks: readonly Chunk[]): string | Uint8Array<ArrayBuffer> {
  if (chunks.length === 1) return chunks[0] as string | Uint8Array<ArrayBuffer>;
  return Buffer.concat(chunks.map((chunk) => (typeof chunk === 'string' ? Buffer.from(chunk) : chunk)));
}
