import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { runSeeds, type SeedTally } from '../../tools/sim/seeds.ts';

test('several threads find what one finds', async () => {
  const all = async (jobs: number) => {
    const tallies: SeedTally[] = [];
    for await (const tally of runSeeds(5, 4, jobs)) tallies.push(tally);
    return tallies;
  };
  assert.deepEqual(await all(2), await all(1));
});

test('a seed that fails is shrunk to a short story, and the command beside it replays that', async () => {
  const script = (name: string) => fileURLToPath(new URL(name, import.meta.url));
  const simulate = async (args: readonly string[]) => {
    const flags = [
      '--no-warnings',
      '--import',
      script('../../tools/planted/hooks.ts'),
      script('../../tools/sim/main.ts'),
      ...args,
    ];
    const env = { ...process.env, MUSTER_PLANTED: 'vote-without-log-check' };
    const failed: { readonly stdout: string } = await promisify(execFile)(process.execPath, flags, {
      env,
    }).then(
      () => assert.fail('a vote without a look at the log was not noticed'),
      (error) => error,
    );
    return failed.stdout.trimEnd().split('\n');
  };
  const lines = await simulate(['--seeds', '60', '--stop-at-first']);
  const story = lines.slice(lines.findIndex((line) => line.endsWith('seeds failed')) + 1, -1);
  const verdict = story.at(-1) ?? '';
  assert.match(verdict, /VIOLATION of raft/);
  assert.ok(story.length <= 40);
  const command = /^replay with: npm run sim -- (.* --injections .*)$/.exec(lines.at(-1) ?? '')?.[1] ?? '';
  assert.ok((await simulate(command.split(' '))).includes(verdict));
});
