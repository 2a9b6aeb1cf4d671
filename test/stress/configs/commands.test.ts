/** `ctl config` while something gets in the way of a change. `test/system/configs/commands` has the usual cases. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import type { Child } from '../../support/child.ts';
import { createCommands, listPageSizes, startReaders } from '../../support/config-commands.ts';
import { runDoctor } from '../../support/doctor.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const ETCD = goProgram('etcd-3.7.5');

/** Starts members, and three instances of `orders` with the page size 10. */
async function setUp(t: TestContext, members = 1) {
  const muster = await startMuster(members);
  t.after(() => muster.close());
  const ctl = createCommands(muster.endpoints);
  await ctl.config('set', 'orders', '{"pageSize":10}');
  const readers = await startReaders(t, muster.endpoints, { name: 'orders' });

  const startTrial = async (pageSize: number, every: string) => {
    const command = ctl.start('set', 'orders', JSON.stringify({ pageSize }), `--every=${every}`);
    t.after(() => command.stop('SIGKILL'));
    await until(() => assert.match(command.output, /^Trial, step 1/m));
    return command;
  };
  const assertAllHave = (size: number) =>
    until(() =>
      assert.deepEqual(
        readers.map((reader) => listPageSizes(reader).at(-1)),
        [size, size, size],
      ),
    );
  const listFindings = async () => {
    const { findings } = await runDoctor({ MUSTER_ENDPOINTS: `${muster.endpoints}` }, '--development');
    return findings.map(({ problem, remedy }) => `${problem} ${remedy}`).join('\n');
  };
  return { muster, ctl, readers, startTrial, assertAllHave, listFindings };
}

const assertEnd = async (command: Child, status: number, output: RegExp) => {
  assert.equal(await command.exited, `exit code ${status}`, command.output);
  await until(() => assert.match(command.output, output));
};

test('set follows its change through the loss of the leader', async (t) => {
  const { muster, startTrial, assertAllHave } = await setUp(t, 3);
  const command = await startTrial(20, '10s');

  const leader = muster.members[await muster.leader()];
  await leader?.stop('SIGKILL');
  await muster.leader();
  await leader?.start();

  await assertEnd(command, 0, /^orders is at version 2$/m);
  await assertAllHave(20);
});

test('after Ctrl-C the servers go on, and status --wait follows them', async (t) => {
  const { ctl, startTrial, assertAllHave } = await setUp(t);
  const command = await startTrial(20, '5s');

  command.process.kill('SIGINT');

  await assertEnd(command, 130, /The servers go on.*config status orders --namespace default --wait/);
  assert.partialDeepStrictEqual(await ctl.json('status', 'orders', '--wait'), {
    rollout: { state: 'promoted', done: true },
  });
  await assertAllHave(20);
});

test('a later change replaces one under way, a rollback ends one, and both commands say so', async (t) => {
  const { ctl, startTrial, assertAllHave } = await setUp(t);
  const first = await startTrial(20, '5m');
  const second = await startTrial(30, '5m');
  assert.match(second.output, /This replaces 1 change/);
  await assertEnd(first, 6, /version 2 of orders .* was replaced/);

  assert.equal(
    await ctl.config('rollback', 'orders'),
    'orders is as it was before version 3, which was under way\n',
  );
  await assertEnd(second, 6, /version 3 of orders .* was rolled back/);
  await assertAllHave(10);
});

test('a reader that hangs leaves the status 1, and doctor names it', async (t) => {
  const { ctl, readers, listFindings } = await setUp(t);
  readers[1]?.process.kill('SIGSTOP');

  const { status, stdout, stderr } = await ctl.run(['config', 'set', 'orders', '{"pageSize":20}', '--now']);

  assert.deepEqual([status, stdout], [1, 'orders is at version 2\n']);
  assert.match(stderr, /stands, but.*\n +instance orders-2 of orders/);
  assert.match(await listFindings(), /1 of the 3 readers of orders .*orders-2.*config status orders/);

  readers[1]?.process.kill('SIGCONT');
  await until(async () => assert.equal(await listFindings(), ''));
});

test('a forced value that the readers refuse leaves the status 1, and doctor tells the remedy', async (t) => {
  const { ctl, listFindings } = await setUp(t);

  assert.match(
    await ctl.fail(1, ['set', 'orders', '{}', '--force', '--now']),
    /stands.*refuses it: .*pageSize/s,
  );
  assert.match(
    await listFindings(),
    /3 of the 3 readers of orders refuse it.*pageSize.*config rollback orders/,
  );

  await ctl.config('rollback', 'orders');
  assert.equal(await listFindings(), '');
});

test('after a restore doctor names the readers that are ahead, and its remedy works', async (t) => {
  const { muster, ctl, assertAllHave, listFindings } = await setUp(t);
  const member = muster.members[0] as MusterMember;
  const backup = join(temporaryDirectory('backup'), 'backup.db');
  await ctl.run(['snapshot', 'save', backup]);
  await ctl.config('set', 'orders', '{"pageSize":20}', '--now');

  await member.stop();
  rmSync(member.dataDir, { recursive: true });
  const { name, dataDir, peerUrl } = member;
  const flags = [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const restored = await ctl.run(['snapshot', 'restore', backup, ...flags]);
  assert.equal(restored.status, 0, restored.stderr);
  await member.start();

  await until(async () =>
    assert.match(
      await listFindings(),
      /3 of the 3 readers of orders keep a value that is newer.*config set orders/,
    ),
  );
  await ctl.config('set', 'orders', '{"pageSize":10}', '--now');
  await assertAllHave(10);
  assert.equal(await listFindings(), '');
});

test('at etcd it asks for a gateway, and works through one', { skip: !ETCD }, async (t) => {
  const etcd = await startEtcd(ETCD as string);
  t.after(() => etcd.stop());
  for (const args of [['get', 'orders'], ['set', 'orders', '1'], ['list'], ['status', 'orders']])
    assert.match(
      await createCommands([etcd.url]).fail(1, args),
      /If it is etcd, start "musterd gateway --endpoints /,
    );

  const gateway = makeGateway(Number(await freePorts(1)), [etcd.url], []);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const ctl = createCommands([gateway.url]);
  await ctl.config('set', 'orders', '{"pageSize":10}');
  await startReaders(t, [gateway.url], { name: 'orders' });

  assert.match(await ctl.fail(6, ['set', 'orders', '{}']), /pageSize/);
  assert.equal(
    await ctl.config('set', 'orders', '{"pageSize":20}', '--every=1s'),
    'orders is at version 3\n',
  );
});
