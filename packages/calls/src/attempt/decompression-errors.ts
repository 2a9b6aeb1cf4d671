/** `fetch` decompresses a body after the dispatcher has passed it on, so only its response shows that it is corrupt. */
import { finished, type Readable } from 'node:stream';

/** The key under which the handler of a `fetch` carries its `Decoding`. */
export const DECODING = Symbol('decoding');

/** Resolves with whether the body was corrupt, once it has been read, cancelled or has failed. */
export type Decoding = () => Promise<boolean>;

export type Decoded = { [DECODING]?: Decoding };

/** `finished` neither locks nor copies the stream, so this adds no work for each chunk. */
export async function isCorrupt(responded: Promise<Response>): Promise<boolean> {
  const body = (await responded.catch(() => undefined))?.body;
  if (!body) return false;
  // `finished` throws if a replaced `fetch` returns another kind of stream.
  const error = await new Promise((resolve) => finished(body as unknown as Readable, resolve)).catch(
    () => {},
  );
  const { code } = Object((error as Error | undefined)?.cause ?? error);
  // These are the codes of zlib, brotli and zstd.
  return /^(Z_|ERR__ERROR_|ZSTD_)/.test(code);
}
