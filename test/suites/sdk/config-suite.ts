/** Live configuration, checked by the schemas that people use. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  type Client,
  type ConfigChange,
  connect,
  type InvalidConfig,
  jsonCodec,
  type LiveConfig,
  type MusterError,
} from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { until } from '../../support/until.ts';
import type { StartCluster, TestCluster } from './cluster.ts';

const changed = <T>(config: LiveConfig<T>) =>
  new Promise<ConfigChange<T>>((resolve) => config.on('change', resolve));
const refused = (config: LiveConfig<unknown>) =>
  new Promise<InvalidConfig>((resolve) => config.on('invalid', resolve));

type Limits = { limits: { rate: number } };
const SCHEMAS: Readonly<Record<string, StandardSchemaV1<unknown, Limits>>> = {
  zod: z.object({ limits: z.object({ rate: z.number() }) }),
  valibot: v.object({ limits: v.object({ rate: v.number() }) }),
  arktype: type({ limits: { rate: 'number' } }),
};

export function configSuite(startCluster: StartCluster): void {
  let cluster: TestCluster;
  let muster: Client;
  const warnings: string[] = [];

  before(async () => {
    cluster = await startCluster(1);
    const logger = { info() {}, warn: (text: string) => void warnings.push(text) };
    muster = connect({ endpoints: cluster.endpoints, logger });
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });

  /** Publishes a value, whatever its readers say. */
  const write = (name: string, text: string) =>
    send(muster, configs.set({ name }, { text }, { now: true, force: true, wait: 'offer' }));

  const set = (name: string, text: string, ns?: string, lane?: string) =>
    send(muster, configs.set({ name, ns, lane }, { text }, { now: true, wait: '30s' }));

  for (const [library, schema] of Object.entries(SCHEMAS)) {
    test(`follows what ${library} lets through, and says what it does not`, async () => {
      await write(library, '{ "limits": { "rate": 10 } }');
      const config = await muster.config(library, schema);
      const rate: number = config.value.limits.rate;
      assert.equal(rate, 10);

      const bad = refused(config);
      await write(library, '{ "limits": { "rate": "fast" } }');
      const { message, revision } = await bad;
      assert.match(message, /^limits\.rate: .*number/);
      assert.equal(config.value.limits.rate, 10);
      assert.deepEqual(config.invalid, { message, revision });
      const warning = warnings.at(-1) ?? '';
      assert.ok(warning.includes(`config/${library}`) && warning.includes(message), warning);

      const good = changed(config);
      await write(library, '{ "limits": { "rate": 20 } }');
      const { value, before } = await good;
      assert.deepEqual([value.limits.rate, before.limits.rate, config.value], [20, 10, value]);
      assert.equal(config.invalid, undefined);
      await config.close();
    });
  }

  test('no part of a program can change it for the others', async () => {
    await write('shared', '{ "hosts": [{ "name": "a" }] }');
    const schema = z.object({ hosts: z.array(z.object({ name: z.string() })) });
    await using config = await muster.config('shared', schema);
    const { hosts } = config.value;
    assert.throws(() => hosts.push({ name: 'b' }), TypeError);
    assert.throws(() => Object.assign(hosts[0] ?? {}, { name: 'b' }), TypeError);
    assert.deepEqual(config.value, { hosts: [{ name: 'a' }] });
  });

  test('takes no default for a name that is only a plain key, and says how to publish it', async () => {
    const schema = z.object({ db: z.string() }).default({ db: 'default' });
    for (const text of ['{"db":"production"}', '{"db":"production",}']) {
      await muster.kv.put('config/unpublished', text);
      await assert.rejects(muster.config('unpublished', schema), {
        code: 'INVALID_CONFIG',
        message: /plain key.*musterd ctl config set unpublished/,
      });
    }
  });

  test('a plain watch of its prefix warns of a value that is not JSON, and delivers the next', async () => {
    await muster.kv.put('config/plain/a', '{');
    const seen: unknown[] = [];
    for await (const change of muster.watch('config/plain/', { codec: jsonCodec() })) {
      seen.push(change.type === 'put' ? change.entry.value : change.type);
      if (change.type === 'synced') await muster.kv.put('config/plain/a', '2');
      if (change.type === 'put') break;
    }
    assert.deepEqual(seen, ['invalid', 'synced', 2]);
    assert.match(warnings.at(-1) ?? '', /config\/plain\/a is not JSON/);
  });

  test('keeps the last value through a deletion', async () => {
    await write('kept', '7');
    const config = await muster.config('kept', z.number());
    const gone = refused(config);
    await send(muster, configs.delete({ name: 'kept' }, { now: true, force: true, wait: 'offer' }));
    assert.match((await gone).message, /expected number/);
    assert.equal(config.value, 7);
  });

  test('has what the schema gives where nothing is written', async () => {
    const config = await muster.config('absent', z.object({ rate: z.number() }).default({ rate: 5 }));
    assert.equal(config.value.rate, 5);
    const first = changed(config);
    await write('absent', '{ "rate": 6 }');
    assert.equal((await first).value.rate, 6);
  });

  test('begins with the newest version that fits, where what is written does not', async () => {
    for (const text of ['9', '10', '"wrong"', '"worse"']) await set('former', text);
    const config = await muster.config('former', z.number());
    assert.deepEqual([config.value, config.version], [10, 2]);
    assert.match(config.invalid?.message ?? '', /expected number/);
    await set('former', '11');
    assert.deepEqual([config.value, config.version, config.invalid], [11, 5, undefined]);
  });

  test('rejects where nothing fits, and says what to write', async () => {
    await assert.rejects(muster.config('none', z.number()), {
      code: 'INVALID_CONFIG',
      message:
        /^config\/none does not exist \(.*expected number.*\); write .*: npx --no-install musterd ctl config set none '\{…\}'$/,
    });
    await write('wrong', '{}');
    await assert.rejects(muster.config('wrong', z.number()), /config\/wrong does not match its schema/);
    await write('wrong-db', '{}');
    await using prod = connect({ endpoints: cluster.endpoints, namespace: 'prod' });
    const needsSize = z.object({ size: z.number() });
    await assert.rejects(
      prod.config(['wrong', 'wrong-db'], needsSize),
      /patch wrong FIELD=VALUE --namespace prod$/,
    );
    await assert.rejects(prod.config(['none', 'wrong-db'], needsSize), /set none '\{…\}' --namespace prod$/);
    for (const name of ['', 'a@1', '/a', [], ['a', 'b c']]) {
      await assert.rejects(muster.config(name, z.number()), /expected a name such as orders/);
    }
    await assert.rejects(muster.config('none', {} as never), /expected a schema of zod/);
  });

  test('merges names and layers, and tells their versions', async () => {
    await set('base', '{ "a": 1, "b": { "c": 1, "d": 1 } }');
    await set('base', '{ "b": { "c": 2 } }', 'prod');
    await set('shop,eu', '{ "a": 3 }');
    await using prod = connect({ endpoints: cluster.endpoints, namespace: 'prod' });
    const config = await prod.config(['base', 'shop,eu']);
    assert.deepEqual(config.value, { a: 3, b: { c: 2, d: 1 } });
    const layers = () => config.layers.map(({ name, ns, version }) => `${name}@${ns} ${version}`);
    assert.deepEqual(layers(), ['base@default 1', 'base@prod 1', 'shop,eu@default 1']);

    // The reader's value stays the same, because the later name covers the field.
    config.on('change', () => assert.fail('nothing has changed'));
    const { value } = config;
    await assert.rejects(set('base', '{ "a": 9, "b": { "c": 1, "d": 1 } }'), {
      code: 'CONFIG_UNCONFIRMED',
      message: /shop,eu in namespace default overrides a$/,
    });
    await until(() => layers()[0] === 'base@default 2');
    assert.equal(config.value, value);
    assert.equal((await muster.config('nowhere')).value, undefined);
  });

  test('one client follows 300 tenants', async () => {
    const names = Array.from({ length: 300 }, (_, i) => `tenants/${i}`);
    const files = names.map((name, i) => ({ name, format: 'json', text: `{ "seats": ${i} }` }) as const);
    await send(muster, configs.apply({ files }, { wait: '30s' }));
    await using client = connect({ endpoints: cluster.endpoints });
    const schema = z.object({ seats: z.number() });
    const tenants = await Promise.all(names.map((name) => client.config(name, schema)));
    assert.deepEqual(
      tenants.map(({ value }) => value.seats),
      [...names.keys()],
    );

    await set('tenants/299', '{ "seats": 0 }');
    assert.equal(tenants[299]?.value.seats, 0);
  });

  test('no log, error or answer quotes a value', async () => {
    const { parse } = JSON;
    const quoting: Readonly<Record<string, StandardSchemaV1>> = {
      valibot: v.object({ password: v.number() }),
      arktype: type({ password: 'number' }),
      union: type({ password: 'number' }).or({ user: 'string', password: 'boolean' }),
      custom: z.object({
        password: z.unknown().refine((it) => it === 1, { error: ({ input }) => `bad ${input}` }),
      }),
      partly: z.object({
        password: z.unknown().refine((it) => it === 1, {
          error: ({ input }) => `bad ${String(input).slice(0, 5).toUpperCase()}`,
        }),
      }),
      narrow: type({
        password: type('unknown').narrow((it, context) => it === 1 || context.mustBe(`not ${it}`)),
      }),
      morph: type({
        password: type('unknown').pipe((it, context) => (it === 1 ? it : context.error(`not ${it}`))),
      }),
      raw: v.object({
        password: v.pipe(
          v.unknown(),
          v.rawCheck(({ dataset, addIssue }) => {
            if (dataset.value !== 1) addIssue({ expected: `not ${dataset.value}` });
          }),
        ),
      }),
      throwing: z.object({ password: z.unknown().transform((it) => parse(String(it))) }),
    };
    const said: unknown[] = [];
    for (const [library, schema] of Object.entries(quoting)) {
      const name = `quoting/${library}`;
      await set(name, '{ "password": 1 }');
      await using config = await muster.config(name, schema);
      await assert.rejects(set(name, '{ "password": "hunter2" }'), (error: MusterError) => {
        said.push(error.message);
        return error.code === 'CONFIG_REFUSED';
      });
      await write(name, '{ "password": hunter2 }').then(assert.ifError, (error) => said.push(error.message));
      const bad = refused(config);
      await write(name, '{ "password": "hunter2" }');
      said.push(await bad);
      await write(`${name}-new`, '{ "password": "hunter2" }');
      await muster.config(`${name}-new`, schema).then(assert.ifError, (error) => said.push(error.stack));
    }
    assert.equal(said.length, 36);
    assert.doesNotMatch(JSON.stringify([said, warnings]), /hunte/i);
  });

  test('warns of a number that JavaScript rounds, which the admin calls keep', async () => {
    const text = '{"id":12345678901234567891}';
    await set('long', text);
    await using config = await muster.config('long', z.object({ id: z.number() }));
    assert.equal(config.value.id, Number('12345678901234567891'));
    assert.match(warnings.at(-1) ?? '', /config\/long has a number that JavaScript rounds/);
    assert.equal((await send(muster, configs.get({ name: 'long' }))).body, text);
  });

  test('refuses a change with a new number that it would round, and takes it if it is forced', async () => {
    const text = '{"shops":[{"id":12345678901234567891}]}';
    await set('offered', '{"shops":[]}');
    await using config = await muster.config(
      'offered',
      z.object({ shops: z.array(z.object({ id: z.number() })) }),
    );
    await assert.rejects(set('offered', text), (error: MusterError) => {
      const said = JSON.stringify([error.message, error.problem]);
      assert.match(said, /shops\[0\]\.id: JavaScript would round this number, so write it as a string/);
      assert.doesNotMatch(error.message, /123456789/);
      return error.code === 'CONFIG_REFUSED';
    });
    assert.equal(config.version, 1);

    await send(muster, configs.set({ name: 'offered' }, { text }, { force: true, now: true, wait: '30s' }));
    assert.equal(config.value.shops[0]?.id, Number('12345678901234567891'));
    assert.match(warnings.at(-1) ?? '', /config\/offered has a number that JavaScript rounds/);

    await set('offered', '{"shops":[{"id":1},{"id":12345678901234567891}],"dropped":98765432109876543211}');
    assert.equal(config.value.shops.length, 2);
  });

  test('follows on after the registry was away', async () => {
    await write('away', '1');
    const config = await muster.config('away', z.number());
    const [member] = cluster.members;
    await member?.stop('SIGKILL');
    assert.equal(config.value, 1);
    await member?.start();
    const next = changed(config);
    await write('away', '2');
    assert.equal((await next).value, 2);
  });
}
