/** Recognizes pages and their assets, and keeps the page of one version out of caches. */
import type { RequestHead } from '@muster/services';
import { appendHeader, type HandlerHeaders, readHeader, rewriteHeader } from '../transport/headers.ts';

const ASSET = /\.(?:m?js|css|wasm|woff2?|[ot]tf|svg|png|jpe?g|gif|webp|avif|ico)$/;
/** The hashes of Vite have eight characters, and may look like a word. */
const SHORT_HASH = /[-.][\w-]{8}\.\w+$/;
/** CDNs and nginx prefer these headers to `Cache-Control`. The values forbid them to store a response. */
const NOT_STORED = {
  'cdn-cache-control': 'no-store',
  'surrogate-control': 'no-store',
  'x-accel-expires': '0',
};

export const isHtml = (headers: HandlerHeaders): boolean =>
  /^(?:text\/html|application\/xhtml)/i.test(readHeader(headers, 'content-type') ?? '');

/** Whether a request asks for a script, style, font or image with a hash in its path. Such a file is the same in each version that has it. */
export function isFingerprinted({ method, path: target }: RequestHead): boolean {
  const [path = ''] = String(target).split('?', 1);
  if (method !== 'GET' || !ASSET.test(path)) return false;

  const isHash = (word: string) => word.length >= 8 && /[\dA-Z]/.test(word);
  return SHORT_HASH.test(path) || path.split(/[/.]/).some(isHash);
}

/** Whether an instance lacks the asset. The server of a single-page application answers each unknown path with its page. */
export const isAssetMissing = (status: number, headers: HandlerHeaders): boolean =>
  status === 404 || (status === 200 && isHtml(headers));

/** Adds a cookie to a page's headers in place. No shared cache may then store the page, and the browser must ask before it shows it again. */
export function setPrivateCookie(headers: HandlerHeaders, cookie: string): void {
  appendHeader(headers, 'set-cookie', cookie);

  if (readHeader(headers, 'cache-control') === undefined) appendHeader(headers, 'cache-control', '');
  rewriteHeader(headers, 'cache-control', (value) => {
    const kept = value.match(/no-store|no-transform/gi) ?? [];
    return ['private', 'no-cache', ...kept].join(', ');
  });
  for (const [name, value] of Object.entries(NOT_STORED)) rewriteHeader(headers, name, () => value);
}
