/** Starts a member with a very large store, and reads all of it while another client writes. */
import { setTimeout as delay } from 'node:timers/promises';
import { request } from 'undici';
import { benchKey, bulkLoad } from './bulk.ts';
import type { Figure, Size } from './scenarios.ts';
import { type Cluster, type Node, post, residentBytes, restartSeconds } from './servers.ts';

const VALUE_BYTES = 100;
const PAUSE_BETWEEN_PUTS_MS = 5;
const PUT_TIMEOUT_MS = 120_000;
/** This prime spreads the puts over the whole store. */
const STRIDE = 7_368_787;
const KEY_FIELD = '"key":"';
const ALL_KEYS = { key: 'AA==', range_end: 'AA==' };

export async function hugeStore(cluster: Cluster, { hugeKeys: keys, pageKeys }: Size): Promise<Figure[]> {
  const node = cluster.nodes[0] as Node;
  const last: { count?: string } = await post(node.url, '/v3/kv/range', { key: benchKey(keys - 1) });
  // A directory that was kept from an earlier run is full already.
  if (last.count === undefined) await bulkLoad(node.url, keys, VALUE_BYTES);
  const start = await restartSeconds(node);
  const paged = await whileWriting(node, keys, () => readPages(node, keys, pageKeys));
  const whole = await whileWriting(node, keys, () => readAtOnce(node, keys));
  return [
    { id: 'huge.start', value: start, note: `${keys} keys` },
    { id: 'huge.paged', value: paged.seconds, note: `pages of ${pageKeys} keys` },
    { id: 'huge.paged.first', value: paged.result },
    { id: 'huge.paged.wait', value: paged.longestMs, note: paged.puts },
    { id: 'huge.paged.memory', value: paged.peak.all / 1e6 },
    { id: 'huge.paged.anonymous', value: paged.peak.anonymous / 1e6 },
    { id: 'huge.whole', value: whole.seconds, note: whole.result },
    { id: 'huge.whole.wait', value: whole.longestMs, note: whole.puts },
    { id: 'huge.whole.anonymous', value: whole.peak.anonymous / 1e6 },
  ];
}

/** Overwrites keys one after the other until `read` ends, and notes the member's memory after each. */
async function whileWriting<T>(node: Node, keys: number, read: () => Promise<T>) {
  const value = Buffer.alloc(VALUE_BYTES, 'w').toString('base64');
  const waits: number[] = [];
  const peak = { all: 0, anonymous: 0 };
  let isReading = true;
  const write = async (): Promise<void> => {
    while (isReading) {
      const key = benchKey((waits.length * STRIDE) % keys);
      const sent = performance.now();
      await post(node.url, '/v3/kv/put', { key, value }, PUT_TIMEOUT_MS);
      waits.push(performance.now() - sent);
      const { all, anonymous } = residentBytes(node.pid);
      peak.all = Math.max(peak.all, all);
      peak.anonymous = Math.max(peak.anonymous, anonymous);
      await delay(PAUSE_BETWEEN_PUTS_MS);
    }
  };
  const start = performance.now();
  const reading = read().finally(() => {
    isReading = false;
  });
  const [result] = await Promise.all([reading, write()]);
  const seconds = (performance.now() - start) / 1000;
  waits.sort((a, b) => a - b);
  const p99 = waits[Math.floor(waits.length * 0.99)] as number;
  const puts = `${waits.length} puts, p99 ${p99.toFixed(0)} ms`;
  return { result, seconds, longestMs: waits.at(-1) as number, puts, peak };
}

/** Reads all keys at the revision of the first page, as Kubernetes does. Returns the seconds of the first page. */
async function readPages(node: Node, keys: number, limit: number): Promise<number> {
  const start = performance.now();
  let firstSeconds: number | undefined;
  let { key } = ALL_KEYS;
  let revision: string | undefined;
  for (let left = keys; left > 0; left -= limit) {
    const { statusCode, body } = await range(node, { ...ALL_KEYS, key, limit, revision });
    // Parsing a whole page would hold up the puts, which are sent from this thread.
    const page = Buffer.from(await body.arrayBuffer()).toString('latin1');
    if (statusCode !== 200) throw new Error(`a page: HTTP ${statusCode}: ${page.slice(0, 200)}`);
    firstSeconds ??= (performance.now() - start) / 1000;
    revision ??= /"revision":"(\d+)"/.exec(page)?.[1];
    const lastKey = benchKey(keys - left + Math.min(left, limit) - 1);
    const isLast = page.startsWith(lastKey, page.lastIndexOf(KEY_FIELD) + KEY_FIELD.length);
    if (!isLast || countAtEnd(page) !== left)
      throw new Error(`expected a page up to ${lastKey} and a count of ${left}, got …${page.slice(-400)}`);
    key = Buffer.concat([Buffer.from(lastKey, 'base64'), Buffer.of(0)]).toString('base64');
  }
  return firstSeconds as number;
}

/** Asks for all keys in one response, which a server may refuse. Returns what happened. */
async function readAtOnce(node: Node, keys: number): Promise<string> {
  const { statusCode, body } = await range(node, ALL_KEYS);
  if (statusCode !== 200)
    return `refused with HTTP ${statusCode}: ${(await body.text()).trim().slice(0, 200)}`;
  let end = '';
  for await (const chunk of body) end = (end + (chunk as Buffer).subarray(-100)).slice(-100);
  if (countAtEnd(end) !== keys) throw new Error(`expected a count of ${keys}, got …${end}`);
  return 'answered';
}

function range({ url }: Node, asked: object) {
  const headers = { 'content-type': 'application/json' };
  return request(`${url}/v3/kv/range`, { method: 'POST', headers, body: JSON.stringify(asked) });
}

function countAtEnd(response: string): number {
  return Number(/"count":"(\d+)"/.exec(response.slice(-100))?.[1]);
}
