/** Every command in the `console` blocks of docs/guide runs against a member and prints what is shown. `…` stands for any part of a line. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { dnsPortIn } from '../../support/dns.ts';
import { examplesOf } from '../../support/examples.ts';
import { startMuster } from '../../support/muster.ts';
import { portsInARow } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const GUIDES = new URL('../../../docs/guide/', import.meta.url);

/** These guides need a project, and commands that keep running. */
const WITH_MUSTERD = ['other-languages.md', 'application.md'];
const WITH_TWO_CLUSTERS = 'clusters.md';
/** The commands of these guides look at what their examples have done. */
const AFTER_EXAMPLE = ['incidents.md', 'canaries.md', 'lanes.md'];

const toPattern = (lines: readonly string[]) =>
  new RegExp(
    `^${lines
      .join('\n')
      .replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
      .replaceAll('…', '.+')}$`,
  );

for (const page of readdirSync(GUIDES)) {
  const guide = readFileSync(new URL(page, GUIDES), 'utf8');
  const blocks = guide.match(/(?<=^```console\n)[\s\S]*?(?=^```)/gm);
  if (blocks === null || WITH_MUSTERD.includes(page) || page === WITH_TWO_CLUSTERS) continue;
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
  test(`the programs and commands of ${page} run`, { skip: skipWithout('curl', 'python3') }, (t) =>
    runInProject(t, page),
  );

async function runInProject(t: TestContext, page: string): Promise<void> {
  const port = await portsInARow(5);
  const guide = readFileSync(new URL(page, GUIDES), 'utf8')
    .replace('npx musterd up', '$& --local-proxy 0')
    .replace(/\b(?:7878|790[01])\b/g, (usual) => `${port + 2 + ['7878', '7900', '7901'].indexOf(usual)}`)
    .replaceAll('npx musterd', `'${process.execPath}' '${MUSTERD}'`);
  const options = { cwd: temporaryDirectory('guide'), env: { ...process.env, MUSTER_ENDPOINTS: '' } };
  const children: Child[] = [];
  t.after(async () => {
    for (const child of children) await child.stop('SIGINT');
  });
  const keepRunning = async (script: string) => {
    const child = new Child('sh', ['-c', script.trimEnd().replace(/.*$/, 'exec $&')], options);
    children.unshift(child);
    await child.ready(
      async () =>
        assert.match(
          child.output,
          /To stop:|^musterd: orders\S+ is registered at|serves all|All services are up/m,
        ),
      60_000,
    );
  };
  await keepRunning(`'${process.execPath}' '${MUSTERD}' --port ${port} --local-proxy ${port + 2}`);
  let steps = 0;
  for (const [, file, kind, code = ''] of guide.matchAll(
    /(?:This is `(\S+)`:\n\n)?^```(\w+)\n(.*?)^```/gms,
  )) {
    if (file) writeFileSync(join(options.cwd, file), code);
    else if (kind === 'sh') await keepRunning(code);
    for (const step of kind === 'console' ? code.split(/^\$ /m).slice(1) : []) {
      const [command = '', ...expected] = step.trimEnd().split('\n');
      const { stdout } = await promisify(execFile)('sh', ['-c', command], { ...options, timeout: 60_000 });
      assert.equal(stdout.trimEnd(), expected.join('\n'), command);
      steps++;
    }
  }
  assert.ok(steps >= 3, `${steps} steps`);
}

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
