/** The callers of `parts.ts`. They end the process if a call fails. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { answerParent } from '../registry/clients.ts';
import { QUIET } from '../registry/fleet-clients.ts';
import { type CallerSettings, measureRate, REPORT_MS, TTL_SECONDS } from './workload.ts';

const STARTING_AT_ONCE = 50;
/** Six pauses just exceed the interval of reports, so each has all five services, and the next begins at once. */
const PAUSE_MS = 0.17 * REPORT_MS;

const { sdk, endpoints, callers, services, registers }: CallerSettings = JSON.parse(
  process.argv[2] as string,
);
const { connect }: typeof import('@muster/sdk') = await import(sdk);

/** Each function calls the next of its client's services. */
const calls: (() => Promise<void>)[] = [];
let phase = { isOver: true };

async function join(i: number): Promise<void> {
  const client = connect({ endpoints, logger: QUIET });
  const instance = { name: `caller-${i % services}`, url: `http://127.0.0.1:${40_000 + i}/` };
  if (registers) await client.services.register({ ...instance, ttl: TTL_SECONDS * 1000, shutdown: false });
  const origins = [0, 1, 2, 3, 4].map((k) => `http://s${(i + k) % services}.muster`);
  let turn = 0;
  const call = async () => {
    const origin = origins[turn++ % origins.length] as string;
    const { statusCode, body } = await client.dispatcher.request({ origin, path: '/', method: 'GET' });
    await body.dump();
    assert.equal(statusCode, 200);
  };
  await Promise.all(origins.map(call));
  calls.push(call);
}

/** The callers begin one after another, so that their reports are spread evenly. */
async function keepCalling(call: () => Promise<void>, i: number): Promise<void> {
  const own = phase;
  for (let dueMs = performance.now() + (REPORT_MS * i) / callers; ; dueMs += PAUSE_MS) {
    await sleep(Math.max(0, dueMs - performance.now()));
    if (own.isOver) return;
    await call();
  }
}

answerParent(async (message) => {
  if (typeof message === 'number') return measureRate(calls[0] as () => Promise<void>, message);
  phase.isOver = true;
  phase = { isOver: false };
  if (message === 'busy') calls.forEach(keepCalling);
  if (message === 'start') {
    let next = 0;
    const joinInTurn = async () => {
      while (next < callers) await join(next++);
    };
    await Promise.all(Array.from({ length: STARTING_AT_ONCE }, joinInTurn));
  }
  return 0;
});
