/** What a change demands of its trial, and what it says about it. A driver runs on a made-up list of readers, with a made-up evaluator. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ServiceTrial, TrialEvaluator, TrialVerdict } from '../harm/trial.ts';
import { type PlanOptions, startProgress } from '../progress/plan.ts';
import { type ChangeProgress, isNamed, isOpen } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import { summarize } from '../readers/status.ts';
import type { ChangeRecord } from '../store/records.ts';
import { describeChange } from './describe.ts';
import { Driver, type RolloutHost } from './driver.ts';

const ROUND_MS = 250;

function makeFleet(service: string, count: number, facts: Partial<ReaderFacts> = {}): ReaderFacts[] {
  return Array.from({ length: count }, (_, at) => {
    const id = `${service}-${at}`;
    const usual = { presence: 'connected', current: 'taken', proposed: 'accepted' } as const;
    return {
      id,
      ns: 'default',
      names: ['orders'],
      layers: [],
      instances: [{ service, id }],
      ...usual,
      ...facts,
    };
  });
}

/** Readers that take what they are given at once. */
class Scene {
  change: ChangeRecord;
  readers: ReaderFacts[];
  nowMs = 0;
  /** The instances to which callers report calls. */
  seen: string[] = [];
  judge: (trial: ServiceTrial) => Partial<TrialVerdict> = () => ({});
  /** The trial readers after each transition, and the `isDeploying` of each ranking. */
  readonly trials: string[] = [];
  readonly rankings: boolean[] = [];
  readonly #driver: Driver;

  constructor(readers: ReaderFacts[], options: PlanOptions = {}) {
    this.readers = readers;
    this.change = {
      id: '1',
      startedAt: '',
      layers: [],
      progress: startProgress(options, 0),
      modRevision: 1,
      order: 1,
    };

    const evaluator: TrialEvaluator = {
      rank: async (_, ids, isDeploying) => {
        this.rankings.push(isDeploying);
        return ids.map((id) => ({ id, isSeen: this.seen.includes(id) }));
      },
      evaluate: async (trial) => {
        const verdict = trial.overtimeMs < 0 ? 'wait' : 'fine';
        return { verdict, reason: 'figures', calls: 0, errors: 0, ...this.judge(trial) };
      },
    };
    const clock = { nowMs: () => this.nowMs, wallMs: () => 0 };
    this.#driver = new Driver({
      evaluator,
      findHiding: async () => [],
      store: { clock, session: { context: { log: { info() {} } } } },
      table: { records: {}, getChange: () => this.change },
      readers: { gather: async () => this.#gatherReaderList() },
      writer: { advance: async (_: ChangeRecord, progress: ChangeProgress) => this.#advance(progress) },
    } as unknown as RolloutHost);
  }

  set(id: string, facts: Partial<ReaderFacts>): void {
    this.readers = this.readers.map((reader) => (reader.id === id ? { ...reader, ...facts } : reader));
  }

  /** Runs rounds until the change has ended or the time is up, and describes it. */
  async run(untilMs = 600_000) {
    for (; this.nowMs < untilMs; this.nowMs += ROUND_MS) {
      await this.#driver.runRound(this.change);
      if (!isOpen(this.change.progress)) break;
    }
    return describeChange(this.change, summarize(this.#gatherReaderList(), []));
  }

  #gatherReaderList() {
    const readers = this.readers.map((reader): ReaderFacts => {
      const takes = reader.proposed === 'accepted' && isNamed(this.change.progress, reader.id);
      return takes ? { ...reader, proposed: 'taken' } : reader;
    });
    return { readers, unknown: [], isReconnecting: false };
  }

  #advance(progress: ChangeProgress): boolean {
    this.change = { ...this.change, progress };
    const ids = this.readers.map(({ id }) => id).filter((id) => isNamed(progress, id));
    if (progress.state === 'trial') this.trials.push(ids.join());
    return true;
  }
}

describe('a trial that the calls do not reach', () => {
  test('moves to another instance, begins its step again, and never returns to the first', async () => {
    const scene = new Scene(makeFleet('orders', 10), { steps: [10, 30] });
    scene.judge = ({ instances }) =>
      instances.includes('orders-0') && scene.nowMs >= 5000 ? { verdict: 'untried' } : { calls: 5 };

    assert.equal((await scene.run()).state, 'promoted');
    assert.deepEqual(scene.trials, ['orders-0', 'orders-1', 'orders-1,orders-2,orders-3']);
    assert.deepEqual(scene.rankings, [false, true, false]);
    assert.equal(scene.nowMs, 25_000 + 2 * ROUND_MS);
  });

  for (const [count, trials] of [
    [1, 1],
    [2, 2],
    [8, 3],
  ] as const)
    test(`is rolled back after ${trials} of ${count} instances`, async () => {
      const scene = new Scene(makeFleet('orders', count), { force: true, minCalls: 0 });
      scene.judge = () => ({ verdict: 'untried' });

      const { state, held, reason } = await scene.run();
      assert.deepEqual([state, held, scene.trials.length], ['rolled-back', true, trials]);
      assert.match(reason ?? '', /^orders: no call reached the new value/);
    });

  test('moves on if its reader deregisters the instance, and goes on reading', async () => {
    const scene = new Scene(makeFleet('orders', 3));
    scene.judge = ({ instances }) => (instances.includes('orders-1') ? { verdict: 'harm' } : {});
    await scene.run(1000);

    scene.set('orders-0', { instances: [] });
    assert.equal((await scene.run()).reason, 'orders: figures');
    assert.deepEqual(scene.trials, ['orders-0', 'orders-1']);
  });

  test('stays with a reader that registers its first instance', async () => {
    const scene = new Scene(makeFleet('orders', 3, { instances: [] }));
    await scene.run(1000);

    scene.set('orders-0', { instances: [{ service: 'orders', id: 'orders-0' }] });
    assert.deepEqual([(await scene.run()).state, scene.trials], ['promoted', ['orders-0']]);
  });

  test('is rolled back if no reader of a service is left, but not if the change no longer alters its value', async () => {
    const end = async (facts: Partial<ReaderFacts>) => {
      const scene = new Scene([...makeFleet('orders', 1), ...makeFleet('web', 2)]);
      await scene.run(1000);
      scene.set('orders-0', facts);
      return scene.run();
    };
    assert.match((await end({ presence: 'left' })).reason ?? '', /^orders: .* no other was there to try it/);
    assert.equal((await end({ proposed: 'same' })).state, 'promoted');
  });
});

describe('the evidence', () => {
  test('adds up the steps, and names the services without calls', async () => {
    const scene = new Scene([...makeFleet('orders', 8), ...makeFleet('worker', 2)], { steps: [10, 25] });
    scene.judge = ({ service, step }) => (service === 'orders' ? { calls: 106, errors: step } : {});

    const { evidence, services } = await scene.run();
    assert.equal(
      evidence,
      'tried by 2 of 8 instances, with 212 calls and 1 error, but no call has tried the value at worker',
    );
    const figures = services?.map(({ tried, instances, calls, errors }) => [tried, instances, calls, errors]);
    assert.deepEqual(figures, [
      [2, 8, 212, 1],
      [1, 2, 0, 0],
    ]);
  });

  test('does not sound tried without calls, without readers or without a trial', async () => {
    const idle = await new Scene(makeFleet('orders', 8)).run();
    assert.equal(idle.state, 'promoted');
    assert.match(
      idle.evidence ?? '',
      /1 of 8 instances, but no instance got a call.*no call has tried the value$/,
    );

    assert.match((await new Scene([]).run()).evidence ?? '', /^not tried, because no running reader/);
    assert.match((await new Scene(makeFleet('orders', 8), { now: true }).run()).evidence ?? '', /^not tried/);
  });

  test('is absent from a record of 1.0.0-rc.3', async () => {
    const scene = new Scene([]);
    const trial = [{ ns: 'default', service: 'orders', readers: ['a'], names: ['orders-0'] }];
    scene.change = {
      ...scene.change,
      progress: { ...scene.change.progress, state: 'promoted', step: 1, trial },
    };

    const { evidence, services } = await scene.run(0);
    assert.deepEqual(
      [evidence, services],
      [undefined, [{ ns: 'default', service: 'orders', trial: ['orders-0'] }]],
    );
  });
});

describe('a busy service whose answers nobody counts', () => {
  const makeBusyFleet = () => makeFleet('orders', 3, { isUncounted: true });
  const ADVICE = /answers of orders .*Prometheus counter.*`trial: health`.*--trial health.*--now/;

  test('holds the change before anybody has taken it', async () => {
    const scene = new Scene([...makeBusyFleet(), ...makeFleet('web', 2)], { force: true });
    const { state, held, done, reason } = await scene.run();
    assert.deepEqual([state, held, done, scene.trials], ['refused', true, true, []]);
    assert.match(reason ?? '', ADVICE);
  });

  test('tries it on an instance that some source can see', async () => {
    const scene = new Scene(makeBusyFleet());
    scene.seen = ['orders-2'];
    scene.judge = () => ({ calls: 1 });
    assert.deepEqual([(await scene.run()).state, scene.trials], ['promoted', ['orders-2']]);
  });

  test('has it rolled back if that shows only during the trial', async () => {
    const scene = new Scene(makeFleet('orders', 3));
    await scene.run(1000);
    scene.readers = makeBusyFleet();

    const { state, held, reason } = await scene.run();
    assert.deepEqual([state, held], ['rolled-back', true]);
    assert.match(reason ?? '', ADVICE);
  });

  for (const options of [{ now: true }, { skipsTrial: true }, { minCalls: 0 }])
    test(`does not hold a change with ${JSON.stringify(options)}`, async () => {
      assert.equal((await new Scene(makeBusyFleet(), options).run()).state, 'promoted');
    });
});

describe('a demand for calls', () => {
  const run = async (minCalls: number, every: number) => {
    const scene = new Scene([...makeFleet('orders', 3), ...makeFleet('web', 3)], { minCalls, every });
    scene.judge = () => ({ calls: Math.floor(scene.nowMs / 1000) });
    const { state, reason } = await scene.run();
    return [state, Math.floor(scene.nowMs / 1000), reason];
  };

  test('is met by all services together, and prolongs the last step until then', async () => {
    assert.deepEqual(await run(40, 20), ['promoted', 20, undefined]);
    assert.deepEqual(await run(60, 20), ['promoted', 30, undefined]);
  });

  test('rolls the change back after another step, which lasts at least 10 s', async () => {
    const advice = 'that the change demands; give it more time with --every, or more instances with --steps';
    assert.deepEqual(await run(99, 20), ['rolled-back', 40, `the trial got 80 of the 99 calls ${advice}`]);
    assert.deepEqual(await run(99, 1), ['rolled-back', 11, `the trial got 22 of the 99 calls ${advice}`]);
  });

  test('is refused if no instance could meet it, and together with now', async () => {
    for (const readers of [[], makeFleet('job', 2, { instances: [] })]) {
      const { state, held } = await new Scene(readers, { minCalls: 1 }).run();
      assert.deepEqual([state, held], ['refused', true]);
    }
    assert.throws(() => startProgress({ now: true, minCalls: 1 }, 0), /either now.*minCalls/);
  });
});
