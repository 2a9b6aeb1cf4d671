import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { test } from 'node:test';
import { OWN_BUGS } from '../power-cut/planted.ts';
import { CALL_BUGS } from './calls.ts';
import { CATALOGUE } from './catalogue.ts';
import { CONFIG_BUGS } from './configs.ts';
import { FLEET_BUGS } from './fleet.ts';
import { readOutcome, rowOf, table } from './outcome.ts';
import { plant } from './planted.ts';
import { SUPERVISOR_BUGS } from './supervisor.ts';

const textOf = (file: string) => readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');

test("every planted bug fits today's sources, and what it makes of them parses", () => {
  for (const planted of [
    ...CATALOGUE,
    ...OWN_BUGS,
    ...FLEET_BUGS,
    ...CALL_BUGS,
    ...SUPERVISOR_BUGS,
    ...CONFIG_BUGS,
  ]) {
    for (const file of new Set(planted.edits.map((edit) => edit.file))) {
      const text = textOf(file);
      const result = plant(text, planted, file);
      assert.notEqual(result, text, planted.id);
      stripTypeScriptTypes(result);
    }
  }
});

test('there are many, each under a name of its own and of a known kind', () => {
  const ids = CATALOGUE.map(({ id }) => id);
  assert.equal(new Set(ids).size, ids.length);
  assert.ok(ids.length >= 48, `${ids.length} planted bugs`);
  for (const { id, what, source, edits, oracle } of CATALOGUE) {
    assert.match(id, /^[a-z0-9]+(-[a-z0-9]+)*$/);
    assert.ok(what.endsWith('.') && source !== '' && edits.length > 0 && oracle.length > 0, id);
    for (const { file } of edits) assert.match(file, /^packages\/(raft|kv|member|disk)\/src\//);
  }
});

test('an edit that does not fit is an error, not a bug that is not there', () => {
  const [planted] = CATALOGUE;
  assert.ok(planted);
  const [edit] = planted.edits;
  assert.ok(edit);
  assert.throws(() => plant('', planted, edit.file), /stands 0 times/);
  assert.throws(() => plant(`${edit.find}\n${edit.find}`, planted, edit.file), /stands 2 times/);
});

test('what the simulator found is held against who ought to find it', () => {
  const planted = CATALOGUE.find(({ oracle }) => oracle.length === 1 && oracle[0] === 'raft');
  assert.ok(planted);
  const read = (failed: unknown) =>
    rowOf(
      planted,
      readOutcome(`noise\n${JSON.stringify({ seeds: 9, failed })}\n`, { error: '', seconds: 1, from: 3 }),
    );
  assert.equal(read(null).verdict, 'missed');
  const caught = read({ seed: 7, oracle: 'raft', text: 'two leaders' });
  assert.deepEqual([caught.verdict, caught.seeds, caught.seed], ['caught', 5, 7]);
  assert.equal(read({ seed: 7, oracle: 'watch', text: 'gap' }).verdict, 'by another');
  const killed = rowOf(planted, readOutcome('', { error: 'SIGKILL', seconds: 1, from: 3 }));
  assert.deepEqual([killed.verdict, killed.seeds, killed.text], ['missed', 0, 'no result: SIGKILL']);
  assert.match(table([caught, killed]), /raft +5 +1\.0 s {2}caught\n.*missed +no result: SIGKILL$/);
});
