import assert from 'node:assert/strict';

/**
 * Opens an endless response, such as a watch, and reads it until `init.signal` aborts or the server ends it. Node's
 * `fetch` cancels a body that nobody reads at whatever moment its response is garbage collected.
 */
export async function keepOpen(url: string, init: RequestInit & { signal: AbortSignal }): Promise<void> {
  const { status, body } = await fetch(url, init);
  assert.equal(status, 200, url);
  body?.pipeTo(new WritableStream()).catch(() => {});
}
