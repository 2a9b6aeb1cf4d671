const PROBE_TIMEOUT_MS = 2_000;

/** Whether the URL responds at all. The response itself is opaque, since it may be cross-origin. */
async function answers(url: string): Promise<boolean> {
  try {
    await fetch(`${url}/livez`, { mode: 'no-cors', signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    return true;
  } catch {
    return false;
  }
}

/**
 * Opens the page at another member when its own server is gone. Members accept WebSockets only from pages at an
 * advertised address, so a page that was opened under any other name has to be loaded again.
 */
export async function failOver(server: string, memberUrls: readonly string[]): Promise<void> {
  if (await answers(server)) return;
  const { origin } = new URL(server);
  for (const url of memberUrls) {
    if (new URL(url).origin !== origin && (await answers(url))) return location.assign(`${url}/ui/`);
  }
}
