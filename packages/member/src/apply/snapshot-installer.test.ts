import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { EMPTY_CONF_STATE, type Ready } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import { DEFAULT_LIMITS } from '../host/limits.ts';
import type { SnapshotStore } from '../host/ports.ts';
import type { Member } from '../main-loop/member.ts';
import { PendingWrites } from '../requests/pending.ts';
import { SnapshotInstaller } from './snapshot-installer.ts';

/** `finish` reports that the log has started over after the installed snapshot. */
function installing(snapshots: Partial<SnapshotStore>) {
  const resets: (() => void)[] = [];
  const member: Member = standIn(
    { snapshots },
    {
      persister: {
        whenIdle: (run) => run(),
        reset: (_ready, _index, _term, done) => resets.push(done),
        acknowledge() {},
      },
      applyLoop: { restart: (meta) => void Object.assign(member, { meta }) },
      proposer: { pending: new PendingWrites(DEFAULT_LIMITS) },
      membership: { refresh() {} },
      tokens: { clear() {} },
      reads: { onApplied() {} },
      compactions: { settle() {} },
    },
  );
  return { member, installer: new SnapshotInstaller(member), finish: () => resets.shift()?.() };
}

test('snapshots that came in while one was installed stay until raft has said which it wants', () => {
  const snapshots = new Set<string>();
  const installed: string[] = [];
  const store: Partial<SnapshotStore> = {
    install(name, done) {
      installed.push(name);
      done(snapshots.has(name) ? undefined : new Error(`${name} is gone`));
    },
    prune(last) {
      const old = [...snapshots].filter((name) => name <= last).sort();
      for (const name of old) snapshots.delete(name);
    },
  };
  const { installer, finish } = installing(store);
  const receive = (index: number) => {
    snapshots.add(`${index}.snap`);
    installer.onReceived(index, `${index}.snap`);
  };
  const metaOf = (index: number) => ({ index, term: 1, confState: EMPTY_CONF_STATE });
  const install = (index: number) => installer.install({ snapshot: metaOf(index) } as Ready);

  receive(10);
  install(10);
  receive(20);
  receive(30);
  finish();
  install(20);
  assert.deepEqual(installed, ['10.snap', '20.snap']);
  finish();
  install(30);
  finish();
  assert.deepEqual([...snapshots], [], 'an installed snapshot stays on the disk');
  receive(25);
  receive(40);
  installer.onTick(0);
  assert.deepEqual([...snapshots], ['40.snap'], 'a snapshot that came too late stays on the disk');
});

test('a snapshot for which the disk has no room is installed once there is room, and nothing waits for it to stop', (t) => {
  expectMarks(t, 'member: snapshot-waits-for-room-on-the-disk');
  let isFull = true;
  const full = Object.assign(new Error('no space left'), { retryable: true });
  const store: Partial<SnapshotStore> = { install: (_, done) => done(isFull ? full : undefined) };
  const { installer, member } = installing(store);
  const before = member.machine;
  installer.onReceived(10, '10.snap');
  installer.install({ snapshot: { index: 10, term: 1, confState: EMPTY_CONF_STATE } } as Ready);
  assert.equal(member.snapshotFailure, full);
  let isIdle = false;
  installer.whenIdle(() => {
    isIdle = true;
  });
  assert.ok(isIdle);
  isFull = false;
  installer.onTick(60_000);
  assert.notEqual(member.machine, before);
  assert.equal(member.snapshotFailure, undefined);
});
