/** A program that follows a configuration takes part in its changes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Prng } from '@muster/base';
import type { ConfigRollout } from '@muster/contract';
import { type Client, type ConnectOptions, connect, type MusterError } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CutProxy } from '../../support/cut-proxy.ts';
import { until } from '../../support/until.ts';
import type { StartCluster, TestCluster } from './cluster.ts';
import { startReader } from './reader-process.ts';

const SCHEMA = z.object({ rate: z.number() });
const URL = 'http://127.0.0.1:1/';

export function configReadersSuite(startCluster: StartCluster): void {
  let cluster: TestCluster;
  let operator: Client;
  const warnings: string[] = [];
  const logger = { info() {}, warn: (text: string) => void warnings.push(text) };

  before(async () => {
    cluster = await startCluster(3);
    operator = connect({ endpoints: cluster.endpoints[0] as string });
  });
  after(async () => {
    await operator?.close();
    await cluster?.close();
  });

  /** A client at another server than the operator's. */
  const open = (options: ConnectOptions = {}) =>
    connect({ endpoints: cluster.endpoints.slice(1), logger, ...options });

  /** Resolves with the rollout, also if it is refused. */
  async function set(
    name: string,
    value: object,
    options: Parameters<typeof configs.set>[2] = { now: true },
  ) {
    const request = configs.set({ name }, { text: JSON.stringify(value) }, { wait: '40s', ...options });
    return send(operator, request).then(
      ({ body }) => body,
      (error: MusterError) =>
        (error.problem as { rollout?: ConfigRollout } | undefined)?.rollout ?? Promise.reject(error),
    );
  }

  const listReaders = async (name: string) => (await send(operator, configs.readers({ name }))).body.readers;

  test('a value of the wrong type is refused, with the instance and the field', async () => {
    await set('typed', { rate: 1 });
    await using muster = open();
    const config = await muster.config('typed', SCHEMA);
    await muster.services.register({ name: 'typed', id: 'later', url: URL, shutdown: false });
    await until(async () => (await listReaders('typed')).map(({ instance }) => instance).join() === 'later');

    const { state, attention } = await set('typed', { rate: 'fast' }, {});
    assert.equal(state, 'refused');
    assert.deepEqual(
      attention.map(({ service, instance, reason }) => [service, instance, reason]),
      [['typed', 'later', 'rate: expected number']],
    );
    assert.deepEqual([config.value, config.version, config.invalid], [{ rate: 1 }, 1, undefined]);
  });

  test("a refusal has the message of the program's own rule", async () => {
    await set('refined', { rate: 1 });
    await using muster = open();
    const rule = { path: ['rate'], error: 'must be even' };
    await muster.config(
      'refined',
      SCHEMA.refine(({ rate }) => rate < 3 || rate % 2 === 0, rule),
    );

    const { attention } = await set('refined', { rate: 7 });
    assert.equal(attention[0]?.reason, 'rate: fails the check "must be even"');
  });

  test('each schema of a program has its say, and a field that all drop is reported', async () => {
    await set('parts', { rate: 1, limits: { newCheckout: true } });
    await using muster = open();
    const limits = z.object({ newCheckout: z.boolean().default(false) });
    await muster.config('parts', z.object({ limits }));
    const slow = await muster.config(
      'parts',
      SCHEMA.refine(async ({ rate }) => rate > 0),
    );

    assert.equal((await set('parts', { rate: -1, limits: {} })).state, 'refused');
    const { state, ignored } = await set('parts', { rate: 2, limits: { newChekout: true } });
    assert.deepEqual([state, ignored, slow.value.rate], ['promoted', ['limits.newChekout'], 2]);
  });

  for (const kind of ['throws', 'rejects']) {
    test(`a listener that ${kind} rolls the trial back, and the program follows on`, async () => {
      await set(kind, { rate: 1 });
      await using muster = open();
      const config = await muster.config(kind, SCHEMA);
      const rates: number[] = [];
      const take = ({ value }: { value: { rate: number } }) => {
        rates.push(value.rate);
        if (value.rate === 666) throw new RangeError(`cannot do ${value.rate}`);
      };
      config.on('change', kind === 'throws' ? take : async (change) => take(change));

      const { state, reason } = await set(kind, { rate: 666 }, {});
      assert.equal(state, 'rolled-back');
      assert.match(reason ?? '', /a change listener threw RangeError/);
      await set(kind, { rate: 2 });
      assert.deepEqual(rates, [666, 1, 2]);
      assert.match(warnings.join(), /threw RangeError\n.*config-readers-suite/);
      assert.doesNotMatch([reason, ...warnings].join(), /cannot do/);
    });
  }

  test('a trial value is used but not cached until it is promoted', async () => {
    await set('tried', { rate: 1 });
    const cacheFile = join(temporaryDirectory('cache'), 'muster.json');
    const readCached = () => new Map(JSON.parse(readFileSync(cacheFile, 'utf8')).views).get('config/tried');
    const tryOut = async (rate: number) => {
      const muster = open({ cacheFile });
      const config = await muster.config('tried', SCHEMA);
      await set('tried', { rate }, { every: '1h', wait: 0 });
      await until(() => config.value.rate === rate);
      return { muster, config };
    };

    await (await tryOut(2)).muster.close();
    assert.partialDeepStrictEqual(readCached(), { text: '{"rate":1}', version: 1 });
    await send(operator, configs.rollback({ name: 'tried' }, { wait: '40s' }));

    const { muster, config } = await tryOut(3);
    config.on('change', () => assert.fail('the promotion is no change'));
    await send(operator, configs.endRollout({ name: 'tried' }, 'promoted'));
    await until(() => assert.partialDeepStrictEqual(readCached(), { text: '{"rate":3}' }));
    await muster.close();
  });

  test('a reconnection brings no value again, and the reader answers as before', async (t) => {
    const large = { rate: 1, filler: 'x'.repeat(200_000) };
    await set('again', large);
    const relay = await CutProxy.start(cluster.endpoints[1] as string, new Prng(1), 1);
    t.after(() => relay.close());
    await using muster = open({ endpoints: relay.url });
    const config = await muster.config('again', SCHEMA);
    let changes = 0;
    config.on('change', () => changes++);

    const received = relay.bytesToClients;
    const reopened = new Promise((resolve) =>
      muster.on('status', ({ state }) => state === 'open' && resolve(state)),
    );
    relay.cutAll();
    await reopened;
    await until(async () => (await listReaders('again')).map(({ state }) => state).join() === 'taken');
    assert.equal(changes, 0);
    assert.ok(relay.bytesToClients - received < 10_000, `${relay.bytesToClients - received} bytes came`);
  });

  test('a program that closes, obeys a signal or exits has left, and holds nothing up', async (t) => {
    await set('leaving', { rate: 1 });
    const muster = open();
    await muster.config('leaving');
    const [signalled, exiting] = await Promise.all(
      [1, 2].map(() => startReader(cluster.endpoints, ['leaving'])),
    );
    t.after(() => Promise.all([signalled, exiting].map((child) => child?.stop('SIGKILL'))));
    assert.equal((await listReaders('leaving')).length, 3);

    await muster.close();
    assert.deepEqual(
      [await signalled?.stop('SIGTERM'), await exiting?.stop('SIGUSR2')],
      ['SIGTERM', 'exit code 0'],
    );
    const { state, readers } = await set('leaving', { rate: 2 });
    assert.deepEqual([state, readers.total, readers.silent], ['promoted', 0, 0]);
  });
}
