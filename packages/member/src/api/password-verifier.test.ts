import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import { QUEUE_MAX } from './login-backoff.ts';
import { PasswordVerifier } from './password-verifier.ts';

/** Returns a hasher that counts its calls and finishes them when the test says so. */
const WAITING_MAX = LIMITS.passwordChecks.capacity;
const WAITING_PER_SOURCE_MAX = Math.ceil(0.9 * WAITING_MAX);

function counting() {
  const count = { running: 0, most: 0, verified: 0, hashed: 0 };
  let held: (() => void)[] = [];
  let isHeld = false;
  const work = async (): Promise<void> => {
    count.most = Math.max(count.most, ++count.running);
    if (isHeld) await new Promise<void>((resolve) => held.push(resolve));
    count.running--;
  };
  return {
    count,
    hold: () => {
      isHeld = true;
    },
    release: () => {
      isHeld = false;
      for (const go of held) go();
      held = [];
    },
    hasher: {
      atOnce: 2,
      digest: (text: string) => text,
      hash: async (password: string) => {
        count.hashed++;
        await work();
        return `#${password}`;
      },
      verify: async (password: string, hashed: string) => {
        count.verified++;
        await work();
        return hashed === `#${password}`;
      },
    },
  };
}

async function settle(clock: ManualClock, promise: Promise<unknown>): Promise<number> {
  const startMs = clock.nowMs();
  let done = false;
  promise.then(
    () => (done = true),
    () => (done = true),
  );
  for (let i = 0; i < 10_000 && !done; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (!done) clock.advance(10);
  }
  assert.ok(done);
  return clock.nowMs() - startMs;
}

test('right is right, wrong is wrong, and a name that nobody has costs the same look', async () => {
  const clock = new ManualClock();
  const { hasher, count } = counting();
  const guard = new PasswordVerifier(clock, hasher);
  assert.equal(await guard.check('ann', 'x', '#x'), true);
  assert.equal(await guard.check('ann', 'y', '#x'), false);
  const before = count.verified;
  assert.equal(await guard.check('nobody', 'x', undefined), false);
  assert.equal(await guard.check('nobody', '', undefined), false);
  assert.equal(count.verified, before + 2);
  assert.equal(count.hashed, 1);
});

test('guesses become slower, whoever is guessed at, until one is right; others do not wait', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  for (const [name, hashed] of [
    ['ann', '#x'],
    ['nobody', undefined],
  ] as const) {
    const waits: number[] = [];
    for (let i = 0; i < 12; i++) waits.push(await settle(clock, guard.check(name, 'wrong', hashed)));
    assert.deepEqual(waits.slice(0, 3), [0, 0, 0]);
    for (let i = 4; i < 12; i++) assert.ok((waits[i] as number) >= (waits[i - 1] as number), waits.join());
    assert.ok((waits[11] as number) >= 900 && (waits[11] as number) <= 1100, waits.join());
  }
  assert.equal(await settle(clock, guard.check('bob', 'x', '#x')), 0);
  await settle(clock, guard.check('ann', 'wrong', '#x'));
  assert.ok((await settle(clock, guard.check('ann', 'x', '#x'))) >= 900);
  assert.equal(await settle(clock, guard.check('ann', 'x', '#x')), 0);
});

test('few hashes run at once, few checks wait for a name and not many in all; what waits is done', async () => {
  const clock = new ManualClock();
  const { hasher, count, hold, release } = counting();
  const guard = new PasswordVerifier(clock, hasher);
  await guard.check('first', 'x', '#x');
  hold();
  const outcomes: Promise<string>[] = [];
  const check = (name: string, password = 'x') =>
    outcomes.push(
      guard.check(name, password, '#x').then(
        (right) => String(right),
        (error) => (error as KvError).code,
      ),
    );
  // Four attempts are being checked and do not count as waiting.
  const asked = QUEUE_MAX + 4;
  for (let i = 0; i < asked + 2; i++) check('ann', `${i}`);
  for (let i = 0; i < WAITING_MAX; i++) check(`user ${i}`);
  await new Promise((resolve) => setImmediate(resolve));
  release();
  await settle(clock, Promise.all(outcomes));
  const codes = await Promise.all(outcomes);
  const ofAnn = codes.slice(0, asked + 2);
  assert.ok(ofAnn.filter((code) => code === 'TOO_MANY_LOGINS').length >= 2, ofAnn.join());
  assert.equal(codes.filter((code) => code === 'true').length, WAITING_PER_SOURCE_MAX - asked - 2);
  assert.equal(count.most, 2);
  const after = guard.check('ann', 'x', '#x');
  await settle(clock, after);
  assert.equal(await after, true);
});

test('a hasher that fails gives its place back, and is asked again', async () => {
  const clock = new ManualClock();
  let broken = true;
  const guard = new PasswordVerifier(clock, {
    atOnce: 2,
    digest: (text) => text,
    hash: async () => {
      if (broken) throw new KvError('INTERNAL');
      return '#';
    },
    verify: async () => {
      if (broken) throw new KvError('INTERNAL');
      return true;
    },
  });
  for (let i = 0; i < 2 * WAITING_MAX; i++) await assert.rejects(guard.check('ann', 'x', '#x'));
  broken = false;
  assert.equal(await guard.check('ann', 'x', '#x'), true);
});

test('guesses from elsewhere, from one place or from many, do not keep the owner out', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  const attack = (source: string) => guard.check('ann', 'wrong', '#x', source).catch(() => false);
  for (let i = 0; i < 20; i++) void attack('10.0.0.1');
  await settle(clock, attack('10.0.0.1'));
  assert.equal(await settle(clock, guard.check('ann', 'x', '#x', '10.0.0.2')), 0);

  // A source that has logged in before does not wait, whatever the others do.
  for (let round = 0; round < 20; round++) {
    const guesses = Array.from({ length: 99 }, (_, i) => attack(`10.0.1.${i}`));
    assert.equal(await settle(clock, guard.check('ann', 'x', '#x', '10.0.0.2')), 0, `round ${round}`);
    await settle(clock, Promise.all(guesses));
  }
});

test('many places together are slowed, too', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  for (let i = 0; i < 60; i++) await settle(clock, guard.check('ann', 'wrong', '#x', `10.0.0.${i}`));
  const waited = await settle(clock, guard.check('ann', 'wrong', '#x', '10.0.1.1'));
  assert.ok(waited >= 150 && waited <= 250, `${waited}`);
  assert.equal(await settle(clock, guard.check('bob', 'x', '#x', '10.0.1.1')), 0);
});

test('one source takes a part of the places alone, and a network of IPv6 is one source', async () => {
  const clock = new ManualClock();
  const { hasher, hold, release } = counting();
  const guard = new PasswordVerifier(clock, hasher);
  await guard.check('first', 'x', '#x');
  hold();
  const codes: string[] = [];
  const check = (name: string, source: string) =>
    guard.check(name, 'x', '#x', source).then(
      (right) => codes.push(String(right)),
      (error) => codes.push((error as KvError).code),
    );
  const all = Array.from({ length: WAITING_MAX }, (_, i) =>
    check(`user ${i}`, `2001:db8::${i.toString(16)}`),
  );
  all.push(check('user 1', '2001:db8:0:1::1'), check('user 2', '10.0.0.1'));
  await new Promise((resolve) => setImmediate(resolve));
  release();
  await Promise.all(all);
  assert.equal(codes.filter((code) => code === 'true').length, WAITING_PER_SOURCE_MAX + 2);
});

test('fifty services with one password behind one address all get in, by one hash, and later by none', async () => {
  const clock = new ManualClock();
  const { hasher, count } = counting();
  const guard = new PasswordVerifier(clock, hasher);
  const logins = () =>
    Promise.all(Array.from({ length: 50 }, () => guard.check('svc', 'x', '#x', '10.0.0.1')));
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(new Set(await logins()), new Set([true]));
    assert.equal(count.verified, 1);
  }
  assert.equal(await guard.check('svc', 'x', '#another', '10.0.0.1'), false);
  clock.advance(601_000);
  assert.equal(await settle(clock, guard.check('svc', 'x', '#x', '10.0.0.1')), 0);
  assert.equal(count.verified, 3);
});

test('instances that log in together from their own addresses need one hash for each user', async () => {
  const { hasher, count } = counting();
  const guard = new PasswordVerifier(new ManualClock(), { ...hasher, atOnce: 1 });
  const logins = Array.from({ length: 200 }, (_, i) =>
    guard.check(`user ${i % 10}`, 'x', '#x', `10.0.0.${i}`),
  );
  assert.ok((await Promise.all(logins)).every(Boolean));
  assert.equal(count.verified, 10);
});

test('a guesser keeps nobody out behind his own address', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  const guesses = Array.from({ length: 300 }, (_, i) =>
    guard.check('root', `guess ${i}`, '#x', '10.0.0.1').catch(() => false),
  );
  const honest = Array.from({ length: 100 }, (_, i) => guard.check(`svc ${i}`, 'x', '#x', '10.0.0.1'));
  assert.equal(await settle(clock, Promise.all(honest)), 0);
  assert.deepEqual(new Set(await Promise.all(honest)), new Set([true]));
  await settle(clock, Promise.all(guesses));
});

test('what is remembered of a right password does not answer guesses any faster', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  assert.equal(await guard.check('ann', 'x', '#x', '10.0.0.2'), true);
  for (let i = 0; i < 12; i++) await settle(clock, guard.check('ann', `guess ${i}`, '#x', '10.0.0.1'));
  assert.ok((await settle(clock, guard.check('ann', 'x', '#x', '10.0.0.1'))) >= 900);
  assert.equal(await settle(clock, guard.check('ann', 'x', '#x', '10.0.0.2')), 0);
});

test('a right password gets its turn among guesses at the same name behind the same address', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  const pause = (ms: number) => new Promise<void>((resolve) => void clock.schedule(ms, resolve));
  let guesses = 0;
  let looked = 0;
  let isOver = false;
  const guesser = async (): Promise<void> => {
    while (!isOver) {
      const answer = guard.check('svc', `guess ${guesses++}`, '#x', '10.0.0.1');
      await answer.then(
        () => looked++,
        () => pause(500),
      );
    }
  };
  const all = Array.from({ length: 300 }, guesser);
  await settle(clock, pause(10_000));
  for (let round = 0; round < 3; round++) {
    const services = () => guard.check('svc', 'x', '#x', '10.0.0.1');
    // These clients retry when they are refused, as etcd's do.
    const patient = async (): Promise<boolean> => {
      for (;;) {
        try {
          return await services();
        } catch {
          await pause(100);
        }
      }
    };
    const waited = await settle(clock, Promise.all(Array.from({ length: 50 }, patient)));
    assert.ok(waited <= 2000, `${waited} ms`);
    await settle(clock, pause(2000));
  }
  assert.ok(looked < 150, `${looked} guesses in some 20 s`);
  isOver = true;
  await settle(clock, Promise.all(all));
});

test('one who logs in beside twenty that guess at his name is not refused', async () => {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  let guesses = 0;
  let isOver = false;
  const guesser = async (): Promise<void> => {
    while (!isOver) await guard.check('svc', `guess ${guesses++}`, '#x', '10.0.0.1');
  };
  const all = Array.from({ length: 20 }, guesser);
  for (let round = 0; round < 5; round++) {
    await settle(clock, new Promise<void>((resolve) => void clock.schedule(7000 + 130 * round, resolve)));
    const login = guard.check('svc', 'x', '#x', '10.0.0.1');
    assert.ok((await settle(clock, login)) <= 5000);
    assert.equal(await login, true);
  }
  isOver = true;
  await settle(clock, Promise.all(all));
});

test('names of megabytes are not kept', async () => {
  const kept: string[] = [];
  const { hasher } = counting();
  const guard = new PasswordVerifier(new ManualClock(), {
    ...hasher,
    digest: (text) => {
      kept.push(text);
      return `${kept.length}`;
    },
  });
  const name = 'n'.repeat(1_000_000);
  assert.equal(await guard.check(name, 'x', undefined, '10.0.0.1'), false);
  assert.equal(kept[0], name);
  assert.ok((kept[1] as string).length < 100);
});

/** Ann's password is remembered, and guesses at other names from address `a` keep the hasher busy. */
async function crowded(others: number, caller?: { aborted: boolean }) {
  const clock = new ManualClock();
  const { hasher, count, hold, release } = counting();
  const guard = new PasswordVerifier(clock, hasher);
  await guard.check('ann', 'x', '#x', 'home');
  count.verified = 0;
  hold();
  const ask = (...asked: Parameters<PasswordVerifier['check']>) =>
    guard.check(...asked).catch((error: KvError) => error.code);
  const flood = Array.from({ length: others }, (_, i) => ask(`name ${i}`, 'y', undefined, 'a', caller));
  await new Promise((resolve) => setImmediate(resolve));
  const finish = () => {
    release();
    return settle(clock, Promise.all(flood));
  };
  return { clock, count, ask, finish };
}

for (const [others, fate] of [
  [WAITING_PER_SOURCE_MAX, 'are refused'],
  [10, 'still wait'],
] as const) {
  for (const [guesses, getSource] of [
    [3, () => 'a'],
    [30, (i: number) => `b${i}`],
  ] as const) {
    test(`a remembered password cannot be guessed at full speed by ${guesses} guesses that ${fate}`, async () => {
      const { ask, finish } = await crowded(others);
      const more = others === WAITING_PER_SOURCE_MAX && guesses === 30 ? WAITING_MAX - others : 0;
      for (let i = 0; i < more; i++) void ask(`name ${i}`, 'y', undefined, 'c');
      for (let i = 0; i < guesses; i++) void ask('ann', `guess ${i}`, '#x', getSource(i));
      const unanswered = () => new Promise((resolve) => setImmediate(resolve, 'waits'));
      await unanswered();
      assert.notEqual(await Promise.race([ask('ann', 'x', '#x', getSource(guesses)), unanswered()]), true);
      assert.equal(await ask('ann', 'x', '#x', 'home'), true);
      await finish();
    });
  }
}

test('the passwords of clients that have gone are not checked, unless they were sent again', async () => {
  const caller = { aborted: false };
  const { count, ask, finish } = await crowded(100, caller);
  const first = ask('bob', 'z', '#z', 'a', caller);
  void ask('bob', 'z', '#z', 'a');
  caller.aborted = true;
  await finish();
  assert.deepEqual([await first, count.verified], [true, 3]);
});

test('a password that nobody has sent for a long time is not checked', async () => {
  const { clock, count, ask, finish } = await crowded(100);
  const first = ask('bob', 'z', '#z', 'a');
  clock.advance(8000);
  void ask('bob', 'z', '#z', 'a');
  clock.advance(8000);
  await finish();
  assert.deepEqual([await first, count.verified], [true, 3]);
});

test('abandoned logins with the right password do not keep new addresses from the cache', async () => {
  const caller = { aborted: false };
  const { count, ask, finish } = await crowded(10);
  const fleet = Array.from({ length: 30 }, (_, i) => ask('bob', 'z', '#z', `b${i}`, caller));
  caller.aborted = true;
  await finish();
  assert.deepEqual(new Set(await Promise.all(fleet)), new Set(['TOO_MANY_LOGINS']));
  count.verified = 0;
  for (let i = 0; i < 5; i++) assert.equal(await ask('bob', 'z', '#z', `c${i}`), true);
  assert.equal(count.verified, 1);
});

/** Returns how long a client that retries needs to log in while `sources` send each wrong password twenty times. */
async function loginBesideRepeaters(sources: readonly string[], everyMs: number): Promise<number> {
  const clock = new ManualClock();
  const guard = new PasswordVerifier(clock, counting().hasher);
  const pause = (ms: number) => new Promise<void>((resolve) => void clock.schedule(ms, resolve));
  const attack = (): void => {
    for (const source of sources)
      for (let i = 0; i < 20; i++) guard.check('ann', `${clock.nowMs()}`, '#x', source).catch(() => {});
    clock.schedule(everyMs, attack);
  };
  attack();
  await settle(clock, pause(12_000));
  const logIn = async (): Promise<void> => {
    while (!(await guard.check('ann', 'x', '#x', '10.0.0.1').catch(() => false))) await pause(1000);
  };
  return settle(clock, logIn());
}

test('wrong passwords that are repeated from elsewhere do not keep a newcomer out', async () => {
  const waited = await loginBesideRepeaters(['10.0.0.2', '10.0.0.3', '10.0.0.4'], 250);
  assert.ok(waited <= 1000, `${waited} ms`);
});

test('wrong passwords that are repeated behind its own address do not keep out a client that retries', async () => {
  for (const everyMs of [140, 10]) {
    const waited = await loginBesideRepeaters(['10.0.0.1'], everyMs);
    assert.ok(waited <= 8000, `${waited} ms`);
  }
});
