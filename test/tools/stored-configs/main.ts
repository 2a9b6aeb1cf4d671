/**
 * Has a release store configurations, and writes all its keys as a fixture of `packages/configs/test/earlier-releases.test.ts`:
 * `node test/tools/stored-configs/main.ts COMMIT FIXTURE`. The commit is 4a030255 or 28890b87.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { installRelease } from '../../stress/cluster/upgrade/releases.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { base64, fromBase64, post, putKey } from '../../support/etcd-json.ts';
import { makeMember } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';

/** 1.0.0-rc.3 has adopted a direct write after this time. */
const ADOPTION_MS = 500;

const [commit, fixture] = process.argv.slice(2);
if (!commit || !fixture) throw new Error('Usage: configs.ts COMMIT FIXTURE');

const { musterd } = await installRelease(commit);
const directory = temporaryDirectory('stored-configs');
const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
const place = {
  name: 'm1',
  clientUrl: url,
  peerUrl,
  initialCluster: `m1=${peerUrl}`,
  dataDir: join(directory, 'data'),
};
const member = makeMember({ ...place, flags: [], env: {}, server: musterd, command: ['server'] });

const config = (...args: string[]) =>
  execFileSync(process.execPath, [musterd, 'ctl', `--endpoints=${url}`, 'config', ...args, '--by=ann']);

async function put(name: string, ...values: string[]): Promise<void> {
  for (const value of values) {
    await putKey(url, `config/${name}`, value);
    await setTimeout(ADOPTION_MS);
  }
}

async function storeInBoth(): Promise<void> {
  for (const rate of [1, 2]) config('set', 'orders', `{"rate":${rate}}`, `--note=rate ${rate}`);
  config('rollback', 'orders');
  config('set', 'curled', '{"db":"published"}');
  await put('curled', '{"db":"direct"}');
  config('set', 'broken', '{"db":"good"}');
  await put('broken', '{"db":');
  await put('direct', '{"on":1}', '{"on":2}');
  await put('confd/host', 'db.example.com');
}

function storeInRc2(): void {
  config('set', 'repeated', '{"//":"a","db":"production","//":"b"}');
}

async function storeInRc3(): Promise<void> {
  config('set', 'shop', '# the default\ndb: { host: main, pool: 5 }\n', '--format=yaml');
  config('set', 'shop', 'db.host = "prod"\n', '--format=toml', '--namespace=prod');
  config('set', 'shop', '{"db":{"pool":1}}', '--namespace=prod', '--lane=eva');
  for (const password of ['old', 'new'])
    config('set', 'db', `PASSWORD=${password}`, '--format=env', '--secret');
  config('set', 'edge', 'worker_processes 1;\n', '--format=text');
  config('set', 'gone', '1');
  config('delete', 'gone');
  await put('layered', '{"a":1,"b":1}');
  config('set', 'layered', '{"b":2}', '--namespace=prod');
}

await member.start();
try {
  await storeInBoth();
  await (commit.startsWith('4a030255') ? storeInRc2() : storeInRc3());
  await setTimeout(ADOPTION_MS);

  const all = { key: base64('\0'), range_end: base64('\0') };
  const { kvs } = (await post(url, '/v3/kv/range', all)) as {
    kvs: Record<'key' | 'value' | 'mod_revision', string>[];
  };
  const rows = kvs
    .map(
      ({ key, value, mod_revision }) => [Number(mod_revision), fromBase64(key), fromBase64(value)] as const,
    )
    .filter(([, key]) => /^(config|\/muster-configs)\//.test(key));
  writeFileSync(fixture, rows.map((row) => `${JSON.stringify(row)}\n`).join(''));
} finally {
  await member.stop();
}
