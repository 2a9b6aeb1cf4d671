import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { IntegerMap, utf8 } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { Command } from '@muster/kv';
import { collectionWorkOf } from '../../../../test/support/collection-work.ts';
import { collectGarbage } from '../../../../test/support/garbage.ts';
import { stressTest } from '../../../../test/support/stress.ts';
import { standIn } from '../../test/stand-in.ts';
import { DEFAULT_LIMITS } from '../host/limits.ts';
import { Lessor } from './lessor.ts';

type Proposal = { readonly command: Command; readonly done: (error: KvError | undefined) => void };

/** A lessor whose proposals wait until they are applied one by one, as a log would. */
function harness() {
  const clock = new ManualClock();
  const log: Proposal[] = [];
  const member = standIn(
    { clock },
    { proposer: { proposeAsLeader: (command, done) => log.push({ command, done }) } },
  );
  const { machine, counters } = member;
  const { leases } = machine;
  const lessor = new Lessor(member);
  const applyNext = () => {
    const { command, done } = log.shift() as Proposal;
    machine.apply(command);
    done(undefined);
  };
  const tick = () => {
    lessor.tick();
    lessor.revokeExpired();
  };
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 100) {
      clock.advance(Math.min(100, left));
      tick();
    }
  };
  /** Lets time pass in which the leader runs, but does not look for expired leases. */
  const passUnticked = (ms: number) => {
    for (let left = ms; left > 0; left -= 100) {
      clock.advance(100);
      lessor.remainingSeconds(1n);
    }
  };
  return { machine, counters, clock, leases, log, lessor, applyNext, pass, passUnticked, tick };
}

describe('lessor', () => {
  test('the leader lists leases by what is left of them, another member by id', () => {
    const { leases, lessor, passUnticked } = harness();
    for (const [id, ttl] of [
      [1n, 100],
      [2n, 50],
      [3n, 40],
    ] as const)
      leases.grant(id, ttl);
    const ids = [1n, 2n, 3n];
    assert.deepEqual(lessor.byExpiry(ids), ids);
    lessor.promote();
    assert.deepEqual(lessor.byExpiry(ids), [3n, 2n, 1n]);
    passUnticked(20_000);
    lessor.renew(3n, () => {});
    assert.deepEqual(lessor.byExpiry(ids), [2n, 3n, 1n]);
  });

  test('a renewal that waits for the log does not give its TTL to a new lease with the same id', () => {
    const { leases, lessor, applyNext } = harness();
    leases.grant(1n, 2, 1);
    leases.checkpoint({ id: 1n, remainingTtlSeconds: 1 });
    lessor.promote();
    lessor.renew(1n, () => {});
    leases.remove(1n);
    lessor.onRevoked(1n);
    leases.grant(1n, 100, 2);
    lessor.onGranted(1n, 100);
    applyNext();
    assert.equal(lessor.remainingSeconds(1n), 100);
  });

  test('skipped time is gone for every lease, and a renewal gives it back', () => {
    const { leases, lessor, log, applyNext, tick } = harness();
    leases.grant(1n, 10);
    leases.grant(2n, 30);
    lessor.promote();
    assert.deepEqual(lessor.skip(8000), []);
    lessor.renew(1n, () => {});
    assert.equal(lessor.remainingSeconds(2n), 23);
    assert.deepEqual(lessor.skip(9000), []);
    assert.deepEqual(lessor.skip(20_000), [1n, 2n]);
    tick();
    while (log.length > 0) applyNext();
    assert.deepEqual([...leases.all()], []);
  });

  test('very many leases cost nothing while none of them has anything to do', (t) => {
    const { lessor, pass, counters } = harness();
    lessor.promote();
    const count = 4000;
    for (let id = 1n; id <= count; id++) lessor.onGranted(id, 1_000_000);
    lessor.onGranted(0n, 5);
    // Each look at a deadline begins by finding it among the current ones.
    const { mock } = t.mock.method(IntegerMap.prototype, 'get');
    const { visits } = collectionWorkOf(() => pass(60_000));
    assert.equal(counters.leasesExpired, 1);
    const work = mock.callCount() + visits;
    assert.ok(work < count, `600 ticks took ${work} steps for ${count} leases`);
  });

  test('a checkpoint never lands behind the renewal that undoes the one before', (t) => {
    expectMarks(t, 'member: renewal-takes-a-checkpoint-back', 'member: rest-of-a-lease-checkpointed');
    const { leases, log, lessor, applyNext, pass } = harness();
    leases.grant(1n, 60);
    lessor.promote();
    pass(DEFAULT_LIMITS.leaseCheckpointMs);
    assert.equal(log.length, 1, 'time that ran without renewal is checkpointed');
    applyNext();
    assert.ok((leases.get(1n)?.remainingTtlSeconds ?? 0) > 0);
    let renewed = 0;
    pass(DEFAULT_LIMITS.leaseCheckpointMs - 100);
    lessor.renew(1n, (ttl) => {
      renewed = ttl;
    });
    // The next checkpoint falls due while the renewal is on its way through the log.
    pass(500);
    while (log.length > 0) applyNext();
    assert.equal(renewed, 60);
    assert.equal(
      leases.get(1n)?.remainingTtlSeconds,
      0,
      'a leader that takes over now would give the renewed lease less than its time',
    );
  });

  test('a lease whose time is over is not renewed, whether its end is on its way or only due', (t) => {
    expectMarks(t, 'member: renewal-comes-too-late');
    const { leases, log, lessor, applyNext, passUnticked, tick } = harness();
    leases.grant(1n, 5);
    lessor.promote();
    passUnticked(6000);
    const answers: number[] = [];
    const renew = () => lessor.renew(1n, (ttl) => answers.push(ttl));
    renew();
    tick();
    assert.equal(log.length, 1, 'the end is on its way');
    renew();
    applyNext();
    lessor.onRevoked(1n);
    renew();
    assert.deepEqual(answers, [0, 0, 0]);
  });

  test('an end that did not reach the log is proposed again', (t) => {
    expectMarks(t, 'member: revoke-proposed-again');
    const { leases, log, lessor, pass } = harness();
    leases.grant(1n, 5);
    lessor.promote();
    pass(6100);
    assert.equal(log.length, 1);
    log.shift()?.done(new KvError('TIMEOUT'));
    pass(100);
    assert.deepEqual(log.shift()?.command, { type: 'leaseRevoke', id: 1n, incarnation: 0 });
    log.shift()?.done(new KvError('LEASE_NOT_FOUND'));
    pass(100);
    assert.equal(log.length, 0, 'one that is gone is not ended again');
  });

  test('a renewal at a new leader keeps the time in which its predecessor may still renew the lease', () => {
    const { leases, lessor, log, pass } = harness();
    leases.grant(1n, 2);
    lessor.promote();
    assert.equal(lessor.renewWithoutWrite(1n), 2);
    pass(2400);
    assert.equal(log.length, 0);
    pass(200);
    assert.equal(log[0]?.command.type, 'leaseRevoke');
  });

  test('a new leader starts many leases over several event-loop iterations, and serves each at once', (t) => {
    const { leases, lessor, clock, log, pass } = harness();
    for (let id = 1n; id <= 10_000n; id++) leases.grant(id, id === 9999n ? 2 : 60);
    const { mock } = t.mock.method(clock, 'nowMs');
    lessor.promote();
    assert.ok(mock.callCount() < 3000, `${mock.callCount()} deadlines were started in one step`);
    mock.restore();
    const answers: number[] = [];
    lessor.renew(10_000n, (ttl) => answers.push(ttl));
    assert.deepEqual(answers, [60]);
    clock.runDeferred();
    assert.equal(lessor.remainingSeconds(10_000n), 60);
    pass(3500);
    assert.deepEqual(log[0]?.command, { type: 'leaseRevoke', id: 9999n, incarnation: 0 });
  });

  stressTest('a backlog of checkpoints is spread over the following ticks', () => {
    const { leases, lessor, clock, log, applyNext, pass } = harness();
    for (let id = 1n; id <= 60_000n; id++) leases.grant(id, 600);
    lessor.promote();
    clock.runDeferred();
    pass(DEFAULT_LIMITS.leaseCheckpointMs);
    for (let ticks = 0; ticks < 95; ticks++) {
      if (log.length > 0) applyNext();
      pass(100);
    }
    assert.ok([...leases.all()].every((lease) => lease.remainingTtlSeconds > 0));
  });

  test('leases without keys are served round-robin by granter, and by the magnitude of their TTL', () => {
    const { leases, log, lessor, passUnticked, tick } = harness();
    lessor.promote();
    const grant = (id: bigint, ttlSeconds: number, granter: string) =>
      lessor.onGranted(id, leases.grant(id, ttlSeconds).ttlSeconds, granter);
    for (let id = 3n; id < 3000n; id++) grant(id, 8, 'ann');
    grant(1n, 8, 'bob');
    passUnticked(6000);
    grant(2n, 2, 'ann');
    passUnticked(2000);
    tick();
    const first = log.slice(0, 3).map(({ command }) => command.type === 'leaseRevoke' && command.id);
    assert.deepEqual(first, [3n, 1n, 2n]);
    assert.equal(log.length, DEFAULT_LIMITS.leaseExpiryWeightMax);
  });

  /** A renewal that waits for the log to take a checkpoint back. */
  function waitingRenewal() {
    const made = harness();
    made.leases.grant(1n, 60);
    made.lessor.promote();
    made.pass(DEFAULT_LIMITS.leaseCheckpointMs);
    made.applyNext();
    const answers: (number | string)[] = [];
    made.lessor.renew(1n, (ttl, error) => answers.push(error?.code ?? ttl));
    assert.deepEqual([made.log.length, answers], [1, []]);
    return { ...made, answers };
  }

  test('one that loses its lead meanwhile says so: it knows nothing of time any more', (t) => {
    expectMarks(t, 'member: leadership-lost-during-a-renewal');
    const { lessor, applyNext, answers } = waitingRenewal();
    lessor.demote();
    applyNext();
    assert.deepEqual(answers, ['LEADER_CHANGED']);
  });

  test('a lease that ends meanwhile is not brought back', (t) => {
    expectMarks(t, 'member: lease-ends-during-its-renewal');
    const { log, lessor, pass, applyNext, answers } = waitingRenewal();
    pass(60_000);
    assert.deepEqual(
      log.map(({ command }) => command.type),
      ['leaseCheckpoint', 'leaseRevoke'],
    );
    applyNext();
    assert.deepEqual(answers, [0]);
    applyNext();
    lessor.onRevoked(1n);
    assert.equal(lessor.remainingSeconds(1n), -1);
  });
});

describe('the lessor after an outage', () => {
  /** A new leader with instances under the leases from 1 on, of 15 s each. */
  function inherited(count = 200, prefix = '/muster/default/services/orders/') {
    const made = harness();
    for (let id = 1n; id <= count; id++) {
      made.leases.grant(id, 15);
      made.machine.apply({ type: 'put', put: { key: utf8(prefix + id), value: utf8(''), lease: id } });
    }
    made.lessor.promote();
    const pass = (ms: number) => {
      for (let left = ms; left > 0; left -= 100) {
        made.pass(100);
        while (made.log.length > 0) made.applyNext();
      }
    };
    const renew = (id: bigint) => {
      let answer: number | undefined;
      made.lessor.renew(id, (ttl) => (answer = ttl));
      return answer;
    };
    /** Lets seconds pass, in each of which the leases up to `getLast(second)` are renewed, and without a write. */
    const keep = (seconds: number, getLast: (second: number) => number) => {
      for (let second = 1; second <= seconds; second++) {
        pass(1000);
        for (let id = 1n; id <= getLast(second); id++) assert.equal(renew(id), 15, `${id} at ${second} s`);
      }
    };
    return { ...made, pass, renew, keep };
  }

  test('ends a single dead instance after its TTL, and a dead half 50 ms later for each other instance', () => {
    for (const [live, seconds] of [
      [199, 16],
      [99, 21],
    ] as const) {
      const { leases, keep } = inherited();
      keep(seconds - 1, () => live);
      assert.equal(leases.size, 200);
      keep(1, () => live);
      assert.equal(leases.size, live);
    }
  });

  test('loses nothing of a fleet that returns at 20 instances a second from its deadline on', () => {
    const { keep } = inherited(400);
    keep(40, (second) => Math.min(400, 20 * (second - 15)));
  });

  test('keeps a fleet that has returned and falls silent again, and ends a dead instance 10 s after the next return', () => {
    const { leases, keep } = inherited(1000);
    keep(1, () => 1000);
    keep(40, () => 0);
    keep(12, () => 999);
    assert.equal(leases.size, 999);
  });

  test('ends other leases on time, also while many instances are overdue', () => {
    const locks = inherited(200, '/locks/');
    locks.pass(16_000);
    assert.equal(locks.leases.size, 0);
    const { leases, lessor, pass } = inherited();
    lessor.onGranted(500n, leases.grant(500n, 17).ttlSeconds);
    pass(17_000);
    assert.deepEqual([leases.size, leases.has(500n)], [200, false]);
  });

  test('keeps no instance for more than ten further TTLs', () => {
    const { leases, lessor, pass } = inherited(500);
    pass(12_000);
    lessor.onGranted(1n, 2);
    pass(21_900);
    assert.equal(leases.has(1n), true);
    pass(100);
    assert.equal(leases.has(1n), false);
  });

  test('does not count its own stall, and gives a full TTL after a long one', () => {
    const { leases, clock, pass, renew } = inherited(200, '/locks/');
    renew(1n);
    pass(5000);
    clock.advance(45_000);
    assert.equal(renew(2n), 15, 'a renewal may come before the first tick');
    pass(14_900);
    assert.equal(leases.size, 200);
    pass(400);
    assert.equal(leases.size, 0);
  });

  test('ends leases although it stalls again and again', () => {
    const { leases, clock, pass } = inherited(200, '/locks/');
    for (let i = 0; i < 7; i++) {
      clock.advance(1500);
      pass(2000);
    }
    assert.equal(leases.size, 0);
  });
});

describe('the checkpoints of an instance with a TTL of ten minutes', () => {
  function granted(key = '/muster/default/services/orders/a') {
    const made = harness();
    made.lessor.promote();
    made.leases.grant(1n, 600);
    made.machine.apply({ type: 'put', put: { key: utf8(key), value: utf8(''), lease: 1n } });
    made.lessor.onGranted(1n, 600);
    /** Lets time pass, and returns whether a checkpoint is proposed by then. */
    const isCheckpointedAfter = (seconds: number) => {
      made.pass(1000 * seconds);
      return made.log.some(({ command }) => command.type === 'leaseCheckpoint');
    };
    return { ...made, isCheckpointedAfter };
  }

  test('begin only once it has missed a heartbeat', () => {
    const { lessor, isCheckpointedAfter } = granted();
    for (let heartbeats = 0; heartbeats < 3; heartbeats++) {
      assert.equal(isCheckpointedAfter(200), false);
      assert.equal(lessor.renewWithoutWrite(1n), 600);
    }
    assert.deepEqual([isCheckpointedAfter(299), isCheckpointedAfter(2)], [false, true]);
  });

  test('do not wait under a new leader, until the instance has renewed there', () => {
    for (const renews of [false, true]) {
      const { lessor, isCheckpointedAfter } = granted();
      lessor.demote();
      lessor.promote();
      if (renews) lessor.renewWithoutWrite(1n);
      assert.equal(isCheckpointedAfter(11), !renews);
    }
  });

  test('are later than those of any other lease', () => {
    assert.equal(granted('/locks/a').isCheckpointedAfter(11), true);
  });
});

describe('the memory of the lessor', () => {
  const YEAR = 365 * 86_400;
  const keptBytes = (flood: () => void): number => {
    collectGarbage();
    const before = process.memoryUsage().heapUsed;
    flood();
    collectGarbage();
    return process.memoryUsage().heapUsed - before;
  };

  test('does not grow with the renewals of a long lease', () => {
    const { leases, lessor } = harness();
    leases.grant(1n, YEAR);
    lessor.promote();
    const kept = keptBytes(() => {
      for (let i = 0; i < 100_000; i++) lessor.renew(1n, () => {});
    });
    assert.ok(kept < 2 ** 20, `${kept} bytes were kept`);
    assert.equal(lessor.remainingSeconds(1n), YEAR);
  });

  test('does not grow with long leases that were revoked', () => {
    const { lessor } = harness();
    lessor.promote();
    const kept = keptBytes(() => {
      for (let i = 0; i < 100_000; i++) {
        lessor.onGranted(1n, YEAR + 100 * i);
        lessor.onRevoked(1n);
      }
    });
    assert.ok(kept < 2 ** 20, `${kept} bytes were kept`);
    assert.equal(lessor.remainingSeconds(1n), -1);
  });
});
