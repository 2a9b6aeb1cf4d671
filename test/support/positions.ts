/** The cursors and tags that a client keeps, for tests that replace the store behind them. */
import assert from 'node:assert/strict';

export const put = async (url: string, key: string, headers: Record<string, string> = {}) =>
  fetch(`${url}/v1/kv/${key}`, { method: 'PUT', body: 'v', headers });

/** What a client may have kept of the store behind `url`, which stands at revision 10 or later. */
export async function keepPositions(url: string) {
  for (let i = 0; i < 9; i++) await put(url, `p/${i % 3}`);
  const key = await fetch(`${url}/v1/kv/p/0`);
  const page = await fetch(`${url}/v1/kv?prefix=p/&limit=1`);
  const { nextCursor } = (await page.json()) as { nextCursor: string };
  return {
    cursor: key.headers.get('x-store-cursor') as string,
    epoch: key.headers.get('x-store-epoch') as string,
    keyTag: key.headers.get('etag') as string,
    pageTag: page.headers.get('etag') as string,
    nextCursor,
  };
}

export type Positions = Awaited<ReturnType<typeof keepPositions>>;

/** The first lines of a watch that resumes. */
async function resumed(url: string, cursor: string, count: number): Promise<Record<string, unknown>[]> {
  const headers = { 'last-event-id': cursor };
  const response = await fetch(`${url}/v1/watch?prefix=p/`, { headers, signal: AbortSignal.timeout(5000) });
  const lines: Record<string, unknown>[] = [];
  let text = '';
  const decoder = new TextDecoder();
  for await (const chunk of response.body as ReadableStream<Uint8Array>) {
    text += decoder.decode(chunk, { stream: true });
    const whole = text.split('\n');
    text = whole.pop() as string;
    for (const line of whole) if (line !== '') lines.push(JSON.parse(line));
    if (lines.length >= count) break;
  }
  return lines;
}

export async function assertForeignCursors(url: string, { cursor, nextCursor }: Positions): Promise<void> {
  for (const query of [`prefix=p/&wait=5s&since=${cursor}`, `prefix=p/&limit=1&cursor=${nextCursor}`]) {
    const answer = await fetch(`${url}/v1/kv?${query}`);
    assert.equal(answer.status, 410, query);
    assert.equal(((await answer.json()) as { code: string }).code, 'FOREIGN_EPOCH');
  }
  const [subd, gap, snap] = await resumed(url, cursor, 3);
  assert.deepEqual(
    [subd?.t, gap?.t, gap?.reason, snap?.t, snap?.replace],
    ['subd', 'gap', 'epoch', 'snap', true],
  );
}
