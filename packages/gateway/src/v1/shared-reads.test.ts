import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Deferred, deferred, ManualClock } from '@muster/base';
import { KvError } from '@muster/contract';
import { SharedReads } from './shared-reads.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('many who ask while a read is under way share the next one, which begins after they asked', async () => {
  const reads = new SharedReads(new ManualClock());
  const begun: Deferred<number>[] = [];
  const read = () => {
    const result = deferred<number>();
    begun.push(result);
    return result.promise;
  };
  const first = reads.get('a', 1000, read);
  const others = [1, 2, 3].map(() => reads.get('a', 1000, read));
  const elsewhere = reads.get('b', 1000, read);
  assert.equal(begun.length, 2);
  begun[0]?.resolve(1);
  begun[1]?.resolve(7);
  assert.deepEqual([await first, await elsewhere], [1, 7]);
  await turn();
  assert.equal(begun.length, 3);
  const late = reads.get('a', 1000, read);
  begun[2]?.resolve(2);
  assert.deepEqual(await Promise.all(others), [2, 2, 2]);
  await turn();
  begun[3]?.resolve(3);
  assert.equal(await late, 3);
  await turn();
  reads.get('a', 1000, read);
  assert.equal(begun.length, 5);
});

test('a read that fails does so for those who shared it, and each waits only as long as he said', async () => {
  const clock = new ManualClock();
  const reads = new SharedReads(clock);
  const slow = deferred<number>();
  const patient = reads.get('a', 1000, () => slow.promise);
  const second = [100, 1000].map((ms) => reads.get('a', ms, () => Promise.reject(new Error('no'))));
  const given = assert.rejects(second[0] as Promise<number>, /deadline|time/i);
  clock.advance(200);
  await given;
  slow.resolve(1);
  assert.equal(await patient, 1);
  await assert.rejects(second[1] as Promise<number>, /no/);
  await turn();
  assert.equal(await reads.get('a', 1000, () => Promise.resolve(4)), 4);
});

test('when the client that a read is charged to is evicted, the others read again without it', async () => {
  const reads = new SharedReads(new ManualClock());
  const begun: string[] = [];
  const ask = (address: string, name: string) => {
    const read = async () => {
      begun.push(name);
      if (name === 'greedy') throw new KvError('TOO_MANY_REQUESTS');
      return name;
    };
    return reads.get('a', 1000, read, { address, connection: name }).catch((error) => error.code);
  };
  const greedy = [ask('one', 'greedy'), ask('one', 'greedy'), ask('one', 'greedy')];
  const others = [ask('one', 'neighbour'), ask('two', 'x'), ask('two', 'y'), ask('two', 'z')];
  assert.deepEqual(new Set(await Promise.all(greedy)), new Set(['TOO_MANY_REQUESTS']));
  assert.deepEqual(await Promise.all(others), ['neighbour', 'x', 'y', 'y']);
  assert.equal(begun.filter((name) => name === 'greedy').length, 2);
});

test('a read is abandoned only when all of its clients have left', () => {
  const reads = new SharedReads(new ManualClock());
  const clients = [1, 2].map(() => ({ connection: {}, over: false }));
  for (const client of clients) void reads.get('name', 1000, () => new Promise(() => {}), client);
  for (const client of clients) {
    assert.equal(reads.isAbandoned('name'), false);
    client.over = true;
  }
  assert.equal(reads.isAbandoned('name'), true);
});

/** Requests for one name, whose reads end only when the test says so. */
function crowd() {
  const clock = new ManualClock();
  const reads = new SharedReads(clock);
  const begun = new Map<string, Deferred<string>>();
  const answers: string[] = [];
  const ask = (address: string, over = false) => {
    const read = () => {
      const result = deferred<string>();
      begun.set(address, result);
      return result.promise;
    };
    void reads
      .get('a', 10_000, read, { address, connection: {}, over })
      .catch((error) => error.code)
      .then((answer) => answers.push(`${address}: ${answer}`));
  };
  const end = (address: string, error?: KvError) => {
    if (error) begun.get(address)?.reject(error);
    else begun.get(address)?.resolve(`read of ${address}`);
    return turn();
  };
  return { clock, ask, end, answers, readers: () => [...begun.keys()] };
}

test('a read that waits in the queue of one address does not hold up other addresses', async () => {
  const { clock, ask, end, answers, readers } = crowd();
  for (const address of ['2001:db8::1', '2001:db8::2']) ask(address);
  ask('gone', true);
  for (const address of ['x', 'y', 'z']) ask(address);
  clock.advance(1000);
  await end('x');
  await end('y');
  assert.deepEqual(answers, ['x: read of x', 'y: read of y', 'z: read of y']);
  ask('late');
  await end('late');
  assert.equal(answers.at(-1), 'late: read of late');
  clock.advance(9000);
  assert.deepEqual(readers(), ['2001:db8::1', 'x', 'y', 'late']);
});

test('nor does it if it was begun while they waited', async () => {
  const { clock, ask, end, answers } = crowd();
  for (const address of ['first', 'blocked', 'x']) ask(address);
  clock.advance(900);
  await end('first');
  clock.advance(1000);
  await end('x');
  assert.deepEqual(answers, ['first: read of first', 'x: read of x']);
});

test('a read that is slow for everybody is begun only a few more times, and the first result counts', async () => {
  const { clock, ask, end, answers, readers } = crowd();
  ask('first');
  for (let i = 0; i < 100; i++) ask(`${i}`);
  await end('first');
  clock.advance(9000);
  assert.deepEqual(readers(), ['first', '0', '1', '2', '3']);
  await end('1', new KvError('TOO_MANY_REQUESTS'));
  await end('0');
  assert.equal(answers.filter((answer) => answer.endsWith('read of 0')).length, 100);
});
