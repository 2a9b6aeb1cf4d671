/**
 * `node test/tools/bench/verdicts/main.ts [--quick]`
 *
 * Counts the rollbacks of simulated canaries and trials. The results depend only on the seeds, and take over an hour.
 */
import { parseArgs } from 'node:util';
import { KINDS, type Kind } from '../../sim/verdicts/kinds.ts';
import { formatTable } from '../page.ts';

/** Nobody may tune a rule on these seeds. */
const FIRST_SEED = 7_000_001;

/** Each row has a kind, its number of seeds, and how many of those the two judges of 1.0.0-rc.3 have rolled back, if that was measured. */
const ROWS: readonly (readonly [kind: string, seeds: number, before?: number])[] = [
  ['trial, noisy: harmless', 10_000],
  ['canary: equal', 10_000],
  ['canary: repair', 300, 0],
  ['canary: defect', 2000, 1967],
  ['canary: slow bodies or other answers', 500, 491],
  ['canary: worse than a broken version', 500, 500],
  ['canary: traded defect', 200, 200],
  ['visitors: defect', 500, 485],
  ...(
    [
      ['all calls fail', 499, 474],
      ['a third of the calls fail', 479, 389],
      ['one operation fails', 491, 428],
      ['all calls get 403', 500, 479],
      ['all calls are redirected', 498, 468],
      ['connections are refused', 498, 473],
      ['one operation hangs', 456, 331],
      ['all calls hang', 494, 389],
      ['calls take five times as long', 449, 282],
    ] as const
  ).flatMap(([defect, calm, noisy]) => [
    [`trial, calm: ${defect}`, 500, calm] as const,
    [`trial, noisy: ${defect}`, 500, noisy] as const,
  ]),
];

const { values: flags } = parseArgs({ options: { quick: { type: 'boolean' } } });
const formatShare = (count: number, seeds: number): string => `${((100 * count) / seeds).toFixed(2)} %`;

const rows = ROWS.map(([kind, all, before]) => {
  const seeds = flags.quick ? 1 : all;
  const runs = Array.from({ length: seeds }, (_, at) => (KINDS[kind] as Kind).run(FIRST_SEED + at));
  const count = runs.filter(({ isRolledBack }) => isRolledBack).length;
  return [
    kind,
    String(seeds),
    formatShare(count, seeds),
    before === undefined ? '' : formatShare(before, all),
  ];
});
console.log(formatTable([['kind', 'seeds', 'rolled back', 'by 1.0.0-rc.3'], ...rows]));
