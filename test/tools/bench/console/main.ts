/**
 * `node test/tools/bench/console/main.ts --against FOLDER [--write]`
 *
 * Measures how soon the overview shows 20,000 instances, in turn with another build of the page that shows 3,000. FOLDER is
 * that build's `apps/dashboard/dist`. With `--write` the result goes into `docs/benchmarks.md`.
 */
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Console, startConsole } from '../../../interop/browser/console/harness.ts';
import { fleet } from '../../../support/fleet.ts';
import { median } from '../median.ts';
import { HEADINGS, writePart } from '../page.ts';
import { machine } from '../report.ts';

const ROUNDS = 15;

const { values } = parseArgs({ options: { against: { type: 'string' }, write: { type: 'boolean' } } });
assert(values.against, '--against: expected the folder of another build, such as ../old/apps/dashboard/dist');

/** Returns the milliseconds from the navigation to the painted services, in a profile with an empty cache. */
async function load(world: Console): Promise<number> {
  const page = await world.open('');
  const mark = await page.waitForFunction(() => performance.getEntriesByName('services-shown')[0]?.startTime);
  const shownMs = Number(await mark.jsonValue());
  await page.close();
  return shownMs;
}

const [own, other] = [
  await startConsole(1),
  await startConsole(1, [`--dashboard-dir=${resolve(values.against)}`]),
];
await own.admin.putAll(fleet(20_000));
await other.admin.putAll(fleet(3_000));
const rounds: (readonly [own: number, other: number])[] = [];
for (let round = 0; round <= ROUNDS; round++) rounds.push([await load(own), await load(other)]);
await Promise.all([own.close(), other.close()]);

function row(name: string, some: typeof rounds): string {
  const [ownMs, otherMs] = [median(some.map(([ms]) => ms)), median(some.map(([, ms]) => ms))];
  return `| ${name} | ${ownMs.toFixed(0)} ms | ${otherMs.toFixed(0)} ms | ${(ownMs / otherMs).toFixed(2)} x |`;
}

const text = `${HEADINGS.console}

This is the time until Chromium has painted the services, with an empty cache and services of 20 instances. The console loads only
their counts, whereas the page before it loaded every instance. Written by \`node test/tools/bench/console/main.ts --against FOLDER --write\`
on ${machine()}.

| visit | the console, 20,000 instances | the page before it, 3,000 instances | ratio |
| --- | --- | --- | --- |
${row('the first, at which the member loads its catalog', rounds.slice(0, 1))}
${row(`the median of ${ROUNDS} more, in turn`, rounds.slice(1))}
`;
console.log(text);
if (values.write) writePart('console', text);
