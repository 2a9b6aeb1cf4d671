/** Every command in the `console` blocks of docs/guide runs against a member and prints what is shown. `…` stands for any part of a line. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { dnsPortIn } from '../../support/dns.ts';
import { examplesOf } from '../../support/examples.ts';
import { followGuide, GUIDES, toPattern } from '../../support/guide.ts';
import { startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

/** These guides need a project, and commands that keep running. */
const WITH_MUSTERD = [
  'other-languages.md',
  'application.md',
  'canaries.md',
  'configuration.md',
  'config-files.md',
];
/** The interop tier follows these guides, which need grpcio or Django. */
const IN_INTEROP = ['grpc.md', 'databases.md'];
const WITH_TWO_CLUSTERS = 'clusters.md';
/** The commands of these guides look at what their examples have done. */
const AFTER_EXAMPLE = ['incidents.md', 'lanes.md'];

for (const page of readdirSync(GUIDES)) {
  const guide = readFileSync(new URL(page, GUIDES), 'utf8');
  const blocks = guide.match(/(?<=^```console\n)[\s\S]*?(?=^```)/gm);
  if (blocks === null || [...WITH_MUSTERD, ...IN_INTEROP, WITH_TWO_CLUSTERS].includes(page)) continue;
  test(`the commands of ${page} run`, { skip: skipWithout('curl', 'dig', 'jq') }, async (t) => {
    const cluster = await startMuster(1, { flags: ['--listen-dns=127.0.0.1:0'] });
    t.after(() => cluster.close());
    const env = { ...process.env, MUSTER_ENDPOINTS: String(cluster.endpoints) };
    const options = { cwd: import.meta.dirname, env, timeout: 60_000 };
    for (const code of AFTER_EXAMPLE.includes(page) ? examplesOf(guide) : [])
      await promisify(execFile)(process.execPath, ['--input-type=module-typescript', '-e', code], options);
    for (const step of blocks.join('').split(/^\$ /m).slice(1)) {
      const [command = '', ...expected] = step.trimEnd().split('\n');
      const here = command
        .replaceAll('127.0.0.1:2379', String(cluster.endpoints))
        .replaceAll('npx musterd', `'${process.execPath}' '${MUSTERD}'`)
        .replaceAll('-p 8600', `-p ${dnsPortIn(cluster.members[0]?.log())}`);
      const { stdout } = await promisify(execFile)('sh', ['-c', here], options);
      assert.match(stdout.trimEnd(), toPattern(expected), `${command} printed:\n${stdout}`);
    }
  });
}

for (const page of WITH_MUSTERD)
  test(`the programs and commands of ${page} run`, {
    skip: skipWithout('curl', 'jq', 'python3'),
  }, async (t) => {
    // A rollout's steps last a second, and get their calls in that time.
    const edit = (text: string) =>
      text
        .replaceAll('--every 10s', '--every 1s')
        .replace('50/s', '500/s')
        .replaceAll(/config (apply|set) /g, '$&--every 1s ');
    const { steps } = await followGuide(t, page, { edit });
    assert.ok(steps >= 3, `${steps} steps`);
  });

test(`the commands of ${WITH_TWO_CLUSTERS} run`, { skip: skipWithout('curl', 'jq') }, async (t) => {
  const [here, eu] = await Promise.all([startMuster(1), startMuster(1)]);
  const guide = readFileSync(new URL(WITH_TWO_CLUSTERS, GUIDES), 'utf8')
    .replaceAll('http://eu.example.com:2379', `${eu.endpoints}`)
    .replaceAll('127.0.0.1:2379', `${here.endpoints}`)
    .replaceAll('npx musterd', `'${process.execPath}' '${MUSTERD}'`);
  const options = { env: { ...process.env, MUSTER_ENDPOINTS: `${here.endpoints}` } };
  const importer = new Child('sh', ['-c', `exec ${/(?<=^```sh\n).*/m.exec(guide)}`], options);
  t.after(() => Promise.all([importer.stop('SIGKILL'), here.close(), eu.close()]));
  const steps =
    guide
      .match(/(?<=^```console\n)[\s\S]*?(?=^```)/gm)
      ?.join('')
      .split(/^\$ /m)
      .slice(1) ?? [];
  assert.ok(steps.length >= 5);
  for (const [command = '', ...expected] of steps.map((step) => step.trimEnd().split('\n')))
    await until(async () =>
      assert.match(
        (await promisify(execFile)('sh', ['-c', command], options)).stdout.trimEnd(),
        toPattern(expected),
      ),
    );
});
