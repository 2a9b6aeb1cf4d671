import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { TrialVerdict } from '../harm/trial.ts';
import { type PlanOptions, startProgress } from '../progress/plan.ts';
import { type ChangeProgress, isNamed } from '../progress/progress.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import { decide } from './decide.ts';
import type { Situation } from './decision.ts';
import { omitCutOff } from './losses.ts';
import { planEnd, planFinish, planMending, planStep } from './transitions.ts';
import { listCandidates, listReaderGroups, toGroupKey } from './trial.ts';
import { advanceTiming, listWaits, PATIENCE_MS, type Timing } from './waits.ts';

const ROUND_MS = 250;
const IDLE: TrialVerdict = { verdict: 'fine', reason: 'no calls', calls: 0, errors: 0 };
const LAYERS = [{ name: 'orders', ns: 'default', fields: { added: ['a.b', 'c'], removed: [], changed: [] } }];

function makeReader(id: string, facts: Partial<ReaderFacts> = {}): ReaderFacts {
  const service = id.replace(/-\d+$/, '');
  const instances = service === 'job' ? [] : [{ service, id }];
  const usual = { presence: 'connected', current: 'taken', proposed: 'accepted' } as const;
  return { id, ns: 'default', names: ['orders'], layers: [], instances, ...usual, ...facts };
}

const makeFleet = (service: string, count: number) =>
  Array.from({ length: count }, (_, at) => makeReader(`${service}-${at}`));

/** A change whose readers the test moves by hand. */
class Scene {
  progress: ChangeProgress;
  readers: ReaderFacts[];
  gaps: Omit<ReaderList, 'readers'> = { unknown: [], isReconnecting: false };
  verdicts = new Map<string, TrialVerdict>();
  nowMs = 0;
  #timing: Timing | undefined;

  constructor(readers: ReaderFacts[], options: PlanOptions = {}) {
    this.readers = readers;
    this.progress = startProgress(options, 0);
  }

  get trial(): string[] {
    return this.readers.map(({ id }) => id).filter((id) => isNamed(this.progress, id));
  }

  set(ids: readonly string[], facts: Partial<ReaderFacts>): void {
    this.readers = this.readers.map((reader) => (ids.includes(reader.id) ? { ...reader, ...facts } : reader));
  }

  failOver(): void {
    this.#timing = undefined;
  }

  /** Runs rounds until the progress changes, and returns the time that this took, or `undefined` after `limitMs`. */
  run(limitMs = 3_600_000): number | undefined {
    for (const startMs = this.nowMs; this.nowMs - startMs <= limitMs; this.nowMs += ROUND_MS) {
      const next = this.#runRound();
      if (!next) continue;

      this.progress = next;
      return this.nowMs - startMs;
    }
    return undefined;
  }

  /** Begins the next step, whose readers take the value. */
  step(): this {
    this.run();
    assert.equal(this.progress.state, 'trial');
    this.set(this.trial, { proposed: 'taken', trial: true });
    return this;
  }

  /** Takes away what the servers say about an open change. */
  close(current: ReaderFacts['current']): void {
    this.readers = this.readers.map(({ proposed: _, trial: _trial, ...reader }) => ({ ...reader, current }));
  }

  #runRound(): ChangeProgress | undefined {
    const { progress } = this;
    const verdicts = new Map([
      ...progress.trial.map((group) => [toGroupKey(group), IDLE] as const),
      ...this.verdicts,
    ]);
    const readerList = omitCutOff(progress, { readers: this.readers, ...this.gaps });
    const waits = listWaits(progress, readerList);
    const timing = advanceTiming(this.#timing, progress, waits, this.nowMs);
    this.#timing = timing;

    const readerGroups = listReaderGroups(progress, readerList.readers);
    const situation: Situation = { progress, readerList, readerGroups, waits, timing, verdicts };
    const rank = (isWanted: (key: string) => boolean) =>
      new Map(
        [...readerGroups].filter(([key]) => isWanted(key)).map(([key, all]) => [key, listCandidates(all)]),
      );

    const decision = decide(situation);
    if (decision.action === 'wait') return undefined;
    if (decision.action === 'finish') return planFinish(situation, LAYERS);
    if (decision.action === 'end') return planEnd(situation, LAYERS, decision, 0);
    if (decision.action === 'step') return planStep(situation, LAYERS, rank(Boolean), 0);
    return planMending(
      situation,
      rank((key) => decision.refill.includes(key)),
      decision.passOver,
    );
  }
}

describe('the offer', () => {
  test('without readers, a change is promoted and done in one transition', () => {
    const scene = new Scene([makeReader('orders-0', { presence: 'left', proposed: 'refused' })]);
    assert.equal(scene.run(), 0);
    assert.deepEqual([scene.progress.state, scene.progress.done], ['promoted', true]);
  });

  test('one refusal ends it before the others have answered, and names the instance and its reason', () => {
    const refuser = makeReader('orders-1', { proposed: 'refused', reason: 'rate: expected a number' });
    const scene = new Scene([makeReader('orders-0', { proposed: 'pending' }), refuser]);
    assert.equal(scene.run(), 0);
    assert.equal(scene.progress.reason, 'refused by orders/orders-1: rate: expected a number');
    assert.equal(scene.progress.outcome?.attention[0]?.instance, 'orders-1');
  });

  test('a reader that refuses the current value too stops a change, unless that is forced', () => {
    const readers = [
      makeReader('orders-0'),
      makeReader('web-0', { current: 'refused', proposed: 'refused' }),
    ];
    const plain = new Scene(readers);
    plain.run();
    assert.match(plain.progress.reason ?? '', /the current value is refused there too; force/);

    const forced = new Scene(readers, { force: true }).step();
    assert.deepEqual(forced.trial, ['orders-0']);
    forced.run();
    assert.equal(forced.progress.reason, 'forced, although refused by web/web-0');
  });

  test('a reader whose value stays is neither waited for nor tried', () => {
    const scene = new Scene([makeReader('orders-0', { proposed: 'same', presence: 'lost' })]);
    assert.equal(scene.run(), 0);
    assert.equal(scene.progress.state, 'promoted');
  });

  test('a silent reader is waited for once, and is then reported', () => {
    const lost = makeReader('orders-1', { presence: 'lost', proposed: 'pending' });
    const scene = new Scene([makeReader('orders-0'), lost], { now: true });
    assert.equal(scene.run(), PATIENCE_MS.urgent);

    scene.close('taken');
    scene.set(['orders-1'], { current: 'pending' });
    assert.equal(scene.run(), PATIENCE_MS.silent - PATIENCE_MS.urgent);
    assert.equal(scene.progress.outcome?.readers.silent, 1);
  });

  test('a connected reader that has let the offer pass may still answer for the promoted value', () => {
    const scene = new Scene([makeReader('orders-0', { proposed: 'pending' })]);
    assert.equal(scene.run(), PATIENCE_MS.silent);

    scene.close('pending');
    assert.equal(scene.run(), PATIENCE_MS.urgent);
    assert.equal(scene.progress.outcome?.readers.behind, 1);
  });

  test('a server that does not report holds a change for a while, and stays in its outcome', () => {
    const scene = new Scene([], { now: true });
    scene.gaps = { unknown: ['member m2'], isReconnecting: false };
    assert.equal(scene.run(), PATIENCE_MS.silent);
    assert.deepEqual(scene.progress.outcome?.unknown, ['member m2']);
  });

  test('readers that are reconnecting get the chance to refuse', () => {
    const scene = new Scene([]);
    scene.gaps = { unknown: [], isReconnecting: true };
    assert.equal(scene.run(5000), undefined);

    scene.readers = [makeReader('orders-0', { proposed: 'refused' })];
    scene.run();
    assert.equal(scene.progress.state, 'refused');
  });

  test('readers that keep starting do not hold a change for ever', () => {
    const scene = new Scene([], { now: true });
    do scene.readers = [makeReader(`orders-${scene.nowMs}`, { proposed: 'pending' })];
    while (scene.run(0) === undefined && scene.nowMs < 60_000);
    assert.equal(scene.nowMs, 2 * PATIENCE_MS.silent);
  });

  test('a check may take minutes, and the time behind another change does not count', () => {
    const scene = new Scene([makeReader('orders-0', { proposed: 'busy' })]);
    assert.equal(scene.run(2 * PATIENCE_MS.slow), undefined);

    scene.set(['orders-0'], { proposed: 'checking' });
    assert.equal(scene.run(), PATIENCE_MS.slow - ROUND_MS);
  });

  test('a new field is ignored only if every reader has dropped it', () => {
    const first = makeReader('orders-0', { ignored: ['a', 'c.typo', 'old'] });
    const second = makeReader('orders-1', { ignored: ['a.b', 'c.typo', 'old'] });
    assert.deepEqual(new Scene([first, second]).step().progress.ignored, ['a.b', 'c.typo']);
    assert.equal(new Scene([first, makeReader('orders-1')]).step().progress.ignored, undefined);
  });
});

describe('the trial', () => {
  test('has a tenth of each service and at least one, and grows step by step', () => {
    const readers = [...makeFleet('orders', 25), ...makeFleet('web', 1), ...makeFleet('job', 3)];
    assert.deepEqual(new Scene(readers).step().trial, ['orders-0', 'orders-1', 'web-0', 'job-0']);

    const scene = new Scene(makeFleet('orders', 10), { steps: [20, 50, 100], every: '1m' }).step();
    assert.equal(scene.trial.length, 2);
    assert.equal(scene.step().trial.length, 5);
    assert.equal(scene.run(), 60_000);
    assert.equal(scene.progress.state, 'promoted');
  });

  test('counts a process that is an instance of two services in both', () => {
    const instances = [
      { service: 'orders', id: 'both' },
      { service: 'web', id: 'both' },
    ];
    const scene = new Scene([makeReader('orders-0'), makeReader('both', { instances }), makeReader('web-0')]);
    assert.deepEqual(scene.step().trial, ['orders-0', 'web-0']);
  });

  test("a step's time runs from when its readers have taken the value, and again after a failover", () => {
    const scene = new Scene(makeFleet('orders', 3)).step();
    scene.set(scene.trial, { proposed: 'taking' });
    assert.equal(scene.run(120_000), undefined);

    scene.set(scene.trial, { proposed: 'taken' });
    assert.equal(scene.run(9000), undefined);
    scene.failOver();
    assert.equal(scene.run(), 10_000);
  });

  const HARMS: [string, Partial<ReaderFacts>, number, RegExp][] = [
    [
      'fails',
      { proposed: 'failed', reason: 'exit 1' },
      0,
      /^orders\/orders-0 failed with the new value: exit 1$/,
    ],
    ['crashes', { presence: 'lost' }, PATIENCE_MS.crashed, /lost its connection/],
    ['hangs', { proposed: 'accepted' }, PATIENCE_MS.silent, /did not confirm/],
    ['never comes up', { proposed: 'taking' }, PATIENCE_MS.slow, /did not confirm/],
  ];
  for (const [what, facts, afterMs, reason] of HARMS)
    test(`is rolled back if its reader ${what}, even if it is forced`, () => {
      const scene = new Scene(makeFleet('orders', 3), { force: true, every: 1 }).step();
      scene.set(scene.trial, facts);
      assert.equal(scene.run(), afterMs);
      assert.equal(scene.progress.state, 'rolled-back');
      assert.match(scene.progress.reason ?? '', reason);
    });

  test('does not count the time in which its reader is missing, and goes on when that returns', () => {
    const scene = new Scene(makeFleet('orders', 3)).step();
    const all = scene.readers;
    assert.equal(scene.run(4000), undefined);

    scene.readers = all.slice(1);
    assert.equal(scene.run(8000), undefined);

    scene.readers = all;
    assert.equal(scene.run(), 6000 - ROUND_MS);
    assert.equal(scene.progress.state, 'promoted');
  });

  test('does not count the time for which the elected server was frozen', () => {
    const scene = new Scene(makeFleet('orders', 3)).step();
    assert.equal(scene.run(4000), undefined);

    scene.nowMs += 20_000;
    assert.equal(scene.run(), 10_000);
  });

  const FAULTS: [string, (scene: Scene) => unknown][] = [
    ['vanishes with its server', (scene) => scene.readers.shift()],
    ['is dropped by its server', (scene) => scene.set(scene.trial, { presence: 'lost', wasCutOff: true })],
    ['is silent after a lapse', (scene) => scene.set(scene.trial, { proposed: 'accepted', wasCutOff: true })],
  ];
  for (const [what, strike] of FAULTS)
    test(`replaces a reader that ${what}, and is rolled back if the next one crashes`, () => {
      const scene = new Scene(makeFleet('orders', 3)).step();
      assert.equal(scene.run(9000), undefined);

      strike(scene);
      assert.equal(scene.run(), PATIENCE_MS.silent);
      assert.deepEqual([scene.progress.state, scene.trial], ['trial', ['orders-1']]);
      scene.set(scene.trial, { proposed: 'taken' });
      assert.equal(scene.run(9000), undefined);

      scene.set(scene.trial, { presence: 'lost' });
      scene.run();
      assert.match(scene.progress.reason ?? '', /orders-1 lost its connection/);
    });

  test('is not promoted if the only instance vanishes with its server', () => {
    const scene = new Scene(makeFleet('orders', 1)).step();
    scene.readers = [];
    while (scene.progress.state === 'trial') assert.notEqual(scene.run(), undefined);
    assert.deepEqual([scene.progress.state, scene.progress.held], ['rolled-back', true]);
  });

  test('is rolled back by the verdict on one service, and done when its readers are back', () => {
    const scene = new Scene([...makeFleet('orders', 3), ...makeFleet('web', 3)]).step();
    scene.verdicts.set('default//web', { verdict: 'harm', reason: 'calls fail', calls: 9, errors: 9 });
    assert.equal(scene.run(), 0);
    assert.equal(scene.progress.reason, 'web: calls fail');

    scene.close('taken');
    scene.set(['web-0'], { current: 'taking' });
    assert.equal(scene.run(60_000), undefined);

    scene.set(['web-0'], { current: 'taken' });
    assert.equal(scene.run(), 0);
    assert.equal(scene.progress.done, true);
  });

  test('is rolled back if a reader that starts meanwhile refuses the value', () => {
    const scene = new Scene(makeFleet('orders', 3)).step();
    scene.readers.push(makeReader('web-0', { proposed: 'refused' }));
    scene.run();
    assert.deepEqual([scene.progress.state, scene.progress.reason], ['rolled-back', 'refused by web/web-0']);
  });

  test('goes on without a reader that has left', () => {
    const scene = new Scene(makeFleet('orders', 20)).step();
    assert.equal(scene.run(5000 - ROUND_MS), undefined);

    scene.set(['orders-0'], { presence: 'left' });
    scene.run();
    assert.deepEqual(scene.trial, ['orders-1']);
    assert.equal(scene.run(), 5000);
  });

  for (const [service, state] of [
    ['orders', 'rolled-back'],
    ['job', 'promoted'],
  ] as const)
    test(`takes others twice when all its readers of ${service} have left, and is then ${state}`, () => {
      const scene = new Scene(makeFleet(service, 5)).step();
      for (const next of [1, 2]) {
        scene.set(scene.trial, { presence: 'left' });
        assert.deepEqual(scene.step().trial, [`${service}-${next}`]);
        assert.equal(scene.run(9000), undefined);
      }

      scene.set(scene.trial, { presence: 'left' });
      while (scene.progress.state === 'trial') assert.notEqual(scene.run(), undefined);
      assert.equal(scene.progress.state, state);
    });
});

test('a reader that is still taking a promoted value when the time is up is behind', () => {
  const scene = new Scene(makeFleet('orders', 2), { now: true });
  scene.run();
  scene.close('taking');
  scene.set(['orders-0'], { current: 'taken', presence: 'lost' });
  assert.equal(scene.run(), PATIENCE_MS.slow);

  const counts = { total: 2, taken: 1, accepted: 0, refused: 0, silent: 0, behind: 1, ahead: 0 };
  assert.deepEqual(scene.progress.outcome?.readers, counts);
});

test('a plan that cannot be carried out is refused', () => {
  const plans = [
    { steps: [50, 25] },
    { steps: [100] },
    { steps: [0] },
    { every: 0 },
    { now: true, every: 5 },
  ];
  for (const plan of plans) assert.throws(() => startProgress(plan, 0), { code: 'BAD_REQUEST' });
});
