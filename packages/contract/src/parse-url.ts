/**
 * Returns `undefined` if the text is no URL. It relies on the constructor alone: the platform's separate check does not
 * agree with it in every version of Node, and the early releases of Node 20 lack `URL.parse`.
 */
export function parseUrl(text: string): URL | undefined {
  try {
    return new URL(text);
  } catch {
    return undefined;
  }
}
