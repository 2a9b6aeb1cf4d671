/** A member whose machine has no more descriptors, or no more room, for it: it says so, serves on, and recovers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { canLimitFiles, limitFiles } from '../../../../packages/disk/src/testing/limit-files.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { type MusterMember, makeMember } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { until } from '../../../support/until.ts';

/** What there is on a full disk: files as they are stay as they are. */
const ROOM_BYTES = 100_000;
const TIMEOUT = { timeout: 60_000 };

type Where = { readonly flags?: readonly string[]; readonly limit: string };

/** One member alone, under a limit of the shell's `ulimit`. */
async function limited({ flags = [], limit }: Where): Promise<MusterMember> {
  const [client, peer] = await freePorts(2);
  const peerUrl = `http://127.0.0.1:${peer}`;
  return makeMember({
    name: 'm1',
    clientUrl: `http://127.0.0.1:${client}`,
    peerUrl,
    dataDir: join(temporaryDirectory('starved'), 'm1'),
    initialCluster: `m1=${peerUrl}`,
    flags,
    env: {},
    under: ['sh', '-c', `${limit}; exec "$@"`, 'sh'],
  });
}

function put(member: MusterMember, key: string, value: string): Promise<Response> {
  return fetch(`${member.clientUrl}/v1/kv/${key}`, {
    method: 'PUT',
    body: value,
    headers: { 'Content-Type': 'text/plain' },
  });
}

/** A connection on which a request was answered, and which then stays. */
async function idle(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => {});
  socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await Promise.race([once(socket, 'data'), once(socket, 'close')]);
  return socket;
}

test(
  'idle connections that would take every descriptor do not end a member, and keep nobody out',
  TIMEOUT,
  async () => {
    const member = await limited({ limit: 'ulimit -n 200' });
    await member.start();
    const port = Number(new URL(member.clientUrl).port);
    const sockets: Socket[] = [];
    try {
      for (let i = 0; i < 300; i++) sockets.push(await idle(port));
      // More than a segment of the log holds: new files are needed.
      for (let i = 0; i < 40; i++) {
        const response = await put(member, `large/${i}`, 'x'.repeat(1_000_000));
        assert.equal(response.status, 201, await response.text());
      }
      assert.equal((await fetch(`${member.clientUrl}/health`)).status, 200);
      assert.match(member.log(), /open files allows few connections.*ulimit -n, LimitNOFILE/);
      const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
      assert.match(metrics, /muster_refused_total\{reason="connections"\} [1-9]/);
      for (const socket of sockets) socket.destroy();
      assert.equal(await member.stop(), 0);
    } finally {
      for (const socket of sockets) socket.destroy();
      await member.stop('SIGKILL');
    }
  },
);

test('a full disk with the log on it costs lines, not the member, which says what is the matter until there is room', {
  ...TIMEOUT,
  skip: !canLimitFiles,
}, async () => {
  const log = join(temporaryDirectory('log'), 'member.log');
  writeFileSync(log, `${'-'.repeat(2 * ROOM_BYTES)}\n`);
  const member = await limited({ limit: 'true', flags: ['--log-outputs', `stderr,${log}`] });
  await member.start();
  const pid = member.process?.pid as number;
  const ask = async (path: string, headers = {}): Promise<readonly [number, string]> => {
    const response = await fetch(`${member.clientUrl}${path}`, { headers });
    return [response.status, await response.text()];
  };
  const health = async (wanted: RegExp): Promise<void> => {
    while (!wanted.test((await ask('/health')).join(' '))) {
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  };
  try {
    assert.equal((await put(member, 'before', 'here')).status, 201);
    limitFiles(ROOM_BYTES, pid);
    const stuck = put(member, 'during', 'x'.repeat(2 * ROOM_BYTES)).then((response) => response.status);
    // Whatever becomes of the test.
    stuck.catch(() => {});
    await health(/^503 .*"reason":"ALARM NOSPACE: the disk is full: .*make room/);
    assert.match((await ask('/metrics'))[1], /^muster_disk_full 1$/m);
    const [ready, why] = await ask('/readyz');
    assert.equal(ready, 503);
    assert.match(why, /\[-\]disk failed: .*make room/);
    assert.deepEqual(await ask('/livez'), [200, 'ok\n'], 'a restart would not help');
    const refused = await put(member, 'refused', 'x');
    assert.equal(refused.status, 507);
    assert.match(await refused.text(), /make room/);
    assert.deepEqual(await ask('/v1/kv/before?consistency=serializable'), [200, 'here']);
    const alarms = await fetch(`${member.clientUrl}/v3/maintenance/alarm`, { method: 'POST', body: '{}' });
    assert.match(await alarms.text(), /"alarm":"NOSPACE"/);
    // Something to log; of the two outputs one is a pipe.
    await ask('/v1/kv/before', { origin: 'https://elsewhere.example' });
    await until(() => member.log().includes('elsewhere'));
    limitFiles('unlimited', pid);
    await health(/^200 /);
    assert.ok([200, 201].includes(await stuck));
    assert.equal((await put(member, 'after', 'x')).status, 201);
    assert.equal((await ask('/readyz'))[0], 200);
    assert.match((await ask('/metrics'))[1], /^muster_disk_full 0$/m);
    // A log that failed is left alone for a second.
    await new Promise((resolve) => setTimeout(resolve, 1000));
    assert.equal(await member.stop(), 0);
    assert.match(readFileSync(log, 'utf8'), /"reason":"EFBIG.*lines of this log were lost/);
  } finally {
    await member.stop('SIGKILL');
  }
});
