import { lookup } from 'node:dns/promises';
import { isDeepStrictEqual } from 'node:util';
import { withBrackets } from '@muster/base';

/** Replaces host names with addresses, except for localhost and names that do not resolve. */
export async function resolved(urls: readonly string[]): Promise<string[]> {
  const resolveUrl = async (url: string): Promise<string> => {
    const { hostname, port, protocol } = new URL(url);
    if (hostname === 'localhost' || /^[\d.]+$|^\[/.test(hostname)) return url;
    try {
      const { address } = await lookup(hostname);
      return `${protocol}//${withBrackets(address)}:${port === '' ? '80' : port}`;
    } catch {
      return url;
    }
  };
  return (await Promise.all(urls.map(resolveUrl))).sort();
}

/** Compares two lists of URLs, resolving host names if necessary. */
export async function sameUrls(a: readonly string[], b: readonly string[]): Promise<boolean> {
  if (isDeepStrictEqual([...a].sort(), [...b].sort())) return true;
  const [resolvedA, other] = await Promise.all([resolved(a), resolved(b)]);
  return isDeepStrictEqual(resolvedA, other);
}
