import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type Command, StateMachine } from '@muster/kv';
import { MemoryEngine } from '@muster/kv/testing';
import { startQuotaCompaction } from './quota-compactor.ts';

const QUOTA = 1_000_000;
const NOSPACE = { memberId: 1n, alarm: 'nospace' } as const;

/** A real state machine, whose compactor starts with `start`. */
function createStore() {
  const clock = new ManualClock();
  const engine = new MemoryEngine();
  const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1, quotaBytes: QUOTA });
  let index = 0;
  const apply = (command: Command) => {
    const outcome = machine.apply(command);
    while (!machine.compactStep());
    machine.flushMeta();
    engine.commit(++index);
    return 'error' in outcome ? outcome.error.code : undefined;
  };
  const compact = (revision: number) => apply({ type: 'compact', revision, physical: true });
  const tick = async (count = 1) => {
    for (let done = 0; done < count; done++) {
      clock.advance(100);
      await nextTurn();
    }
  };
  const put = (key: string, bytes: number) =>
    apply({ type: 'put', put: { key: utf8(key), value: new Uint8Array(bytes) } });
  const raiseAlarm = () => apply({ type: 'alarm', action: 'activate', ...NOSPACE });
  return {
    machine,
    compact,
    tick,
    put,
    raiseAlarm,
    remove: (key: string) => apply({ type: 'deleteRange', deleteRange: { key: utf8(key) } }),
    keptRevisions: () => machine.currentRevision - machine.compactRevision,
    start(isLeader = true) {
      const target = {
        isLeader: () => isLeader,
        store: () => machine,
        compact: async (revision: number) => assert.equal(compact(revision), undefined),
        disarm: async () => void apply({ type: 'alarm', action: 'deactivate', ...NOSPACE }),
      };
      startQuotaCompaction(QUOTA, clock, target, { info() {}, warn() {} });
    },
    /** Writes one key of a hundredth of the quota, once for each reading. */
    async rewrite(count: number) {
      for (let done = 0; done < count; done++) {
        assert.equal(put('state', QUOTA / 100), undefined);
        await tick();
      }
    },
    fill(toKey: (index: number) => string) {
      for (let written = 0; put(toKey(written), QUOTA / 100) === undefined;) written++;
      raiseAlarm();
    },
  };
}

describe('history under the quota', () => {
  it('stays whole while there is room', async () => {
    const store = createStore();
    store.start();
    await store.rewrite(40);
    assert.equal(store.machine.compactRevision, -1);
  });

  it('yields its older half to a writer that never stops', async () => {
    const store = createStore();
    store.start();
    await store.rewrite(50);
    for (let round = 0; round < 300; round++) {
      await store.rewrite(1);
      assert.ok(store.keptRevisions() >= 20, `${store.keptRevisions()} revisions are kept`);
    }
  });

  it('is shorter, but not gone, when current values take most of the quota', async () => {
    const store = createStore();
    store.start();
    for (let index = 0; index < 70; index++) store.put(`key${index}`, QUOTA / 100);
    await store.rewrite(200);
    assert.ok(store.keptRevisions() >= 5, `${store.keptRevisions()} revisions are kept`);
  });

  it('yields by bytes, also when large writes follow many small ones', async () => {
    const store = createStore();
    for (let index = 0; index < 2000; index++) store.put('small', 1);
    store.start();
    await store.rewrite(300);
  });

  it("is the leader's to compact", async () => {
    const store = createStore();
    store.start(false);
    await store.rewrite(80);
    assert.equal(store.machine.compactRevision, -1);
  });
});

describe('the alarm NOSPACE', () => {
  it('ends in a store that was opened full of history, which keeps its newer part', async () => {
    const store = createStore();
    store.fill(() => 'state');
    store.start();
    await store.tick(10);
    assert.deepEqual(store.machine.alarms(), []);
    assert.ok(store.keptRevisions() >= 20, `${store.keptRevisions()} revisions are kept`);
    await store.rewrite(200);
  });

  it("stays while current values fill the store, and etcd's recipe still mends that", async () => {
    const store = createStore();
    store.start();
    store.fill((index) => `key${index}`);
    await store.tick(30);
    assert.deepEqual(store.machine.alarms(), [NOSPACE]);

    for (let index = 0; index < 50; index++) store.remove(`key${index}`);
    assert.equal(store.compact(store.machine.currentRevision), undefined);
    await store.tick(30);
    assert.deepEqual(store.machine.alarms(), [NOSPACE], 'the operator disarms it');
  });

  it('stays if somebody has raised it in a store with room', async () => {
    const store = createStore();
    store.start();
    await store.rewrite(60);
    await store.tick(601);
    store.raiseAlarm();
    await store.tick(30);
    assert.deepEqual(store.machine.alarms(), [NOSPACE]);
  });
});
