import assert from 'node:assert/strict';
import { test } from 'node:test';
import { soak } from '../tools/soak/soak.ts';

test('a small soak in which leadership moves: every watcher sees every event, no registration is lost', async () => {
  const settings = { minutes: 3 / 60, watchers: 60, registrations: 40, pace: 1, seed: 'smoke' };
  const { run, verdict, summary } = await soak({ settings, command: 'npm run soak', print: () => {} });
  assert.deepEqual(verdict.findings, [], summary);
  const total = (read: (counts: (typeof run.intervals)[number]['counts']) => number): number =>
    run.intervals.reduce((sum, { counts }) => sum + read(counts), 0);
  assert.ok(total(({ events }) => events) >= 54, 'events');
  assert.ok(total(({ reconnects }) => reconnects) > 0, 'watchers that come back');
  assert.ok(total(({ went }) => went) > 0, 'churn of registrations');
  assert.ok(total(({ compactions }) => compactions) > 0, 'compaction');
  assert.match(summary, /leadership from m\d to m\d in \d+ ms/);
  assert.match(summary, /all members have hash \d+/);
});
