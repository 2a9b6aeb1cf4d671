/**
 * The victim puts one small key every 5 ms until it gets a message, and then posts its `Waits`. It has a thread of its
 * own, so that the neighbour's work in this process does not count as waiting.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Client } from 'undici';

export type Victim = { readonly url: string; readonly token: string | undefined };
export type Waits = { readonly longestMs: number; readonly failed: number };

const PAUSE_MS = 5;
const { url, token } = workerData as Victim;
const client = new Client(url);
const headers = { 'content-type': 'application/json', ...(token && { authorization: token }) };

async function put(): Promise<boolean> {
  try {
    const body = '{"key":"dmljdGlt","value":"eA=="}';
    const response = await client.request({ method: 'POST', path: '/v3/kv/put', headers, body });
    await response.body.dump();
    return response.statusCode === 200;
  } catch {
    return false;
  }
}

let isOver = false;
parentPort?.once('message', () => (isOver = true));
// The first put also connects and loads code.
await put();
parentPort?.postMessage('ready');
const waits = { longestMs: 0, failed: 0 };
while (!isOver) {
  const startMs = performance.now();
  if (!(await put())) waits.failed++;
  waits.longestMs = Math.max(waits.longestMs, performance.now() - startMs);
  await delay(PAUSE_MS);
}
parentPort?.postMessage(waits satisfies Waits);
await client.close();
