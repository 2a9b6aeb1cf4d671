/** Locks under every order of answers, deliveries, give-ups and lost leases that fast-check thinks of. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { Scheduler } from 'fast-check';
import { fc } from '../../../../test/support/fast-check.ts';
import { SEED, scaleRuns } from '../../../../test/support/stress.ts';
import { StoreApi } from '../../test/store-api.ts';
import type { EtcdApi } from '../api/etcd-api.ts';
import { createConcurrency } from './concurrency.ts';

const LEASES = 4;
const name = utf8('q');
const QUEUE = { key: utf8('q/'), rangeEnd: utf8('q0') } as const;

type Step = { readonly type: 'lock' | 'giveUp' | 'unlock' | 'lose' | 'iterate'; readonly who: number };

const step: fc.Arbitrary<Step> = fc.record({
  type: fc.constantFrom('lock', 'lock', 'lock', 'giveUp', 'unlock', 'unlock', 'lose', 'iterate', 'iterate'),
  who: fc.integer({ min: 1, max: LEASES }),
});

/** A store whose calls are carried out, and answered, when the scheduler says. */
function delayed(api: StoreApi, scheduler: Scheduler): EtcdApi {
  const slow = new Set(['txn', 'range', 'deleteRange', 'leaseGrant', 'leaseRevoke']);
  return new Proxy(api, {
    get(target, property) {
      const member = Reflect.get(target, property, target) as unknown;
      if (typeof member !== 'function') return member;
      const bound = member.bind(target) as (...args: unknown[]) => unknown;
      if (!slow.has(String(property))) return bound;
      return async (...args: unknown[]) => {
        await scheduler.schedule(Promise.resolve(), `${String(property)} begins`);
        const [result] = await Promise.allSettled([bound(...args)]);
        await scheduler.schedule(Promise.resolve(), `${String(property)} is answered`);
        if (result.status === 'rejected') throw result.reason;
        return result.value;
      };
    },
  });
}

class Run {
  readonly #clock = new ManualClock();
  readonly #api = new StoreApi(this.#clock);
  readonly #scheduler: Scheduler;
  readonly #recipes;
  /** By lease: how to give up, while a call waits. */
  readonly #waiting = new Map<number, AbortController>();
  readonly #holders = new Map<number, Uint8Array>();
  readonly #lost = new Set<number>();
  readonly #unlocked = new Set<number>();
  readonly #calls: Promise<void>[] = [];
  #failure: unknown;
  #pending = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#recipes = createConcurrency(delayed(this.#api, scheduler));
  }

  async all(steps: readonly Step[]): Promise<void> {
    for (let id = 1; id <= LEASES; id++) await this.#api.leaseGrant({ id: BigInt(id), ttlSeconds: 600 });
    for (const each of steps) {
      await this.#take(each);
      await this.#iterate(1);
      if (this.#failure !== undefined) throw this.#failure;
    }
    for (const [, controller] of this.#waiting) controller.abort();
    for (;;) {
      for (const who of [...this.#holders.keys()]) await this.#take({ type: 'unlock', who });
      if (this.#pending === 0 && this.#holders.size === 0) break;
      await this.#iterate(20);
    }
    await Promise.all(this.#calls);
    if (this.#failure !== undefined) throw this.#failure;
    assert.deepEqual((await this.#api.range(QUEUE)).kvs, []);
    assert.equal(this.#api.hub.stats().watchers, 0);
  }

  async #take({ type, who }: Step): Promise<void> {
    if (type === 'lock') this.#lock(who);
    if (type === 'giveUp') {
      this.#waiting.get(who)?.abort();
      // The next try need not wait for the end of this one.
      this.#waiting.delete(who);
    }
    const key = this.#holders.get(who);
    if (type === 'unlock' && key !== undefined) {
      this.#holders.delete(who);
      const { kvs } = this.#api.machine.range({ key });
      assert.ok(kvs.length === 1 || this.#unlocked.has(who), 'who holds keeps its key');
      this.#unlocked.add(who);
      this.#follow(this.#recipes.unlock({ key }).then(() => {}));
    }
    if (type === 'lose' && !this.#lost.has(who)) {
      this.#lost.add(who);
      this.#holders.delete(who);
      await this.#api.leaseRevoke({ id: BigInt(who) });
    }
    if (type === 'iterate') await this.#iterate(6);
  }

  #lock(who: number): void {
    // One call per lease: two of them are one holder.
    if (this.#waiting.has(who) || this.#holders.has(who)) return;
    const controller = new AbortController();
    this.#waiting.set(who, controller);
    const call = this.#recipes.lock({ name, lease: BigInt(who) }, { signal: controller.signal });
    const forget = (): void => {
      if (this.#waiting.get(who) === controller) this.#waiting.delete(who);
    };
    const done = call.then(
      ({ key }) => {
        forget();
        if (!this.#lost.has(who)) this.#hold(who, key);
      },
      (error) => {
        forget();
        const { code } = KvError.from(error);
        const expected = this.#lost.has(who)
          ? ['CANCELED', 'SESSION_EXPIRED', 'LEASE_NOT_FOUND']
          : ['CANCELED'];
        // A release that was still under way may meet the entry that the same lease has taken anew.
        if (!expected.includes(code)) assert.equal(code, 'SESSION_EXPIRED');
      },
    );
    this.#follow(done);
  }

  #follow(call: Promise<void>): void {
    this.#pending++;
    const failed = (error: unknown): void => void (this.#failure ??= error);
    this.#calls.push(call.catch(failed).finally(() => this.#pending--));
  }

  #hold(who: number, key: Uint8Array): void {
    const { kvs } = this.#api.machine.range({ ...QUEUE, sortTarget: 'create', sortOrder: 'ascend' });
    // An unlock of the same lease that was still under way may have taken the key along.
    if (!kvs.some((kv) => kv.lease === BigInt(who))) {
      assert.ok(this.#unlocked.has(who), 'who is told that it holds has a key');
      return;
    }
    assert.equal(utf8Text(kvs[0]?.key ?? new Uint8Array()), utf8Text(key), 'the oldest key holds');
    this.#holders.set(who, key);
    const alive = [...this.#holders.values()].filter((held) =>
      kvs.some((kv) => utf8Text(kv.key) === utf8Text(held)),
    );
    assert.equal(alive.length, 1, 'one holder at a time');
  }

  async #iterate(n: number): Promise<void> {
    for (let i = 0; i < n; i++) {
      this.#clock.advance(1);
      if (this.#scheduler.count() > 0) await this.#scheduler.waitOne();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

test(`never two holders, the oldest first, no key left behind (seed ${SEED})`, async () => {
  await fc.assert(
    fc.property(
      fc.scheduler(),
      fc.array(step, { minLength: 5, maxLength: 40, size: 'max' }),
      (scheduler, steps) => new Run(scheduler).all(steps),
    ),
    { numRuns: Number(process.env.RUNS ?? scaleRuns(300)) },
  );
});
