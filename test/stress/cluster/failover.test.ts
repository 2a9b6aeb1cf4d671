/** The watches of etcd's Go client require a leader, and reconnect while the next one is being elected. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { test } from 'node:test';
import { Child } from '../../support/child.ts';
import { putKey } from '../../support/etcd-json.ts';
import { goProgram } from '../../support/go.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';

const etcdctl = goProgram('etcdctl-3.7.5');
const WATCHES = 12;
const SIGNALS: readonly NodeJS.Signals[] = [...Array(10).fill('SIGKILL'), 'SIGTERM', 'SIGTERM'];

const valuesOf = (watch: Child): string[] => watch.output.match(/^value \d+$/gm) ?? [];

/** Resolves when the watch has printed the value, or has ended. */
async function reached(watch: Child, value: string): Promise<void> {
  while (!valuesOf(watch).includes(value)) {
    const event = await Promise.race([once(watch.process.stdout as Readable, 'data'), watch.exited]);
    if (typeof event === 'string') return;
  }
}

test('no watch of etcdctl ends or skips an event when leaders are killed or stopped', {
  skip: etcdctl === undefined,
}, async (t) => {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const args = [`--endpoints=${cluster.endpoints.join(',')}`, 'watch', 'k', '--rev=1'];
  const watches = Array.from({ length: WATCHES }, () => new Child(etcdctl as string, args));
  t.after(() => Promise.all(watches.map((watch) => watch.stop('SIGKILL'))));
  const written: string[] = [];
  const write = async () => {
    const value = `value ${written.length}`;
    const { clientUrl } = cluster.members.find((member) => member.process) as MusterMember;
    await putKey(clientUrl, 'k', value);
    written.push(value);
    await Promise.all(watches.map((watch) => reached(watch, value)));
  };

  await write();
  for (const signal of SIGNALS) {
    const leader = cluster.members[await cluster.leader()] as MusterMember;
    await leader.stop(signal);
    await write();
    await leader.start();
  }

  const ended = watches.filter((watch) => watch.process.exitCode !== null);
  assert.equal(ended.length, 0, `${ended.length} of ${WATCHES} watches ended:\n${ended[0]?.output}`);
  for (const watch of watches) assert.deepEqual(valuesOf(watch), written);
});

test('etcdctl hears why its watch ends at a member that is cut off', {
  skip: etcdctl === undefined,
}, async (t) => {
  const cluster = await startMuster(2);
  t.after(() => cluster.close());
  const [survivor, other] = cluster.members as [MusterMember, MusterMember];
  const watch = new Child(etcdctl as string, [`--endpoints=${survivor.clientUrl}`, 'watch', 'k', '--rev=1']);
  t.after(() => watch.stop('SIGKILL'));
  const closed = once(watch.process, 'close');
  await putKey(survivor.clientUrl, 'k', 'value 0');
  await reached(watch, 'value 0');
  await other.stop('SIGKILL');
  await closed;
  assert.match(watch.output, /watch was canceled \(etcdserver: no leader\)/);
});
