import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { copyFigures, PAGE, README } from '../../tools/bench/readme.ts';

const [page, readme] = [readFileSync(PAGE, 'utf8'), readFileSync(README, 'utf8')];

test("the README's figures are those of the benchmarks", () => {
  assert.equal(copyFigures(page, readme), readme, 'run node test/tools/bench/readme.ts');
});

test('the README says so if Muster falls behind', () => {
  const slower = page.replace(/(?<=^\| Registrations +\| )\S+/m, '1/s');
  assert.match(copyFigures(slower, readme), /^\| Registrations \| 1\/s \| etcd: \S+ \| \*\*behind\*\* \|$/m);
});

test('the benchmarks show figures beside a peer, without targets or commits', () => {
  assert.doesNotMatch(page, /\btargets?\b|\b(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{8}\b/);
});
