/**
 * `node test/tools/bench/overhead/main.ts --against folder [--only calls,registrations,idle,busy,rules,sync-idle,sync-change] [--quick] [--no-register]`
 *
 * Measures what events, traffic and rules cost. The first three parts compare this checkout with another installed one, each with its own
 * SDK. `busy` compares busy callers with idle ones in this checkout, and with `--no-register` those register nothing. `rules` has two rows:
 * calls without rules against the other checkout, and calls with ten routes against none. The last two compare 20,000 imported instances with local ones. Registrations take eight minutes, and each other row about two and a half. `--quick` only shows that it runs.
 */
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { formatPairs } from '../compare.ts';
import {
  prepareBusyCallers,
  prepareCalls,
  prepareIdleFleet,
  prepareRegistrations,
  type Setup,
} from './parts.ts';
import { prepareIdleImport, prepareImportedChange } from './sync.ts';

type Measure = () => Promise<number>;

type Part = {
  readonly title: string;
  readonly target: string;
  /** The programs are started this many times, because two runs of the same code differ by what the compiler makes of it. */
  readonly starts: number;
  readonly rounds: number;
  readonly seconds: number;
  /** Fleets cannot pause, so they are measured over the same seconds. */
  readonly isConcurrent?: boolean;
  /** Returns the baseline and the candidate. */
  prepare(setup: Setup, isSwapped: boolean): Promise<readonly Measure[]>;
};

const { values } = parseArgs({
  allowNegative: true,
  options: {
    against: { type: 'string' },
    only: { type: 'string', default: 'calls,registrations,idle,busy' },
    quick: { type: 'boolean', default: false },
    register: { type: 'boolean', default: true },
  },
});

function prepareBoth(prepare: (setup: Setup) => Promise<Measure>): Part['prepare'] {
  return async (setup, isSwapped) => {
    if (!values.against) throw new Error('name another installed checkout with --against');
    const setups = [{ ...setup, checkout: values.against }, setup];
    const measures = [];
    for (const side of isSwapped ? [1, 0] : [0, 1]) measures[side] = await prepare(setups[side] as Setup);
    return measures;
  };
}

const CALLS: Part = {
  title: 'Calls by name a second',
  target: '≥ 0.97',
  starts: 6,
  // A shared machine changes its speed within seconds, so the two sides alternate quickly.
  rounds: 80,
  seconds: 0.1,
  prepare: prepareBoth(prepareCalls),
};

const PARTS: Readonly<Record<string, Part | readonly Part[]>> = {
  calls: CALLS,
  rules: [
    CALLS,
    {
      ...CALLS,
      title: 'Calls by name a second, without rules and with ten routes',
      target: '≥ 0.95',
      async prepare(setup, isSwapped) {
        const measures = [];
        for (const side of isSwapped ? [1, 0] : [0, 1])
          measures[side] = await prepareCalls(setup, side === 1);
        return measures;
      },
    },
  ],
  registrations: {
    title: 'Registrations a second on three members',
    target: '≥ 0.9',
    starts: 6,
    // One pair varies by more than the target allows. A round still spans four of the leader's writes of events.
    rounds: 10,
    seconds: 2,
    prepare: prepareBoth(prepareRegistrations),
  },
  idle: {
    title: "Idle fleet, the members' CPU in % of a core",
    target: '≤ 1.05',
    starts: 1,
    rounds: 9,
    seconds: 10,
    isConcurrent: true,
    prepare: prepareBoth(prepareIdleFleet),
  },
  'sync-idle': {
    title:
      "20,000 renewing and imported instances, the members' CPU above an empty cluster's, in % of a core",
    target: '≤ 0.05',
    starts: 1,
    rounds: 3,
    seconds: 20,
    isConcurrent: true,
    prepare: prepareIdleImport,
  },
  'sync-change': {
    title: 'A local and an imported change until a caller has it, in ms',
    target: '≤ 5',
    starts: 1,
    rounds: 5,
    seconds: 3,
    prepare: prepareImportedChange,
  },
  busy: {
    title: "Idle and busy callers, the members' CPU in % of a core",
    target: '≤ 2',
    starts: 1,
    rounds: 3,
    seconds: 10,
    async prepare(setup) {
      const measure = await prepareBusyCallers(setup);
      return [() => measure('idle'), () => measure('busy')];
    },
  },
};

async function runPart(part: Part): Promise<string> {
  const { starts, rounds, seconds } = values.quick ? { starts: 1, rounds: 1, seconds: 1 } : part;
  const checkout = fileURLToPath(new URL('../../../..', import.meta.url));
  const series: [number[], number[]] = [[], []];
  for (let start = 0; start < starts; start++) {
    await using stack = new AsyncDisposableStack();
    const setup = {
      stack,
      checkout,
      seconds,
      clients: values.quick ? 100 : 2000,
      registers: values.register,
    };
    const measures = await part.prepare(setup, start % 2 === 1);
    const measure = async (side: 0 | 1) => series[side].push(await (measures[side] as Measure)());
    for (let round = 0; round < rounds; round++) {
      if (part.isConcurrent) await Promise.all([measure(0), measure(1)]);
      else
        for (const side of (start + round) % 2 ? ([1, 0] as const) : ([0, 1] as const)) await measure(side);
      console.error(`${part.title}: ${series.map((figures) => figures.at(-1)?.toFixed(1)).join(', ')}`);
    }
  }
  return `| ${part.title} | ${formatPairs(...series)} | ${part.target} |`;
}

const chosen = values.only.split(',').flatMap((name) => {
  if (!PARTS[name]) throw new Error(`no part ${name}; there are: ${Object.keys(PARTS).join(', ')}`);
  return PARTS[name];
});
const lines = ['| what | baseline | candidate | ratio | target |', '|---|---|---|---|---|'];
for (const part of new Set(chosen)) lines.push(await runPart(part));
console.log(lines.join('\n'));
