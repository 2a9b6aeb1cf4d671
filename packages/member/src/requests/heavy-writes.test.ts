import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { type Command, decodeCommand, type RequestOp } from '@muster/kv';
import type { RaftNode } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import type { MemberLimits } from '../host/limits.ts';
import { Proposer } from './proposer.ts';

const put = (key: string, bytes = 1): Command => ({
  type: 'put',
  put: { key: utf8(key), value: new Uint8Array(bytes) },
});
const rangeOf = (prefix: string) => ({ key: utf8(prefix), rangeEnd: utf8(`${prefix}~`) });
const deletion = (prefix: string): Command => ({ type: 'deleteRange', deleteRange: rangeOf(prefix) });

function stage(limits: Partial<MemberLimits> = {}) {
  const clock = new ManualClock();
  const names: string[] = [''];
  const refused: string[] = [];
  let inFlight: number[] = [];
  const propose = (batch: readonly Uint8Array[]) => {
    inFlight.push(...batch.map((data) => decodeCommand(data).requestId.sequence));
    return { accepted: true } as const;
  };
  const raft = { id: 1n, term: 3, role: 'leader', propose } as unknown as RaftNode;
  const member = standIn({ clock, limits }, { raft });
  const proposer = new Proposer(member, { beforeChange() {} });
  return {
    clock,
    inFlight: () => inFlight.length,
    proposer,
    refused,
    machine: member.machine,
    member,
    submit(name: string, command: Command, count = 1, timeoutMs = 5000): void {
      // The first letter of a name is the client's address.
      const client = { address: name[0], connection: name };
      for (let i = 0; i < count; i++) {
        names.push(name);
        proposer.submit(command, timeoutMs, (_, error) => error && refused.push(`${name} ${error.code}`), {
          client,
        });
      }
    },
    /** Proposes until nothing more fits, completes those writes, and returns their owners. */
    round(): string {
      do proposer.proposeQueued();
      while (proposer.hasRoom);
      const done = inFlight;
      inFlight = [];
      for (const sequence of done)
        proposer.pending.complete(sequence, { revision: 2, events: [], result: { type: 'noop' } });
      return done.map((sequence) => names[sequence]).join('');
    },
  };
}

test('small writes pass large ones, whose owners take turns', (t) => {
  expectMarks(t, 'member: large-write-lets-others-pass');
  const { submit, round, proposer } = stage();
  submit('a', put('k', 600_000), 4);
  submit('b', put('k', 600_000), 2);
  // The clients of a stand-alone gateway share its connection.
  submit('a', put('k'));
  submit('c', put('k'));
  assert.deepEqual([round(), round(), round(), round()], ['acab', 'ab', 'aa', '']);
  assert.equal(proposer.queued, 0);
});

test('a write that visits much of the state is in flight alone, and other kinds do not wait for the next', (t) => {
  expectMarks(t, 'member: slow-write-travels-alone');
  const compareValue = { key: utf8('big'), target: 'value', result: 'equal' } as const;
  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key: utf8('x') } }];
  const slow: Record<string, Command> = {
    'many keys': deletion('many'),
    'a long deleted key': deletion('long'),
    'a nested delete': {
      type: 'txn',
      txn: { compare: [], success: [], failure: [{ type: 'deleteRange', deleteRange: rangeOf('many') }] },
    },
    'a compared range': {
      type: 'txn',
      txn: { compare: [{ ...rangeOf('many'), target: 'mod', result: 'greater' }], success, failure: [] },
    },
    'a compared value': { type: 'txn', txn: { compare: [compareValue], success, failure: [] } },
    'a kept value': { type: 'put', put: { key: utf8('big'), ignoreValue: true } },
    'a full lease': { type: 'leaseRevoke', id: 7n },
  };
  for (const [name, command] of Object.entries(slow)) {
    const { submit, round, machine } = stage();
    machine.apply({ type: 'leaseGrant', id: 7n, ttlSeconds: 60 });
    for (let i = 0; i < 200; i++) machine.apply({ type: 'put', put: { key: utf8(`many${i}`), lease: 7n } });
    machine.apply(put('big', 1_000_000));
    machine.apply(put(`long${'k'.repeat(1_000_000)}`));
    machine.apply(deletion('long'));
    submit('a', command, 25);
    assert.equal(round(), 'a', name);
    submit('b', deletion('none'), 3);
    submit('c', put('k', 500_000));
    assert.deepEqual([round(), round()], ['bbbca', 'a'], name);
  }
});

test('ranges that turn out to be short are in flight by the dozen', () => {
  const { submit, round } = stage();
  submit('a', deletion('none'), 100);
  assert.equal(round().length, 16);
});

test('every range counts, because writes that are not applied yet may have filled it', () => {
  const inFlight = (ranges: number, bytes: number) => {
    const { submit, round } = stage();
    const compare = new Array(ranges).fill({ ...rangeOf('none'), target: 'mod', result: 'greater' });
    const success: RequestOp[] = [{ type: 'put', put: { key: utf8('k'), value: new Uint8Array(bytes) } }];
    submit('a', { type: 'txn', txn: { compare, success, failure: [] } }, 100);
    return round().length;
  };
  assert.deepEqual([inFlight(4, 1), inFlight(28, 1)], [4, 1]);
  assert.deepEqual([inFlight(8, 64_000), inFlight(128, 1)], [2, 1]);
});

test('waiting heavy writes leave places for others, and give them up at their deadline', () => {
  const { submit, refused, proposer, clock, round } = stage({ pendingMax: 8 });
  submit('a', deletion('k'), 5);
  for (const owner of ['b', 'c', 'd']) submit(owner, deletion('k'));
  submit('e', put('k'));
  assert.deepEqual(refused, ['a TOO_MANY_REQUESTS', 'd TOO_MANY_REQUESTS']);
  clock.advance(5000);
  proposer.expire(clock.nowMs());
  assert.equal(proposer.queued, 0);
  submit('a', deletion('k'));
  assert.equal(round(), 'a');
});

test('a flood of heavy writes gets none of another client refused', () => {
  const floods: Record<string, readonly [Command, (i: number) => string]> = {
    'many on one connection': [deletion('k'), () => 'a'],
    'large ones on one connection': [put('k', 100_000), () => 'a'],
    'one on each of many connections': [deletion('k'), (i) => `a${i}`],
  };
  for (const [name, [command, ownerOf]] of Object.entries(floods)) {
    const { submit, refused } = stage({ pendingMax: 100, pendingBytesMax: 4_000_000 });
    for (let i = 0; i < 100; i++) submit(ownerOf(i), command);
    assert.ok(refused.splice(0).length >= 25, name);
    submit('b', { type: 'leaseRevoke', id: 7n }, 5);
    if (ownerOf(1) === 'a') submit('a2', deletion('k'), 5);
    assert.deepEqual(refused, [], name);
  }
});

test('a crowd that compares and swaps starves no other write, and no decision of the leader', () => {
  const { submit, round, machine, proposer } = stage();
  for (let i = 0; i < 200; i++) machine.apply(put(`many${i}`));
  const compare = [{ key: utf8('many1'), target: 'value', result: 'equal' }] as const;
  submit('a', { type: 'txn', txn: { compare, success: [], failure: [] } }, 5000);
  submit('b', deletion('many'));
  submit('c', put('k', 1_000_000));
  assert.match(round(), /^a{150,}cb$/);
  proposer.proposeAsLeader({ type: 'leaseRevoke', id: 7n }, assert.ifError);
  round();
  assert.equal(proposer.pending.has(5003), false);
});

test('a slow write that has timed out keeps its room until it is applied, or for the longest timeout', () => {
  const { submit, round, machine, proposer, clock, inFlight } = stage();
  for (let i = 0; i < 200; i++) machine.apply(put(`many${i}`));
  const tryOne = (afterMs: number): number => {
    clock.advance(afterMs);
    proposer.expire(clock.nowMs());
    submit('a', deletion('many'), 1, 1);
    proposer.proposeQueued();
    return inFlight();
  };
  assert.deepEqual([tryOne(0), tryOne(100), tryOne(100)], [1, 1, 1]);
  round();
  assert.deepEqual([tryOne(100), tryOne(100), tryOne(7000)], [1, 1, 2]);
});

test('a slow write keeps its room past the longest timeout while it may be in the backlog of committed entries', () => {
  const { submit, machine, member, proposer, clock, inFlight } = stage();
  for (let i = 0; i < 200; i++) machine.apply(put(`many${i}`));
  const tryOne = (applied: number, committed: number): number => {
    Object.defineProperties(member, {
      applied: { value: applied, configurable: true },
      committed: { value: committed, configurable: true },
    });
    clock.advance(8000);
    proposer.expire(clock.nowMs());
    submit('a', deletion('many'), 1, 1);
    proposer.proposeQueued();
    return inFlight();
  };
  assert.deepEqual([tryOne(10, 10), tryOne(10, 15), tryOne(14, 20)], [1, 1, 1]);
  assert.equal(tryOne(15, 25), 2, 'it was not among them, so it was lost on its way to the leader');
});
