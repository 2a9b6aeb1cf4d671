/** A member never uses or passes on a record that its disk has changed. */
import assert from 'node:assert/strict';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PASSWORDS, unpackStoredData } from '../../smoke/releases/stored-data.ts';
import { base64, post, putKey, readAll } from '../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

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

test('data without checksums is protected on every way out once it is migrated', async (t) => {
  const stored = unpackStoredData('4a030255');
  const cluster = await startMuster(1, {
    prepare: async ({ dataDir }) => renameSync(stored.dataDir, dataDir),
  });
  t.after(() => cluster.close());
  const member = cluster.members[0] as MusterMember;
  const login = { name: 'root', password: PASSWORDS.root };
  const { token } = (await post(member.clientUrl, '/v3/auth/authenticate', login)) as { token: string };
  await callRest(`${member.clientUrl}/v3/auth/disable`, token, 'POST', {});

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
