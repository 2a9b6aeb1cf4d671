/** The chaos run in short: three members in namespaces of their own, one partition, one kill, and every oracle. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { SEED } from '../../support/stress.ts';
import { cannotRun, startWorld } from '../../tools/chaos/sandbox.ts';

const seed = String(SEED);
const refused = cannotRun();

test(`a partition and a kill between real members (SEED=${seed})`, {
  skip: refused ?? false,
  timeout: 120_000,
}, async (t) => {
  const options = { seed, members: 3, minutes: 0.1, smoke: true, dir: temporaryDirectory('chaos') };
  const world = startWorld(options, 'pipe');
  let output = '';
  for (const stream of [world.stdout, world.stderr]) {
    stream?.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  }
  t.after(() => world.stdin?.end());
  const [code] = await once(world, 'exit');
  assert.equal(code, 0, output);
  for (const kind of ['partition', 'kill']) {
    assert.match(output, new RegExp(`${kind} +1 \\(1 felt\\)`), output);
  }
  assert.match(output, /violations\n {2}none/, output);
  const checked = Number(/operations checked +(\d+)/.exec(output)?.[1]);
  assert.ok(checked > 100, `only ${checked} operations checked:\n${output}`);
});
