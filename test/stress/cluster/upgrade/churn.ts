/** Registers, overrides and deregisters instances at every member all the time, so that lease transactions are under way whenever a member is replaced. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { InstanceList } from '@muster/contract';
import { type Faults, note } from '../../../support/journal.ts';

const PAUSE_MS = 20;
const TIMEOUT_MS = 30_000;
/** One instance in this many stays registered. */
const KEPT_EVERY = 20;
const REGISTRATION = { url: 'http://10.0.0.1', ttl: '2h' };

/** Resolves with the status, or with `undefined` if the member is away or cannot tell the outcome. */
async function send(method: string, url: string, body?: object): Promise<number | undefined> {
  const content = body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  try {
    const response = await fetch(url, { method, ...content, signal: AbortSignal.timeout(TIMEOUT_MS) });
    await response.arrayBuffer();
    return response.status < 500 ? response.status : undefined;
  } catch {
    return undefined;
  }
}

/** Takes an instance through its life, or a part of it. Resolves with false if a member did not answer. */
async function live(url: string, isKept: boolean): Promise<boolean> {
  const steps = [
    { method: 'PUT', body: REGISTRATION, expected: 201 },
    isKept ? { method: 'PATCH', body: { weight: 2 }, expected: 200 } : { method: 'DELETE', expected: 204 },
  ];
  for (const { method, body, expected } of steps) {
    const status = await send(method, url, body);
    if (status === undefined) return false;
    assert.equal(status, expected, `${method} ${url}`);
  }
  return true;
}

/** Starts the load. The result ends it, and checks at each member that all acknowledged lease transactions have taken effect. */
export function startChurn(memberUrls: readonly string[], faults: Faults, signal: AbortSignal) {
  /** The weight of each instance whose last lease transaction was acknowledged, or `undefined` if that has removed it. */
  const weights = new Map<string, number | undefined>();
  let isOver = false;
  const loops = memberUrls.map(async (server, member) => {
    for (let count = 0; !isOver && !signal.aborted; count++) {
      const id = `m${member + 1}-${count}`;
      const isKept = count % KEPT_EVERY === 0;
      await faults.attempt('acts', async () => {
        if (await live(`${server}/v1/services/churn/instances/${id}`, isKept))
          weights.set(id, isKept ? 2 : undefined);
      });
      await sleep(PAUSE_MS);
    }
  });

  return async (): Promise<void> => {
    isOver = true;
    await Promise.all(loops);
    note(`${weights.size} instances came and went`);
    assert.notEqual(weights.size, 0);
    for (const server of memberUrls) {
      const response = await fetch(`${server}/v1/services/churn/instances`, {
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      const { instances } = (await response.json()) as InstanceList;
      const listed = new Map(instances.map(({ id, weight }) => [id, weight]));
      const lost = [...weights].filter(([id, weight]) => listed.get(id) !== weight);
      if (lost.length > 0) faults.add('acts', `these are lost at ${server}: ${lost.map(([id]) => id)}`);
    }
  };
}
