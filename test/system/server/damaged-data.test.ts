/** A member never uses or passes on a record that its disk has changed. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { base64, post, putKey, readAll } from '../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

/** The data directory of a single member, as 1.0.0-rc.2 (commit 4a030255) wrote it, and the hash that this release gave for it. */
const FORMAT_2 = { archive: join(import.meta.dirname, 'data-format-2.tar.gz'), hash: 1592970233 };
const DAMAGED =
  /data\.mdb is damaged \(a record of the table \w+ does not match its checksum\).*restore a backup/;
const key = base64('f/account');

async function stopAndChange(member: MusterMember, text: string, by: string): Promise<void> {
  await member.stop();
  const path = join(member.dataDir, 'kv/data.mdb');
  const file = readFileSync(path, 'latin1');
  assert.ok(file.includes(text), `${text} is not in the file`);
  writeFileSync(path, file.replaceAll(text, by), 'latin1');
}

/** Starts the member, and asserts that the call gets no result and ends the member with the cause. */
async function assertEndsAt(member: MusterMember, path: string, body: object): Promise<void> {
  await member.start();
  const logged = member.log().length;
  const request = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(30_000) };
  await assert.rejects(
    fetch(`${member.clientUrl}/v3/${path}`, request).then((response) => response.text()),
    { name: 'TypeError' },
    `${path} was answered`,
  );
  await until(() => member.process?.exitCode === 1 && member.log().includes('so it exits', logged));
  assert.match(member.log().slice(logged), DAMAGED, path);
}

test('a member that reads a changed value exits, and the others serve', async (t) => {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const [damaged, other] = cluster.members as [MusterMember, MusterMember];
  await putKey(damaged.clientUrl, 'f/account', 'balance=1000');
  await stopAndChange(damaged, 'balance=1000', 'balance=9000');
  await assertEndsAt(damaged, 'kv/range', { key });
  await until(() => putKey(other.clientUrl, 'later', 'write'));
  assert.equal((await readAll(other.clientUrl, 'f/')).get('f/account')?.value, 'balance=1000');
});

test('data without checksums opens whole, and is protected on every way out from then on', async (t) => {
  const cluster = await startMuster(1, {
    async prepare({ dataDir }) {
      mkdirSync(dataDir);
      execFileSync('tar', ['-xzf', FORMAT_2.archive, '-C', dataDir]);
    },
  });
  t.after(() => cluster.close());
  const member = cluster.members[0] as MusterMember;
  const call = async (path: string, body: object) =>
    (await post(member.clientUrl, `/v3/${path}`, body)) as Record<string, unknown>;
  const { kvs } = await call('kv/range', { key: base64('f/'), range_end: base64('f0') });
  const texts = (kvs as { key: string; value?: string }[]).map((kv) => [atob(kv.key), atob(kv.value ?? '')]);
  assert.deepEqual(Object.fromEntries(texts), {
    'f/account': 'balance=1000',
    'f/empty': '',
    'f/large': 'v'.repeat(100_000),
    'f/leased': 'leased',
    [`f/${'long'.repeat(2000)}`]: 'long',
  });
  assert.equal((await call('maintenance/hashkv', { revision: 9 })).hash, FORMAT_2.hash);
  assert.deepEqual((await call('lease/timetolive', { ID: 7, keys: true })).keys, [base64('f/leased')]);
  assert.deepEqual((await call('auth/user/get', { name: 'alice' })).roles, ['reader']);

  await stopAndChange(member, 'balance=1000', 'balance=9000');
  await assertEndsAt(member, 'watch', { create_request: { key, start_revision: 1 } });
  await assertEndsAt(member, 'maintenance/hashkv', {});
  await assertEndsAt(member, 'maintenance/snapshot', {});
  const compare = [{ key, target: 'VALUE', value: base64('balance=9000') }];
  await assertEndsAt(member, 'kv/txn', { compare, success: [{ request_put: { key: base64('paid') } }] });

  await stopAndChange(member, 'alice', 'alicf');
  const logged = member.log().length;
  await assert.rejects(member.start(), /ended with 1 before it was ready/);
  await until(() => member.log().includes('a record of the table auth', logged));
});
