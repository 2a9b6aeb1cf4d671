import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  findSection,
  findTables,
  PAGE,
  parseTable,
  replaceSetup,
  replaceTables,
} from '../../tools/bench/page.ts';
import { CHART, copyChart, copyFigures, README } from '../../tools/bench/readme.ts';
import { chooseSections, listSections } from '../../tools/bench/sections.ts';

const [page, readme] = [readFileSync(PAGE, 'utf8'), readFileSync(README, 'utf8')];

test("the README's figures are those of the benchmarks", () => {
  assert.equal(copyFigures(page, readme), readme, 'run node test/tools/bench/readme.ts');
  assert.equal(copyChart(page), readFileSync(CHART, 'utf8'), 'run node test/tools/bench/readme.ts');
});

test('the README says whether Muster is ahead or behind, and calls a difference under a fifth level', () => {
  for (const [own, peer, verdict] of [
    ['9000/s', '15.0 k/s', '**behind**'],
    ['15.0 k/s', '9000/s', 'ahead'],
    ['121 µs', '100 µs', '**behind**'],
    ['119 µs', '100 µs', 'level'],
    ['100 ms', '119 ms', 'level'],
    ['100 ms', '121 ms', 'ahead'],
  ]) {
    const changed = page.replace(/^(\| gRPC put, one member, durable) .*/m, `$1 | ${own} | ${peer} | |`);
    assert.equal(
      /^\| Durable puts .*/m.exec(copyFigures(changed, readme))?.[0],
      `| Durable puts over gRPC | ${own} | etcd: ${peer} | ${verdict} |`,
    );
  }
});

test('the command measures every section of the page', () => {
  const headings = listSections().map(({ heading }) => `## ${heading}`);
  assert.deepEqual(page.match(/^## .*/gm), headings);
});

test('no row of the page is there twice, and only its top names a machine', () => {
  const tables = findTables(page)
    .map(parseTable)
    .filter(([head]) => head?.[0] === 'what');
  const titles = tables.flatMap((table) => table.slice(1).map(([title = '']) => title));
  const whole = titles.filter((title) => !title.startsWith('- '));
  assert.deepEqual(whole, [...new Set(whole)]);
  assert.doesNotMatch(replaceSetup(page, ''), /Linux \d|Node \d|\d{4}-\d\d-\d\d/);
});

test("a measurement replaces only its section's tables, and all of them", () => {
  const tables = ['| first |\n| --- |\n| $& |', '| second |\n| --- |\n| 2 |', '| third |\n| --- |\n| 3 |'];
  const changed = replaceTables(page, 'Configurations', tables);
  assert.deepEqual(findTables(findSection(changed, 'Configurations')), tables);

  const earlier = findTables(findSection(page, 'Configurations'));
  assert.equal(replaceTables(changed, 'Configurations', earlier), page);
  assert.throws(() => replaceTables(page, 'Configurations', tables.slice(1)), /has 3 tables, and got 2/);
});

test('long sections run on request', () => {
  const choose = (names?: string[]): string[] => chooseSections(names).map(({ name }) => name);
  const left = listSections().filter(({ name }) => !choose().includes(name));
  assert.deepEqual(
    left.map(({ name }) => name),
    ['large-fleet', 'verdicts', 'huge-store'],
  );
  assert.deepEqual(choose(['huge-store']), ['huge-store']);
  assert.throws(() => choose(['stroe']), /no section stroe/);
});

test('the benchmarks show figures beside a peer, without targets or commits', () => {
  assert.doesNotMatch(page, /\btargets?\b|\b(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{8}\b/);
});
