import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { copyFigures, PAGE, README } from '../../tools/bench/readme.ts';

const [page, readme] = [readFileSync(PAGE, 'utf8'), readFileSync(README, 'utf8')];

test("the README's figures are those of the benchmarks", () => {
  assert.equal(copyFigures(page, readme), readme, 'run node test/tools/bench/readme.ts');
});

test('the README says whether Muster is ahead or behind, and calls a difference under a fifth level', () => {
  for (const [figures, verdict] of [
    ['9000/s | etcd: 15.0 k/s', '**behind**'],
    ['15.0 k/s | etcd: 9000/s', 'ahead'],
    ['121 µs | Envoy: 100 µs', '**behind**'],
    ['119 µs | Envoy: 100 µs', 'level'],
    ['100 ms | etcd: 119 ms', 'level'],
    ['100 ms | etcd: 121 ms', 'ahead'],
  ]) {
    const changed = page.replace(/^\| Registrations .*/m, `| Work | ${figures} |`);
    assert.equal(
      /^\| Work .*/m.exec(copyFigures(changed, readme))?.[0],
      `| Work | ${figures} | ${verdict} |`,
    );
  }
});

test('the benchmarks show figures beside a peer, without targets or commits', () => {
  assert.doesNotMatch(page, /\btargets?\b|\b(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{8}\b/);
});
