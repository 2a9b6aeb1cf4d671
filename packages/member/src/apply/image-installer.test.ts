import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base';
import { EMPTY_CONF_STATE, type Ready } from '@muster/raft';
import type { SnapshotStore } from '../ports.ts';
import type { Persister } from '../replication/persister.ts';
import { Installer } from './image-installer.ts';

test('images that came in while one was installed stay until raft has said which it wants', () => {
  const images = new Set<string>();
  const installed: string[] = [];
  const fail = (error: Error) => assert.fail(error);
  const store: Partial<SnapshotStore> = {
    install(name, done) {
      installed.push(name);
      done(images.has(name) ? undefined : new Error(`${name} is gone`));
    },
    prune(keep, last) {
      const old = [...images].filter((name) => name <= last).sort();
      for (const name of old.slice(0, -keep)) images.delete(name);
    },
  };
  const persister: Partial<Persister> = { whenIdle: (run) => run(), reset: () => {} };
  const installer = new Installer({
    store: store as SnapshotStore,
    persister: persister as Persister,
    log: () => {},
    keep: 1,
    onReplaced: () => {},
    onFatal: fail,
  });
  const receive = (index: number) => {
    images.add(`${index}.snap`);
    installer.onReceived(index, `${index}.snap`);
  };
  const metaOf = (index: number) => ({ index, term: 1, confState: EMPTY_CONF_STATE });
  const install = (index: number) => installer.install({ snapshot: metaOf(index) } as Ready);

  receive(10);
  install(10);
  receive(20);
  receive(30);
  installer.finish(metaOf(10));
  install(20);
  assert.deepEqual(installed, ['10.snap', '20.snap']);
  installer.finish(metaOf(20));
  install(30);
  installer.finish(metaOf(30));
  assert.deepEqual([...images], ['30.snap']);
});

test('an image for which the disk has no room is installed once there is room, and nothing waits for it to stop', (t) => {
  expectMarks(t, 'member: image-waits-for-room-on-the-disk');
  let isFull = true;
  let isReplaced = false;
  const full = Object.assign(new Error('no space left'), { retryable: true });
  const store: Partial<SnapshotStore> = { install: (_, done) => done(isFull ? full : undefined) };
  const persister: Partial<Persister> = { whenIdle: (run) => run(), reset: () => {} };
  const installer = new Installer({
    store: store as SnapshotStore,
    persister: persister as Persister,
    log: () => {},
    keep: 1,
    onReplaced: () => {
      isReplaced = true;
    },
    onFatal: (error) => assert.fail(error),
  });
  installer.onReceived(10, '10.snap');
  installer.install({ snapshot: { index: 10, term: 1, confState: EMPTY_CONF_STATE } } as Ready);
  assert.equal(installer.stalledBy, full);
  let isIdle = false;
  installer.whenIdle(() => {
    isIdle = true;
  });
  assert.ok(isIdle);
  isFull = false;
  installer.retry(60_000);
  assert.ok(isReplaced);
  assert.equal(installer.stalledBy, undefined);
});
