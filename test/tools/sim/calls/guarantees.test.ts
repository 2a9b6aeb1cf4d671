/** The simulator checks what the guarantees say, and each of its checks can fail. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CALL_BUGS } from '../../planted/calls.ts';
import * as excuses from './excuses.ts';
import { INVARIANTS } from './invariants.ts';
import { LIMITS } from './limits.ts';

const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8');
const PAGE = read('../../../../docs/internals/testing.md');
const SECTION = PAGE.slice(PAGE.indexOf('### Excuses for calls'), PAGE.indexOf('### Excuses for changes'));
const inSeconds = (ms: number) => `${ms / 1000} s`;

test('every invariant has a planted bug', () => {
  assert.deepEqual(new Set(CALL_BUGS.map(({ invariant }) => invariant)), new Set(Object.keys(INVARIANTS)));
});

test('the page on testing explains every excuse, and no other', () => {
  const tables = Object.entries(excuses).filter(([name]) => name.endsWith('_EXCUSES'));
  const names = tables.flatMap(([, table]) => Object.keys(table));
  assert.deepEqual(new Set(SECTION.match(/(?<=^\| [^|]*`)[a-z-]+/gm)), new Set(names));
});

test("the page on testing has the simulator's numbers", () => {
  const { probe, badCalls, search, budget, weights, latency, overhead } = LIMITS;
  const phrases: Record<keyof typeof LIMITS, string> = {
    newsMs: `learns of an instance within ${inSeconds(LIMITS.newsMs)} `,
    reconnectMs: `is back within ${inSeconds(LIMITS.reconnectMs)} `,
    welcomeMs: `waits up to ${inSeconds(LIMITS.welcomeMs)} for a frozen member`,
    frozenMs: `needs up to ${inSeconds(LIMITS.frozenMs)} to leave a frozen member`,
    burstMs: `needs ${LIMITS.burstMs} ms more`,
    connectDelayMs: `gone takes ${LIMITS.connectDelayMs} ms`,
    repeats: `repeated at most ${LIMITS.repeats} times`,
    budget: `holds at least ${budget.most} repeats and second connections, and regains ${budget.perSecond} a second`,
    probe: `takes up to ${inSeconds(probe.takesMs)}, and the next begins within ${inSeconds(probe.pauseMs)}`,
    badCalls: `Within ${inSeconds(badCalls.windowMs)}, it gets at most ${badCalls.hung} if it hangs, ${badCalls.failing} if it fails all calls, and ${badCalls.flaky} if`,
    search: `more than ${search.covered} bad instances, each further one can cost ${search.calls} calls`,
    comparisonMs: `For ${inSeconds(LIMITS.comparisonMs)} after a request that fails everywhere`,
    badOperations: `failed ${LIMITS.badOperations} different operations`,
    crashes: `ends at most ${LIMITS.crashes} of them`,
    canaryDeviations: `its share by ${LIMITS.canaryDeviations} standard deviations`,
    weights: `by 1/${1 / weights.part} of that part or of the rest, whichever is less, plus ${weights.deviations} standard deviations`,
    latency: `${latency.median} times, and the 99th percentile ${latency.p99} times`,
    overhead: `${100 * overhead.spare} % of a slow caller's spare time, and make its median latency ${overhead.median} times`,
    healedMs: `at most ${inSeconds(LIMITS.healedMs)} to recover`,
  };
  const text = SECTION.replaceAll('\n', ' ');
  for (const phrase of [
    ...Object.values(phrases),
    `${search.hungRounds} more rounds of ${search.calls} calls`,
  ])
    assert.ok(text.includes(phrase), phrase);
});

test('the checks import only types from the product', () => {
  for (const file of ['call', 'excuses', 'invariants', 'knowledge', 'limits'])
    assert.doesNotMatch(read(`${file}.ts`), /^import (?!type )[^;]*'(@muster|\.\.)\//m, file);
});
