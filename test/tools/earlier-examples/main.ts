/**
 * `node test/tools/earlier-examples/main.ts [--only PATTERN] [--folder FOLDER] [--without-steps]`
 *
 * Tries the examples in the documents of the last release on the last commit. A clone gets those documents and `apps/examples`, takes the
 * changelog's steps that `release.ts` lists, and runs the tests of `runners.ts`. Every example is also searched for commands, flags and
 * fields that have gone. It needs what the stress tier needs. It exits with 1 if an example fails, or has neither a runner nor
 * a row in `reasons.ts`.
 *
 * `--only` is a regular expression for a runner's file and tests. `--folder` keeps the installed clone for the next run.
 * `--without-steps` shows what fails for a user who has not read the changelog.
 */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { read } from '../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { type Block, listEarlierBlocks, readEarlier } from './blocks.ts';
import { checkOut, takeStep } from './checkout.ts';
import { findReason } from './reasons.ts';
import { UPGRADE_STEPS } from './release.ts';
import { listRemovedNames, mayUse } from './removed-names.ts';
import { RUNNERS, type Runner, runsBlock } from './runners.ts';

type Outcome = 'passed' | 'failed' | 'skipped';

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    folder: { type: 'string' },
    'without-steps': { type: 'boolean', default: false },
  },
});
const folder = resolve(flags.folder ?? temporaryDirectory('earlier-examples'));
const toTitle = ({ file, tests = '' }: Runner): string => `${file} ${tests}`.trimEnd();

function run(runner: Runner): Outcome {
  const script = runner.isStress ? 'test:stress' : 'test';
  const selection = runner.tests === undefined ? [] : [`--test-name-pattern=${runner.tests}`];
  // An empty name selects all pages of the operator's guide.
  const options = { cwd: folder, env: { ...process.env, GUIDE_PAGE: '' }, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(
    'npm',
    ['run', script, '--', ...selection, runner.file],
    options,
  );
  const [summary = '', passed, skipped] = /^(\d+) tests passed, (\d+) skipped.*/m.exec(stdout) ?? [];
  console.log(`${toTitle(runner)}: ${summary}`);
  if (status === 0 && Number(passed) > 0 && skipped === '0') return 'passed';

  console.log(stdout + stderr);
  return status === 0 ? 'skipped' : 'failed';
}

function describe(block: Block, outcomes: ReadonlyMap<Runner, Outcome>): string {
  const runners = RUNNERS.filter((runner) => runsBlock(runner, block));
  const own = runners.map((runner) => outcomes.get(runner));
  if (own.includes('failed')) return 'have a runner that failed';
  if (own.includes('passed')) return 'passed';
  if (runners.length > 0) return 'have a runner that did not run';
  return findReason(block) ?? 'have neither a runner nor a reason';
}

function countLanguages(blocks: readonly Block[]): string {
  const groups = [...Map.groupBy(blocks, ({ language }) => language)];
  return groups.map(([language, { length }]) => `${length} ${language}`).join(', ');
}

checkOut(folder);
const steps = flags['without-steps'] ? [] : UPGRADE_STEPS;
for (const step of steps) takeStep(folder, step);

const selected = RUNNERS.filter((runner) => new RegExp(flags.only).test(toTitle(runner)));
const outcomes = new Map(selected.map((runner) => [runner, run(runner)]));

const blocks = listEarlierBlocks();
const removed = listRemovedNames(readEarlier, read);
const outdated = blocks.flatMap(({ page, code }) =>
  removed.filter((name) => mayUse(code, name)).map(({ words }) => `${page} uses ${words}, which has gone.`),
);
const unexplained = blocks
  .filter((block) => !RUNNERS.some((runner) => runsBlock(runner, block)) && !findReason(block))
  .map(({ page, code }) => `${page} has an example with neither a runner nor a reason:\n${code}`);
const faults = [...outdated, ...unexplained];

console.log(
  `\nThe documents have ${blocks.length} examples. Steps taken from the changelog: ${steps.length}.`,
);
for (const [state, group] of Map.groupBy(blocks, (block) => describe(block, outcomes)))
  console.log(`${group.length} ${state}: ${countLanguages(group)}.`);
for (const fault of faults) console.log(fault);
const hasPassed = faults.length === 0 && outcomes.values().every((outcome) => outcome === 'passed');
process.exitCode = hasPassed ? 0 : 1;
