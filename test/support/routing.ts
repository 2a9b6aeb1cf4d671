/** Traffic rules and load for the tests of routing. */
import assert from 'node:assert/strict';
import { type Agent, get, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import type { ObserverList, Rules } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { putRules, send } from '@muster/sdk/admin';
import { IS_STRESS } from './stress.ts';
import { until } from './until.ts';

const CALLERS = 16;

/** A canary's share is measured over this many calls. */
export const SHARE_CALLS: number = IS_STRESS ? 10_000 : 2_000;

/**
 * Fails unless `count` is about 5 % of `SHARE_CALLS`. The bounds are 4.6 standard deviations, which is one point in the
 * stress tier. A caller that draws at random leaves them once in about 200,000 runs.
 */
export function assertFivePercent(count: number, caller: string): void {
  const isWithin = Math.abs(count - 0.05 * SHARE_CALLS) <= Math.sqrt(SHARE_CALLS);
  assert.ok(isWithin, `${caller}: ${count} of ${SHARE_CALLS} calls`);
}

/** Resolves when the callers of a service know all that has been written so far. */
export async function awaitCallers(muster: Client, service: string): Promise<void> {
  const request = { path: `/v1/services/${service}/observers`, query: { wait: '5s' } };
  await until(async () => (await send<ObserverList>(muster, request)).body.allSeen);
}

/** Resolves when the callers have the new routes. */
export async function setRoutes(muster: Client, service: string, routes: Rules['routes']): Promise<void> {
  await send(muster, putRules({ service }, { routes }));
  await awaitCallers(muster, service);
}

/** Makes `total` calls, several at a time, and counts their answers. It rejects if one fails. */
export async function countAnswers(total: number, call: (at: number) => Promise<string>) {
  const counts: Record<string, number> = {};
  let next = 0;
  const work = async () => {
    while (next < total) {
      const answer = await call(next++);
      counts[answer] = (counts[answer] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, work));
  return counts;
}

/** Takes the calls to the versions 1 and 2 through all kinds of rules. None may fail, and each kind must have its effect. */
export async function changeRulesUnderLoad(muster: Client, service: string, call: () => Promise<string>) {
  const stages: [Rules['routes'], string][] = [
    [[{ to: [{ version: '2' }] }], '2'],
    [[], '1,2'],
    [[{ to: [{ version: '1' }, { version: 'absent' }] }], '1'],
    [[{ to: [{ version: 'absent' }] }], '1,2'],
    [[{ to: [{ version: '1', weight: 0 }, {}] }], '2'],
  ];
  let isOver = false;
  const load = Promise.all(
    Array.from({ length: CALLERS }, async () => {
      while (!isOver) await call();
    }),
  );
  const change = async () => {
    for (const [routes, expected] of stages) {
      await setRoutes(muster, service, routes);
      await until(async () => Object.keys(await countAnswers(100, call)).join() === expected);
    }
  };
  await Promise.all([load, change().finally(() => (isOver = true))]);
}

/** Resolves with the body of a successful response from a port of this machine. */
export async function fetchText(agent: Agent, port: number, headers: OutgoingHttpHeaders): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get({ agent, host: '127.0.0.1', port, headers }, resolve).on('error', reject),
  );
  const body = await text(response);
  assert.equal(response.statusCode, 200, body);
  return body;
}
