/** Every program names Muster's version and commit, and the doctor finds members that differ. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { it } from 'node:test';
import { ROOT, read } from '../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { assertFindings, PATIENT, runDoctor, runMusterd } from '../../support/doctor.ts';
import { makeGateway } from '../../support/gateway.ts';
import { makeMember } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { SERVER, SERVER_SOURCES } from '../../support/programs.ts';

const { version } = JSON.parse(read('package.json'));
const run = (program: string, ...args: readonly string[]) =>
  execFileSync(program, args, { cwd: ROOT, encoding: 'utf8', timeout: 60_000 });
const findCommit = (output: string) => /^Git SHA: (.+)$/m.exec(output)?.[1];
const commit = findCommit(run(process.execPath, SERVER, '--version'));
const fetchJson = async (url: string) => (await fetch(url, { signal: AbortSignal.timeout(60_000) })).json();

it('the sources name the commit that is checked out', () => {
  const head = run('git', 'rev-parse', 'HEAD').slice(0, 12);
  assert.equal(findCommit(run(process.execPath, SERVER_SOURCES, '--version')), head);
});

it('each command prints the version and the commit', async () => {
  assert.match(commit ?? '', /^[0-9a-f]{12}(-dirty)?$/);
  for (const line of ['--version', 'server --version', 'gateway --version', 'ctl version']) {
    const { stdout } = await runMusterd(line.split(' '), {});
    assert.ok(stdout.includes(`ersion: ${version}\n`), stdout);
    assert.equal(findCommit(stdout), commit, line);
  }
});

it('servers report their builds, and the doctor finds that they differ', async (t) => {
  const ports = await freePorts(5);
  const urls = ports.map((port) => `http://127.0.0.1:${port}`) as [string, string, string, string];
  const create = (name: string, clientUrl: string, peerUrl: string, server: string) =>
    makeMember({
      ...{ name, clientUrl, peerUrl, server, flags: [] },
      dataDir: join(temporaryDirectory('version'), name),
      initialCluster: `a=${urls[2]},b=${urls[3]}`,
      // Without git, the sources cannot know their commit.
      env: name === 'b' ? { PATH: temporaryDirectory('empty') } : {},
    });
  const members = [create('a', urls[0], urls[2], SERVER), create('b', urls[1], urls[3], SERVER_SOURCES)];
  const gateway = makeGateway(ports[4] as number, [urls[0]]);
  t.after(() => Promise.all([gateway, ...members].map((server) => server.stop('SIGKILL'))));
  await Promise.all(members.map((member) => member.start()));
  await gateway.start();

  const ofEtcd = { etcdserver: '3.7.5', etcdcluster: '3.7.0', storage: '3.7.0' };
  assert.deepEqual(await fetchJson(`${urls[0]}/version`), { ...ofEtcd, muster: version, commit });
  const ofGateway = await fetchJson(`${gateway.url}/version`);
  assert.deepEqual([ofGateway.muster, ofGateway.commit], [version, commit]);
  // The console shows these.
  const status = await fetchJson(`${urls[0]}/v1/members/status`);
  const commits = status.members.map(
    ({ metrics }: { metrics: { musterCommit: string } }) => metrics.musterCommit,
  );
  assert.deepEqual(commits.sort(), [commit, 'unknown']);

  const env = { MUSTER_ENDPOINTS: urls[0] };
  const report = await runDoctor(env, '--development');
  assertFindings(
    report,
    /^members: The members' builds differ: .*b runs \S+ \(unknown\).* Finish the upgrade/,
  );
  assert.deepEqual(
    report.versions.toSorted((x, y) => x.member.localeCompare(y.member)),
    [
      { member: 'a', version, commit },
      { member: 'b', version, commit: 'unknown' },
    ],
  );
  const { stdout } = await runMusterd(['doctor', '--development', ...PATIENT], env);
  assert.ok(stdout.includes(`version      a             ${version} (${commit})\n`), stdout);
});
