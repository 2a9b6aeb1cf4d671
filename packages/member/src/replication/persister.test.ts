import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import type { Message, Ready } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import { type PeerMessage, type Wal, WalError } from '../host/ports.ts';
import { Persister } from './persister.ts';

const NO_ENTRIES = { entries: [], messages: [], committedEntries: [], readStates: [], refusedProposals: [] };
const ready = (number: number, mustPersist: boolean): Ready => ({
  number,
  ...NO_ENTRIES,
  mustPersist,
  messagesAfterPersist: [{ type: 'timeoutNow', from: 1n, to: 2n, term: number } satisfies Message],
});

function persisting(wal: Wal, onPersisted: (number: number) => void) {
  const sent: Message[] = [];
  const send = (_to: bigint, each: PeerMessage) => each.type === 'raft' && sent.push(each.message) > 0;
  const member = standIn({ wal, transport: { send } }, { raft: { onPersisted } });
  return { member, sent, persister: new Persister(member) };
}

test('Readys without anything to write do not pile up while the disk is full, and are acknowledged after', (t) => {
  expectMarks(t, 'member: full-disk-tried-again', 'member: write-waits-for-room-on-the-disk');
  let full = true;
  const wal = {
    append: (_batch, _sync, done) => done(full ? new WalError('full', { retryable: true }) : undefined),
  } as Wal;
  const acknowledged: number[] = [];
  const { persister, sent } = persisting(wal, (number) => acknowledged.push(number));
  persister.persist(ready(1, true));
  for (let number = 2; number <= 10_000; number++) persister.persist(ready(number, false));
  persister.persist(ready(10_001, true));
  persister.persist(ready(10_002, false));
  assert.ok(persister.stalled <= 4, `${persister.stalled} Readys wait`);
  assert.equal(acknowledged.length, 0);
  full = false;
  persister.retry();
  assert.deepEqual(acknowledged, [1, 10_000, 10_001, 10_002]);
  assert.ok(sent.length > 3 && sent.length < 1000, `${sent.length} messages`);
  assert.equal(sent.at(-1)?.term, 10_002);
});

test('a log that cannot start over while the disk is full does so once there is room', (t) => {
  expectMarks(t, 'member: installed-snapshot-waits-for-room-in-the-log');
  let full = true;
  const resets: number[] = [];
  const wal = {
    reset: (index, _term, _hardState, done) => {
      if (!full) resets.push(index);
      done(full ? new WalError('full', { retryable: true }) : undefined);
    },
  } as Wal;
  const acknowledged: number[] = [];
  const { persister, member } = persisting(wal, () => assert.fail('the installer acknowledges a snapshot'));
  persister.reset(ready(1, true), 9, 1, () => acknowledged.push(1));
  persister.retry();
  assert.deepEqual([resets, acknowledged], [[], []]);
  assert.match(member.logFailure?.message ?? '', /full/);
  full = false;
  persister.retry();
  assert.deepEqual([resets, acknowledged], [[9], [1]]);
  assert.equal(member.logFailure, undefined);
});

test('a snapshot waits until all is written that was handed over before it', (t) => {
  expectMarks(t, 'member: snapshot-waits-for-the-log');
  const writes: (() => void)[] = [];
  const wal = { append: (_batch, _sync, done) => void writes.push(() => done()) } as Wal;
  const order: string[] = [];
  const { persister } = persisting(wal, (number) => order.push(`written ${number}`));
  for (const number of [1, 2]) persister.persist(ready(number, true));
  persister.whenIdle(() => order.push('idle'));
  for (const write of writes) write();
  assert.deepEqual(order, ['written 1', 'written 2', 'idle']);
});
