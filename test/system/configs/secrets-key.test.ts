/** A single member's own key, what its files and backups hold, and what a restore and doctor say about the key. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { makeMember } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const PASSWORD = 'swordfish-4711';

test('a single member encrypts with a key of its own, which no backup has and a restore asks for', async (t) => {
  const cwd = temporaryDirectory('secrets-key');
  const [clientUrl = '', peerUrl = ''] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const start = async (folder: string) => {
    const place = {
      name: 'm1',
      clientUrl,
      peerUrl,
      dataDir: join(cwd, folder),
      initialCluster: `m1=${peerUrl}`,
    };
    const member = makeMember({ ...place, flags: ['--health-check-networks=127.0.0.1/32'], env: {} });
    t.after(() => member.stop('SIGKILL'));
    await member.start();
    return member;
  };
  const musterd = (...args: string[]) =>
    new Promise<{ ok: boolean; text: string }>((resolve) => {
      const options = { cwd, env: { ...process.env, MUSTER_ENDPOINTS: clientUrl }, timeout: 60_000 };
      execFile(process.execPath, [MUSTERD, ...args], options, (error, out, err) =>
        resolve({ ok: !error, text: out + err }),
      );
    });
  const put = async (path: string, body: object) => {
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(clientUrl + path, { method: 'PUT', headers, body: JSON.stringify(body) });
    assert.ok(response.ok, await response.text());
  };
  const read = async (name: string) => (await fetch(`${clientUrl}/v1/configs/${name}`)).text();

  const sent = new Set<unknown>();
  await using instance = createServer(({ headers }, response) =>
    response.end(void sent.add(headers.key)),
  ).listen(0, '127.0.0.1');
  await once(instance, 'listening');
  const url = `http://127.0.0.1:${(instance.address() as AddressInfo).port}`;

  const first = await start('first');
  await put('/v1/configs/db?secret=true', { password: PASSWORD });
  await put('/v1/configs/shop', { title: 'public-title' });
  await put('/v1/services/db/instances/a', {
    url,
    permanent: true,
    check: { http: '/', headers: { key: PASSWORD } },
  });
  await until(() => sent.has(PASSWORD));
  assert.ok((await musterd('ctl', 'snapshot', 'save', 'backup.db')).ok);
  await first.stop();

  const keyFile = join(first.dataDir, 'secrets-key');
  assert.equal(statSync(keyFile).mode & 0o777, 0o600);
  const files = globSync('**', { cwd }).filter((file) => statSync(join(cwd, file)).isFile());
  const findText = (text: string) => files.filter((file) => readFileSync(join(cwd, file)).includes(text));
  assert.ok(findText('public-title').includes('backup.db'));
  assert.deepEqual(findText(PASSWORD), []);
  assert.deepEqual(findText(readFileSync(keyFile, 'utf8').slice(0, 64)), ['first/secrets-key']);

  const place = ['--name=m1', `--initial-cluster=m1=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const restore = (folder: string, ...flags: string[]) =>
    musterd('ctl', 'snapshot', 'restore', 'backup.db', `--data-dir=${folder}`, ...place, ...flags);
  writeFileSync(join(cwd, 'wrong'), randomBytes(32).toString('hex'));
  const [wrong, right, unknown] = await Promise.all([
    restore('refused', '--secrets-key-file=wrong'),
    restore('fitting', `--secrets-key-file=${keyFile}`),
    restore('second'),
  ]);
  assert.deepEqual(
    [wrong.ok, right.ok, unknown.ok, existsSync(join(cwd, 'refused'))],
    [false, true, true, false],
  );
  assert.match(wrong.text, /The secrets key does not fit: the backup needs \w{16}, and wrong has \w{16}/);
  assert.match(right.text, /The secrets key fits/);
  assert.match(unknown.text, /secrets need the key \w{16}/);

  const second = await start('second');
  assert.match(await read('shop'), /public-title/);
  assert.match(await read('db'), /member m1 lacks the secrets key/);
  const { text } = await musterd('doctor', '--development');
  assert.match(
    text,
    /FOUND +configs +The secrets key \w{16} is missing at member m1.*need it: db, the check of default\/db\/a/,
  );

  cpSync(keyFile, join(second.dataDir, 'secrets-key'));
  await until(async () => assert.match(await read('db'), /swordfish/));
});
