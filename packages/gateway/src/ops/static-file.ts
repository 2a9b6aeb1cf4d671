/** Responds with a file of the web pages. */

export type StaticFile = {
  readonly body: Uint8Array<ArrayBuffer>;
  readonly contentType: string;
  readonly cacheControl?: string;
  /** A strong ETag, including its quotes. */
  readonly etag?: string;
  readonly contentSecurityPolicy?: string;
  /** Returns the body compressed with gzip. It is absent where that gains nothing. */
  readonly gzipped?: () => Promise<Uint8Array<ArrayBuffer>>;
};

/** Finds gzip in an `Accept-Encoding`, unless its weight is 0. */
const ACCEPTS_GZIP = /(?:^|,)\s*gzip\s*(?:,|$|;\s*q=(?:1|0\.0*[1-9]))/i;

export async function fileResponse(file: StaticFile, request: Headers): Promise<Response> {
  const { contentType, contentSecurityPolicy, cacheControl = 'no-cache' } = file;
  const gzipped = ACCEPTS_GZIP.test(request.get('accept-encoding') ?? '') ? file.gzipped : undefined;
  const tag = file.etag?.slice(1, -1);
  const headers = {
    'Cache-Control': cacheControl,
    ...(tag !== undefined && { ETag: gzipped ? `"${tag}-gzip"` : `"${tag}"` }),
    ...(file.gzipped && { Vary: 'Accept-Encoding' }),
    // A 304 carries it too, since a new version may change the policy of a file that stays the same.
    ...(contentSecurityPolicy !== undefined && { 'Content-Security-Policy': contentSecurityPolicy }),
  };
  // The tag is matched without quotes, because a compressing proxy makes it weak or appends the encoding.
  if (tag !== undefined && request.get('if-none-match')?.includes(tag))
    return new Response(null, { status: 304, headers });
  return new Response(gzipped ? await gzipped() : file.body, {
    headers: {
      ...headers,
      ...(gzipped && { 'Content-Encoding': 'gzip' }),
      'Content-Type': contentType,
      'X-Content-Type-Options': 'nosniff',
    },
  });
}
