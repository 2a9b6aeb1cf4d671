/** What every client of xDS must do with traffic rules. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { ObserverList, RouteRule } from '@muster/contract';
import { assertFivePercent, SHARE_CALLS } from '../../support/routing.ts';
import { until } from '../../support/until.ts';
import type { Instance, World } from './world.ts';

/** Each method makes some calls, and resolves with the id of each instance, or with `!` and the failure. */
type RoutedCaller = {
  readonly name: string;
  call(count: number): Promise<string[]>;
  /** These calls have the header `x-beta: 1`. */
  callBeta(count: number): Promise<string[]>;
};

type Version = 'one' | 'nine';

const SAMPLE_CALLS = 10;

const toBeta = (version: string): RouteRule => ({ headers: { 'x-beta': '1' }, to: [{ version }] });
const toCanary = (version: string, weight: number): RouteRule => ({
  to: [{ weight: 100 - weight }, { version, weight }],
});

/** Adds one instance of the version `one` and nine of `nine`. Their ids begin with the version. */
export async function addVersions(world: World): Promise<Instance[]> {
  const added: Instance[] = [];
  for (const id of ['one', ...Array.from({ length: 9 }, (_, i) => `nine${i}`)])
    added.push(await world.add(id, { version: id.replace(/\d/, ''), ttl: '10m' }));
  return added;
}

export async function followRules(
  t: TestContext,
  world: World,
  [one]: readonly Instance[],
  callers: readonly RoutedCaller[],
): Promise<void> {
  const url = `${world.member.clientUrl}/v1/services/orders`;
  const putRules = async (...routes: RouteRule[]) => {
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(`${url}/rules`, {
      method: 'PUT',
      headers,
      body: JSON.stringify({ routes }),
    });
    assert.ok(response.ok, await response.text());
    await until(
      async () => ((await (await fetch(`${url}/observers?wait=10s`)).json()) as ObserverList).allSeen,
    );
  };
  // A client acknowledges a moment before it applies, and may still be connecting then.
  const untilOnly = (method: 'call' | 'callBeta', version: Version) =>
    Promise.all(
      callers.map((caller) =>
        until(async () => (await check(caller, method, SAMPLE_CALLS)).every((id) => id.startsWith(version))),
      ),
    );
  const failures: string[] = [];
  const check = async (caller: RoutedCaller, method: 'call' | 'callBeta', count: number) => {
    const answers = await caller[method](count);
    failures.push(...answers.filter((id) => id.startsWith('!')).map((text) => `${caller.name}: ${text}`));
    return answers;
  };

  for (const version of ['one', 'nine'] as const) {
    // In the second round, the measured calls of gRPC take a route that names no version.
    const older = version === 'nine' ? [{ pathPrefix: '/shop.', to: [{}] }] : [];
    await putRules(toBeta(version), ...older, toCanary(version, 5));
    await untilOnly('callBeta', version);
    const measure = async (caller: RoutedCaller) => {
      const count = (await check(caller, 'call', SHARE_CALLS)).filter((id) => id.startsWith(version)).length;
      t.diagnostic(`${caller.name} sent ${count} of ${SHARE_CALLS} calls to the version ${version}`);
      assertFivePercent(count, caller.name);
    };
    await Promise.all(callers.map(measure));
  }

  let isCalling = true;
  const load = callers.flatMap((caller) =>
    (['call', 'callBeta'] as const).map(async (method) => {
      while (isCalling) await check(caller, method, SAMPLE_CALLS);
    }),
  );
  try {
    const byPath = { pathPrefix: '/shop.', to: [{ version: 'one' }] };
    // A client that fails calls while it adds a cluster does so only now and then.
    for (let round = 0; round < 5; round++) {
      await putRules();
      await putRules({ ...byPath, pathPrefix: '/shop.Orders/Who'.slice(0, 2 + round) }, toBeta('nine'));
    }
    await putRules(toBeta('absent'), toCanary('absent', 50));
    await putRules(byPath, toBeta('nine'), toCanary('nine', 25));
    await putRules(toBeta('nine'), byPath, toCanary('nine', 0));
    await Promise.all([untilOnly('callBeta', 'nine'), untilOnly('call', 'one')]);
    await putRules({ ...toBeta(''), to: [{}] }, toCanary('nine', 0));
    await untilOnly('callBeta', 'one');
    await putRules(toCanary('one', 0));
    await Promise.all([untilOnly('callBeta', 'nine'), untilOnly('call', 'nine')]);
    await putRules(toBeta('one'), toCanary('one', 100));
    await Promise.all([untilOnly('callBeta', 'one'), untilOnly('call', 'one')]);
    const report = await one?.registration.drain({ waitForObservers: true, timeout: '10m' });
    assert.equal(report?.allSeen, true);
    await Promise.all([untilOnly('callBeta', 'nine'), untilOnly('call', 'nine')]);
  } finally {
    isCalling = false;
    await Promise.all(load);
  }
  assert.deepEqual(failures, []);
}
