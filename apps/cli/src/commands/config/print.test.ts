import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfigRollout } from '@muster/contract';
import type { RegistryClient } from '../../client/registry.ts';
import type { VerbCall } from '../../parser/command.ts';
import { describeCounts, describeOutcome } from '../../print/config-words.ts';
import { type CommandFailure, errorText } from '../../process/failure.ts';
import { formatDifferences } from './differences.ts';
import { requireSuccess } from './outcome.ts';
import { followChange } from './progress.ts';
import { toLayerRows } from './status.ts';

const READERS = { total: 3, taken: 3, accepted: 0, refused: 0, silent: 0, behind: 0, ahead: 0 };
const PROMOTED: ConfigRollout = {
  id: '1',
  state: 'promoted',
  done: true,
  startedAt: '',
  changedAt: '',
  layers: [{ name: 'edge', ns: 'prod', version: 4, fields: { added: [], changed: [''], removed: [] } }],
  readers: READERS,
  attention: [],
};

function end(change: Partial<ConfigRollout>, goal?: 'rolled-back'): [status: number, message?: string] {
  try {
    requireSuccess({ ...PROMOTED, ...change }, goal);
    return [0];
  } catch (error) {
    return [(error as CommandFailure).exitCode, errorText(error)];
  }
}

function compare(before: string, after: string): string {
  const values = { before: JSON.stringify(before), after: JSON.stringify(after) };
  return formatDifferences({ differences: [{ path: '', change: 'changed', ...values }] }).join('');
}

test('the status is 0 only if every reader is known to have the change', () => {
  assert.deepEqual([end({}), end({ state: 'unchanged' })], [[0], [0]]);
  for (const state of ['refused', 'silent', 'behind', 'ahead'])
    assert.equal(end({ readers: { ...READERS, taken: 2, [state]: 1 } })[0], 1, state);
  assert.equal(end({ unknown: ['m2'] })[0], 1);
  assert.equal(end({ done: false })[0], 1);
  for (const state of ['refused', 'rolled-back', 'replaced'] as const) assert.equal(end({ state })[0], 6);
});

test('readers that could not be asked get a sentence', () => {
  const [, message] = end({ unknown: ['readers that may still be reconnecting'] });
  assert.match(message ?? '', /\n {2}nothing is known of readers that may still be reconnecting$/);
});

test('a change that lacks evidence does not read as if a program had refused it', () => {
  assert.deepEqual(end({ state: 'refused', held: true, reason: 'nothing counts the answers' }), [
    6,
    'version 4 of edge in namespace prod was held back, so nothing has changed: nothing counts the answers',
  ]);
});

test('a change that the command has rolled back is a success, unless a reader may still have it', () => {
  assert.deepEqual(end({ state: 'rolled-back' }, 'rolled-back'), [0]);
  assert.equal(end({ state: 'rolled-back', readers: { ...READERS, silent: 1 } }, 'rolled-back')[0], 1);
});

test("a program's own message keeps its lines, indented and without control characters", () => {
  const reason = 'nginx: unknown directive\r\nError: \u001b[2Jtest failed\n';
  const reader = { id: 'r', ns: 'prod', service: 'edge', instance: 'e1', layers: [], reason };

  assert.deepEqual(end({ state: 'refused', attention: [{ ...reader, state: 'refused' }] }), [
    6,
    'version 4 of edge in namespace prod was refused, so nothing has changed\n' +
      '  instance e1 of edge refuses it: nginx: unknown directive\n' +
      '    Error: \\u001b[2Jtest failed',
  ]);
});

test('a text shows its changed lines, even if only their endings differ', () => {
  assert.equal(compare('a\nb\nc\nd\ne\n', 'a\nb\nc\nd\nE\n'), '@@ line 3\n  c\n  d\n- e\n+ E\n');
  assert.equal(compare('a\n', 'a\r\n'), '@@ line 1\n- a\n+ a\\u000d\n');
  assert.deepEqual(
    formatDifferences({ differences: [{ path: 'motd', change: 'added', after: '"a\\n"' }], more: 2 }),
    ['@@ motd, line 1\n', '+ a\n', 'The list leaves out 2 fields\n'],
  );
  assert.match(compare('a\n', 'a'), /No newline at end of file/);
});

test('texts that differ in thousands of lines are shown whole', () => {
  const makeText = (word: string) => Array.from({ length: 1500 }, (_, i) => `${word} ${i}`).join('\n');
  const lines = compare(makeText('old'), makeText('new')).trimEnd().split('\n');

  assert.deepEqual([lines.length, lines[1], lines.at(-1)], [3001, '- old 0', '+ new 1499']);
});

test('an outcome names its state once, and counts end with their total', () => {
  assert.equal(describeOutcome('refused', 'refused by web/web-0'), 'refused by web/web-0');
  assert.equal(describeOutcome('rolled-back', 'rolled back by hand'), 'rolled back by hand');
  assert.equal(describeOutcome('rolled-back', 'refused by web/web-0'), 'rolled-back: refused by web/web-0');
  assert.equal(describeCounts({ ...READERS, taken: 2, silent: 1 }), '2 taken and 1 silent out of 3');
});

test('a step is printed again only when there is something new to tell', async (t) => {
  const tryOn = (instance: string): ConfigRollout => ({
    ...PROMOTED,
    state: 'trial',
    done: false,
    every: 60,
    services: [{ ns: 'prod', service: 'edge', trial: [instance] }],
  });
  const polls = [tryOn('e1'), tryOn('e2'), tryOn('e2'), PROMOTED];
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const poll = async () => {
    nowMs += 11_000;
    return { status: 200, body: polls.shift(), header: () => undefined };
  };
  const lines: string[] = [];
  const call = { io: { err: (line: string) => lines.push(line) } };

  await followChange(call as unknown as VerbCall, { poll } as unknown as RegistryClient, tryOn('e1'));
  assert.deepEqual(lines, [
    'Trial, step 1 of 1, for 60 s: e1 of edge\n',
    'Trial, step 1 of 1, for 60 s: e2 of edge\n',
  ]);
});

test('a list gives no layer the change and the readers of another', () => {
  const listRows = (...namespaces: string[]) =>
    toLayerRows({
      name: 'edge',
      layers: namespaces.map((ns) => ({ name: 'edge', ns, version: 1, format: 'json', at: 'noon' })),
      rollout: { id: '1', state: 'refused' },
      readers: READERS,
    }).map((row) => row.join());

  assert.deepEqual(listRows('prod'), ['edge,prod,1,json,noon,refused,3 taken out of 3']);
  assert.deepEqual(listRows('default', 'prod'), [
    'edge,default,1,json,noon,,',
    'edge,prod,1,json,noon,,',
    'edge,(together),,,,refused,3 taken out of 3',
  ]);
});
