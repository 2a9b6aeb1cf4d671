import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { IS_STRESS, SEED } from '../../../support/stress.ts';
import { CONFIG_BUGS } from '../../planted/configs.ts';
import * as excuses from './excuses.ts';
import { runConfigsSeed } from './run.ts';
import { PROMISES } from './world.ts';

const SEEDS = IS_STRESS ? 10_000 : 15;
const read = (page: string) => readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8');
const GUARANTEES = read('reference/guarantees.md');
const [SECTION = ''] = /^### Excuses for changes.*?^#/ms.exec(read('internals/testing.md')) ?? [];

test(`changes of configurations keep their promises in ${SEEDS} simulated clusters`, async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { violation } = await runConfigsSeed(seed);
    assert.equal(violation, undefined, `replay with: npm run sim:configs -- --from ${seed} --seeds 1`);
  }
});

test('a seed gives the same run each time', async () => {
  for (let seed = 1; seed <= 3; seed++)
    assert.deepEqual(await runConfigsSeed(seed), await runConfigsSeed(seed));
});

test('every promise has a planted bug, and stands in the guarantees', () => {
  assert.deepEqual(new Set(CONFIG_BUGS.map(({ invariant }) => invariant)), new Set(Object.keys(PROMISES)));
  for (const promise of Object.values(PROMISES)) assert.ok(GUARANTEES.includes(promise), promise);
});

test('the page on testing explains every excuse, and no other', () => {
  const tables = Object.entries(excuses).filter(([name]) => name.endsWith('_EXCUSES'));
  const names = tables.flatMap(([, table]) => Object.keys(table));
  assert.deepEqual(new Set(SECTION.match(/(?<=^\| [^|]*`)[a-z-]+/gm)), new Set(names));
});

test("the page on testing has the simulator's numbers", () => {
  for (const ms of Object.values(excuses.LIMITS)) assert.ok(SECTION.includes(` ${ms / 1000} s`), `${ms} ms`);
});
