/** `musterctl config`, and what others write past it, beside a program that follows the same configuration. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { z } from 'zod';
import { type Servers, startServers } from '../interop/servers.ts';
import { MUSTERCTL } from '../support/programs.ts';

describe('musterctl config', () => {
  let servers: Servers;
  before(async () => {
    servers = await startServers('muster');
  });
  after(() => servers?.stop());

  /** Standard output, or the code and what was said on standard error. */
  const ctl = (args: readonly string[], input = '') =>
    new Promise<string>((resolve) => {
      const line = [`--endpoints=${servers.addresses[0]}`, ...args];
      const child = execFile(
        MUSTERCTL,
        line,
        { timeout: 30_000, killSignal: 'SIGKILL', maxBuffer: 16_000_000 },
        (error, out, err) => resolve(error ? `${error.code}: ${err}` : out),
      );
      child.stdin?.on('error', () => {}).end(input);
    });
  const config = (...args: string[]) => ctl(['config', ...args]);
  const curl = async (body: string) => {
    const answer = await fetch(`${servers.endpoints[0]}/v1/kv/config/orders`, { method: 'PUT', body });
    assert.ok(answer.ok);
  };

  test('sets, shows, compares and takes back, with who and why', async () => {
    assert.equal(
      await config('set', 'orders', '{"limits":{"rate":10},"on":true}', '--by=ann'),
      'orders is at version 1\n',
    );
    const muster = connect({ endpoints: servers.endpoints });
    const schema = z.object({ limits: z.object({ rate: z.number() }) });
    const followed = await muster.config('orders', schema);
    const seen: number[] = [];
    followed.on('change', ({ value }) => seen.push(value.limits.rate));
    const line = ['config', 'set', 'orders', '--by=bob', '--note=sale'];
    assert.equal(await ctl(line, '{"limits":{"rate":20}}\n'), 'orders is at version 2\n');
    assert.equal(await config('set', 'orders', '{"limits":{"rate":20}}'), 'orders is unchanged\n');
    assert.equal(await config('get', 'orders'), '{"limits":{"rate":20}}\n');
    assert.equal(await config('diff', 'orders'), '- limits.rate: 10\n+ limits.rate: 20\n- on: true\n');
    assert.match(
      await config('history', 'orders'),
      /^VERSION, WHEN, WHO, CHANGED, NOTE\n2, \d{4}-.*Z, bob, limits\.rate on, sale\n1, \d{4}-.*Z, ann, , \n$/,
    );
    const again = 'orders is at version 3, which is version 1 again\n';
    assert.equal(await config('rollback', 'orders', '--by=ann'), again);
    assert.equal(await config('get', 'orders'), '{"limits":{"rate":10},"on":true}\n');
    const [newest] = JSON.parse(await config('history', 'orders', '-w', 'json'));
    assert.deepEqual([newest.version, newest.by, newest.note], [3, 'ann', 'as version 1']);
    while (seen.length < 2) await new Promise((resolve) => followed.on('change', resolve));
    assert.deepEqual(seen, [20, 10]);
    await muster.close();
  });

  test('knows what others have written since, and keeps it through a compaction', async () => {
    for (const body of ['{"limits":{"rate":30}}', '{"limits":{"rate":40}}']) await curl(body);
    const shown = /^5, unknown, unknown, limits\.rate, \n4, unknown, unknown, limits\.rate on, \n3, /m;
    assert.match(await config('history', 'orders'), shown);
    assert.equal(await config('diff', 'orders', '4'), '- limits.rate: 30\n+ limits.rate: 40\n');
    assert.equal(await config('set', 'orders', '{"limits":{"rate":50}}'), 'orders is at version 6\n');
    const { modRevision } = await (
      await fetch(`${servers.endpoints[0]}/v1/kv/config/orders`, { headers: { accept: 'application/json' } })
    ).json();
    await ctl(['compaction', String(modRevision)]);
    assert.match(await config('history', 'orders'), shown);
    assert.equal(await config('get', 'orders', '4'), '{"limits":{"rate":30}}\n');
  });

  test('keeps the newest hundred', async () => {
    const versions = Array.from({ length: 110 }, (_, i) => ({
      put: { key: `config/many@${i + 1}`, value: `{"text":"${i}"}` },
    }));
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } };
    const body = JSON.stringify({ ops: versions });
    assert.ok((await fetch(`${servers.endpoints[0]}/v1/batch`, { ...init, body })).ok);
    assert.equal(await config('set', 'many', '"new"'), 'many is at version 111\n');
    const kept = JSON.parse(await config('history', 'many', '-w', 'json'));
    assert.deepEqual([kept.length, kept[0].version, kept.at(-1).version], [100, 111, 12]);

    // And no more of long ones than a client reads at once.
    for (let i = 0; i < 8; i++) await ctl(['config', 'set', 'long'], JSON.stringify(`${i}`.repeat(600_000)));
    const long = JSON.parse(await config('history', 'long', '-w', 'json')) as { version: number }[];
    assert.deepEqual(
      long.map(({ version }) => version),
      [8, 7, 6, 5, 4, 3],
    );
  });

  test('goes one version further back with each rollback, past what is not JSON', async () => {
    const rollback = () => config('rollback', 'steps');
    for (const text of ['1', '2']) await config('set', 'steps', text);
    await ctl(['put', 'config/steps', '{ broken']);
    await config('set', 'steps', '4');
    assert.equal(
      await rollback(),
      'steps is at version 5, which is version 2 again; version 3 is not JSON\n',
    );
    assert.equal(await config('get', 'steps'), '2\n');
    assert.equal(await rollback(), 'steps is at version 6, which is version 1 again\n');
    assert.match(await rollback(), /^1: Error: steps has no version before 1 /);
    assert.match(await config('rollback', 'steps', '3'), /^3: Error: version 3 of steps is not JSON: /);
    // What is written after that is one more change, to be taken back alone.
    await config('set', 'steps', '7');
    assert.equal(await rollback(), 'steps is at version 8, which is version 6 again\n');
    assert.equal(await config('rollback', 'steps', '4'), 'steps is at version 9, which is version 4 again\n');
  });

  test('says what was wrong, and what there is', async () => {
    assert.match(await config('set', 'orders', '{"a":'), /^3: Error: the value for orders is not JSON: /);
    assert.match(await config('set', 'a@b', '1'), /^128: Error: config set needs a name such as orders/);
    assert.equal(
      await config('get', 'order'),
      '1: Error: config/order does not exist; found long, many, orders, steps\n',
    );
    assert.match(
      await config('rollback', 'orders', '99'),
      /orders has no version 99: expected one from 1 to 6\n$/,
    );
    await config('set', 'young', '1');
    assert.match(await config('rollback', 'young'), /young has no version before 1 that can be restored/);
    await ctl(['del', 'config/young']);
    assert.equal(await config('rollback', 'young'), 'young is at version 2, which is version 1 again\n');
  });

  test('rolls back although others have written more than one request can keep', async () => {
    await config('set', 'wide', '1');
    const put = (body: string) => fetch(`${servers.endpoints[0]}/v1/kv/config/wide`, { method: 'PUT', body });
    for (let i = 0; i < 16; i++) await put(String(i).padEnd(100_000, 'x'));
    await put('\0'.repeat(300_000));
    assert.match(await config('rollback', 'wide'), /^wide is at version 19, which is version 1 again/);
    assert.equal(await config('get', 'wide'), '1\n');
  });

  test('rolls back although a version claims to restore itself', async () => {
    for (const value of ['1', '2']) await config('set', 'loop', value);
    const record = JSON.parse(await ctl(['get', 'config/loop@2', '--print-value-only']));
    await ctl(['put', 'config/loop@2', JSON.stringify({ ...record, restores: 2 })]);
    assert.match(await config('rollback', 'loop'), /which is version 1 again/);
  });
});
