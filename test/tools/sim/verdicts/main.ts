/**
 * `npm run sim:verdicts` prints how many canaries and trials of each kind are rolled back.
 *
 *   --only PATTERN    selects kinds by their names
 *   --seeds N         the number of worlds of each kind (100)
 *   --from SEED       the first seed (1)
 *   --without RULE    takes one of the judge's rules out, to show what it buys
 *   --wrong           also prints each wrong verdict
 */
import { parseArgs } from 'node:util';
import { RULES, type Rule } from '../../../../packages/verdicts/src/rules.ts';
import { KINDS } from './kinds.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '.' },
    seeds: { type: 'string', default: '100' },
    from: { type: 'string', default: '1' },
    without: { type: 'string' },
    wrong: { type: 'boolean' },
  },
});

if (values.without !== undefined) {
  const at = RULES.findIndex(({ name }) => name === values.without);
  if (at < 0) throw new Error(`--without: expected one of ${RULES.map(({ name }) => name).join(', ')}`);
  (RULES as Rule[]).splice(at, 1);
}

const seeds = Array.from({ length: Number(values.seeds) }, (_, at) => Number(values.from) + at);
for (const [name, { isBad, run }] of Object.entries(KINDS)) {
  if (!new RegExp(values.only).test(name)) continue;

  const runs = seeds.map((seed) => {
    const outcome = run(seed);
    if (values.wrong && outcome.isRolledBack !== isBad) console.log(`  ${seed} ${outcome.story}`);
    return outcome;
  });
  const count = runs.filter(({ isRolledBack }) => isRolledBack).length;
  const right = runs.filter(({ isRolledBack }) => isRolledBack === isBad).map(({ seconds }) => seconds);
  const median = right.sort((a, b) => a - b)[right.length >> 1];
  const percent = ((100 * count) / runs.length).toFixed(2);
  console.log(
    `${name}: ${count} of ${runs.length} rolled back (${percent} %), right after ${median} s in the median`,
  );
}
