/** Rollouts of broken and of good versions. The member, the proxy and the instances run in processes of their own. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, before, describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as grpc from '@grpc/grpc-js';
import type { Rollout, RolloutStart } from '@muster/contract';
import { registerResolver } from '@muster/grpc-resolver';
import { type Client, connect } from '@muster/sdk';
import { getRollout, send, startRollout } from '@muster/sdk/admin';
import { Child } from '../../../support/child.ts';
import { awaitOutput, register } from '../../../support/musterd-proxy.ts';
import { awaitCallers, countAnswers, setRoutes } from '../../../support/routing.ts';
import { sampleCases } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';
import { setUpStage } from '../../../system/proxy/stage.ts';
import type { Behaviour } from './instances.child.ts';

const WAYS = [
  { protocol: 'http', through: 'proxy' },
  { protocol: 'grpc', through: 'SDK' },
  { protocol: 'grpc', through: 'proxy' },
  { protocol: 'http', through: 'SDK' },
] as const;
type Way = (typeof WAYS)[number];
const CLOSED_PORT = 1;
const WARMUP_SECONDS = 8;

const stage = setUpStage();
/** The clients of the calling services, by name. Each name is also the scheme of that client's resolver. */
const callers = new Map<string, Client>();
let [instancesUrl, services] = ['', 0];

/** Returns a function that calls a method, and resolves with the version that has answered. */
function openClient(t: TestContext, { protocol, through }: Way, service: string, caller: string) {
  const [host, { port }] = [`${service}.muster`, stage.proxy];
  if (protocol === 'http')
    return async (path: string, timeoutMs: number) => {
      const signal = AbortSignal.timeout(timeoutMs);
      if (through === 'SDK')
        return (await (callers.get(caller) as Client).fetch(`http://${host}${path}`, { signal })).text();
      const request = get({ host: '127.0.0.1', port, path, headers: { host }, signal }).on('error', () => {});
      return text((await once(request, 'response'))[0]);
    };
  const client = new grpc.Client(
    through === 'SDK' ? `${caller}:///${service}` : `127.0.0.1:${port}`,
    grpc.credentials.createInsecure(),
    { 'grpc.enable_http_proxy': 0, 'grpc.default_authority': host },
  );
  t.after(() => client.close());
  return (path: string, timeoutMs: number) =>
    new Promise<string>((resolve, reject) => {
      const options = { deadline: Date.now() + timeoutMs };
      client.makeUnaryRequest(
        path,
        (order) => Buffer.from(order),
        String,
        '7',
        options,
        (error, version) => (error ? reject(error) : resolve(version as string)),
      );
    });
}

function createService(t: TestContext, way: Way) {
  const [service, { protocol }] = [`shop-${++services}`, way];
  return {
    ...way,
    service,
    async deploy(behaviour: Omit<Behaviour, 'protocol'>, fields = {}) {
      const body = JSON.stringify({ protocol, ...behaviour });
      const url = `${protocol}://127.0.0.1:${await (await fetch(instancesUrl, { method: 'POST', body })).text()}`;
      const { version } = behaviour;
      const registration = await stage.muster.services.register({
        name: service,
        version,
        url,
        ttl: '10m',
        shutdown: false,
        ...fields,
      });
      t.after(() => registration.close());
    },
    /** Starts a rollout of version 2. */
    async start(start: Partial<RolloutStart> = {}) {
      await send(
        stage.muster,
        startRollout({ service }, { version: '2', steps: [50], every: '2s', ...start }),
      );
      await awaitCallers(stage.muster, service);
    },
    /** Keeps calling until the test ends. Only `checkout` uses the proxy, so that the callers remain distinct. */
    async keepCalling(path: string, { caller = 'checkout', workers = 3, timeoutMs = 60_000 } = {}) {
      const call = openClient(t, caller === 'checkout' ? way : { protocol, through: 'SDK' }, service, caller);
      await call(path, 60_000);
      const work = async () => {
        while (!t.signal.aborted) await Promise.allSettled([call(path, timeoutMs), sleep(50)]);
      };
      for (let i = 0; i < workers; i++) void work();
      return () => call(path, timeoutMs);
    },
    /** Waits until the rollout has ended, or is running for the expected reason. */
    async expect(state: Rollout['state'], reason: RegExp) {
      const rollout = await until(async () => {
        await sleep(300);
        const { body } = await send(stage.muster, getRollout({ service }));
        assert.ok(body.state !== 'running' || (state === 'running' && reason.test(body.reason)), body.reason);
        return body;
      });
      t.diagnostic(rollout.reason);
      assert.equal(rollout.state, state, rollout.reason);
      assert.match(rollout.reason, reason);
      return rollout;
    },
  };
}

const CASES: Record<string, (shop: ReturnType<typeof createService>) => Promise<void>> = {
  async 'hangs is rolled back, and its timeouts are errors'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    await keepCalling('/Shop/pay', { workers: 6, timeoutMs: 1500 });
    await start();
    await deploy({ version: '2', defect: 'hangs' });
    const { canary } = await expect('rolled-back', /Shop\/pay .* got (timeout|DEADLINE_EXCEEDED)/);
    assert.equal(canary?.errors, canary?.calls);
  },
  async 'has dropped a method is rolled back'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    for (const path of ['/Shop/find', '/Shop/pay']) await keepCalling(path, { workers: 1 });
    await start();
    await deploy({ version: '2', defect: 'is missing' });
    await expect('rolled-back', /Shop\/pay .* got (404|UNIMPLEMENTED)/);
  },
  async 'fails for one of three callers is rolled back'({ through, deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    for (const caller of ['frontend', 'search']) await keepCalling('/Shop/find', { caller });
    await keepCalling('/Shop/pay', { workers: 1 });
    await start();
    await deploy({ version: '2', defect: 'fails' });
    const caller = through === 'SDK' ? 'checkout' : 'program';
    await expect('rolled-back', new RegExp(`Shop/pay from ${caller} .*got (500|INTERNAL)`));
  },
  async 'never opens its port is rolled back at the deadline'({
    protocol,
    deploy,
    keepCalling,
    start,
    expect,
  }) {
    await deploy({ version: '1' });
    await keepCalling('/Shop/pay', { workers: 1 });
    const url = `${protocol}://127.0.0.1:${CLOSED_PORT}`;
    await deploy({ version: '2' }, { url, status: 'starting' });
    await start({ deadline: '1s' });
    await expect('rolled-back', /^the deadline of 1 s has passed, and no instance of 2 is serving/);
    await deploy({ version: '2' }, { url, id: 'claims-to-be-up' });
    await start({ deadline: '3s' });
    await expect('rolled-back', /^the deadline of 3 s has passed|got refused/);
  },
  async 'is slow during its warm-up is promoted'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    await keepCalling('/Shop/pay', { workers: 5 });
    await start();
    await deploy({ version: '2', slowForMs: WARMUP_SECONDS * 1000 }, { warmup: `${WARMUP_SECONDS}s` });
    await expect('promoted', /^2 is no worse/);
  },
  async 'stays slow after its warm-up is rolled back'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    await keepCalling('/Shop/pay', { workers: 5 });
    await start();
    await deploy({ version: '2', slowForMs: 600_000 }, { warmup: '3s' });
    await expect('rolled-back', /^2 is slower: .*Shop\/pay/);
  },
  async 'is one of five equal instances waits for more at 50 %'({ deploy, keepCalling, start, expect }) {
    for (let i = 0; i < 4; i++) await deploy({ version: '1', queues: true });
    await keepCalling('/Shop/pay', { workers: 8 });
    await start();
    await deploy({ version: '2', queues: true });
    await expect('running', /^waiting, because 2 needs 4 instances for 50 % of the calls, and has 1/);
    await Promise.all([1, 2, 3].map(() => deploy({ version: '2', queues: true })));
    await expect('promoted', /^2 is no worse/);
  },
  async 'was rolled back gets no calls by a route without a version'({
    service,
    deploy,
    keepCalling,
    start,
    expect,
  }) {
    await setRoutes(stage.muster, service, [{ pathPrefix: '/Shop/find', to: [{ zone: 'a' }] }]);
    await deploy({ version: '1' }, { zone: 'a' });
    await keepCalling('/Shop/pay');
    await start();
    await deploy({ version: '2', defect: 'fails' }, { zone: 'a' });
    await expect('rolled-back', /^2 fails more often/);
    // No caller has ejected this instance.
    await deploy({ version: '2' }, { zone: 'a' });
    await awaitCallers(stage.muster, service);
    assert.deepEqual(await countAnswers(60, await keepCalling('/Shop/find', { workers: 0 })), { 1: 60 });
  },
  async 'hangs for callers without a timeout is rolled back'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    await keepCalling('/Shop/find', { workers: 1 });
    const pay = await keepCalling('/Shop/pay', { workers: 0 });
    await start();
    await deploy({ version: '2', defect: 'hangs' });
    const timer = setInterval(() => pay().catch(() => {}), 100);
    await expect('rolled-back', /Shop\/pay .* got pending/).finally(() => clearInterval(timer));
  },
  async 'hangs after its first message is rolled back'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1' });
    await keepCalling('/Shop/pay', { workers: 6, timeoutMs: 1500 });
    await start({ every: '10s' });
    await deploy({ version: '2', defect: 'hangs after its first message' });
    await expect('rolled-back', /Shop\/pay .* got (timeout|DEADLINE_EXCEEDED)/);
  },
  async 'is slow after its headers is rolled back'({ deploy, keepCalling, start, expect }) {
    await deploy({ version: '1', beginsEarly: true });
    await keepCalling('/Shop/pay', { workers: 5 });
    await start();
    await deploy({ version: '2', beginsEarly: true, slowForMs: 600_000 });
    await expect('rolled-back', /^2 is slower: .*Shop\/pay/);
  },
};

describe('rollouts', () => {
  const instances = new Child(process.execPath, [`${import.meta.dirname}/instances.child.ts`]);
  before(async () => {
    instancesUrl = `http://127.0.0.1:${(await awaitOutput(instances, /listening at (\d+)\./))[1]}`;
    for (const name of ['frontend', 'search', 'checkout']) {
      const muster = connect({ endpoints: stage.endpoint });
      callers.set(name, muster);
      await register(muster, name, `http://127.0.0.1:${CLOSED_PORT}`);
      registerResolver(muster, { scheme: name });
    }
  });
  after(() => Promise.all([instances.stop('SIGKILL'), ...callers.values().map((muster) => muster.close())]));

  // Each round has all cases, and all rounds together have each case in each way.
  for (const round of sampleCases([...WAYS.keys()]))
    describe(`round ${round + 1}`, { concurrency: true }, () => {
      for (const [at, [what, run]] of Object.entries(CASES).entries()) {
        const way = WAYS[(at + round) % WAYS.length] as Way;
        test(`a version that ${what} (${way.protocol}, ${way.through})`, (t) => run(createService(t, way)));
      }
    });
});
