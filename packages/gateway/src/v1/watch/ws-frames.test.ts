import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countParses, nested } from '../../../test/parses.ts';
import { serveV1, Watcher } from '../../../test/v1-harness.ts';

test('a frame of very many levels is refused without being parsed', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  const watcher = await Watcher.open(server.port);
  const parses = countParses(t, '[[');
  watcher.send(`{"t":"sub","id":"a","sel":${nested(30_000)}}`);
  assert.match(String((await watcher.next('err')).problem.detail), /levels/);
  assert.equal(parses(), 0);
});
