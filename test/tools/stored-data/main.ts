/**
 * Has a release write a data directory, a backup and its caches, and packs them for `test/smoke/releases/stored-data.test.ts`:
 * `node test/tools/stored-data/main.ts COMMIT`.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  CONFIGS,
  INSTANCES,
  KEYS,
  LAYERS,
  LEASE,
  PASSWORDS,
  RULES,
  RUN,
  writeNote,
} from '../../smoke/releases/stored-data.ts';
import { installRelease } from '../../stress/cluster/upgrade/releases.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { base64, post, putKey } from '../../support/etcd-json.ts';
import { makeMember } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

const [commit] = process.argv.slice(2);
if (!commit) throw new Error('Usage: main.ts COMMIT');

const { musterd, sdk } = await installRelease(commit);
const archive = join(import.meta.dirname, `../../smoke/releases/data-of-${commit}.tar.gz`);
const directory = temporaryDirectory('stored-data');
const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
const member = makeMember({
  ...{
    name: 'm1',
    clientUrl: url,
    peerUrl,
    initialCluster: `m1=${peerUrl}`,
    dataDir: join(directory, 'data'),
  },
  ...{ flags: [], env: {}, server: musterd, command: ['server'] },
});
const ctl = (...args: string[]) =>
  execFileSync(process.execPath, [musterd, 'ctl', `--endpoints=${url}`, ...args]);
const project = join(directory, 'project');

async function cacheWithSdk(): Promise<void> {
  const { connect } = (await import(sdk)) as typeof import('@muster/sdk');
  const cacheFile = join(project, 'cache.json');
  await using inProd = connect({ endpoints: url, cacheFile, namespace: 'prod' });
  await inProd.config('shop');
  await inProd.close();

  await using muster = connect({ endpoints: url, cacheFile });
  await muster.config('orders');
  await muster.services.discover('orders');
}

async function cacheWithRun(): Promise<void> {
  writeNote(project, url);
  const server = "require('http').createServer((_, out) => out.end()).listen(process.env.PORT)";
  const run = new Child(process.execPath, [musterd, ...RUN, server], {
    cwd: project,
    env: { MUSTER_NAMESPACE: 'prod' },
  });
  await until(() => readdirSync(join(project, '.muster/config-cache')).length === 2);
  await run.stop();
  rmSync(join(project, '.muster/registry.json'));
}

await member.start();

for (const [key, value] of Object.entries(KEYS)) await putKey(url, key, value);
await post(url, '/v3/lease/grant', { ID: LEASE.id, TTL: LEASE.ttlSeconds });
await post(url, '/v3/kv/put', { key: base64(LEASE.key), value: base64(KEYS[LEASE.key]), lease: LEASE.id });

for (const [id, fields] of Object.entries(INSTANCES))
  await callRest(`${url}/v1/services/orders/instances/${id}`, undefined, 'PUT', fields);
await callRest(`${url}/v1/services/orders/rules`, undefined, 'PUT', RULES);
for (const { value, by, note } of CONFIGS)
  ctl('config', 'set', 'orders', JSON.stringify(value), '--by', by, '--note', note);
for (const layer of LAYERS) ctl('config', 'set', ...layer);
await cacheWithRun();
await cacheWithSdk();

for (const [user, password] of Object.entries(PASSWORDS)) ctl('user', 'add', `${user}:${password}`);
ctl('role', 'add', 'reader');
ctl('role', 'grant-permission', 'reader', 'read', 'f/', '--prefix');
ctl('user', 'grant-role', 'alice', 'reader');
ctl('user', 'grant-role', 'root', 'root');

const { header, hash } = (await post(url, '/v3/maintenance/hashkv', {})) as {
  header: { revision: string };
  hash: number;
};
writeFileSync(join(directory, 'hash.json'), JSON.stringify({ revision: Number(header.revision), hash }));
ctl('auth', 'enable');
ctl(`--user=root:${PASSWORDS.root}`, 'snapshot', 'save', join(directory, 'backup.db'));
await member.stop();

const anonymous = ['--owner=0', '--group=0', '--numeric-owner'];
execFileSync('tar', [
  '-czf',
  archive,
  ...anonymous,
  '-C',
  directory,
  'data',
  'backup.db',
  'hash.json',
  'project',
]);
