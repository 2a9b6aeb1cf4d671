/** Maintenance on a disk that has no room for it: whoever asks hears that, and what to do, and the log has it. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { makeMember } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { MUSTERCTL } from '../../../support/programs.ts';

const MIB = 1024 * 1024;
/** A mount that only the member sees, and that ends with it. */
const OWN_DISK = ['unshare', '--user', '--map-root-user', '--mount'];
const skip = spawnSync(OWN_DISK[0] as string, [...OWN_DISK.slice(1), 'true']).status !== 0;

const FULL =
  /^etcdserver: the disk is full: \d+ bytes are free, \d+ may be needed: make room on the member and try again$/;

test('who asks for a copy hears that the disk has no room for it, and so does the operator', {
  skip: skip && 'user namespaces are not allowed here',
}, async () => {
  const [client, peer] = await freePorts(2);
  const dataDir = join(temporaryDirectory('full'), 'm1');
  mkdirSync(dataDir);
  const member = makeMember({
    name: 'm1',
    clientUrl: `http://127.0.0.1:${client}`,
    peerUrl: `http://127.0.0.1:${peer}`,
    dataDir,
    initialCluster: `m1=http://127.0.0.1:${peer}`,
    flags: [],
    env: {},
    under: [...OWN_DISK, 'sh', '-c', `mount -t tmpfs -o size=120m none ${dataDir} && exec "$@"`, 'sh'],
  });
  await member.start();
  const remote = connectEtcd({ endpoints: [member.clientUrl] });
  const { api } = remote;
  const post = async (call: string) => {
    const answer = await fetch(`${member.clientUrl}/v3/maintenance/${call}`, { method: 'POST', body: '{}' });
    return { status: answer.status, text: await answer.text() };
  };
  try {
    for (let i = 0; i < 12; i++) await api.put({ key: utf8(`${i}`), value: new Uint8Array(MIB) });
    await api.hashKv({ revision: 0 });
    const disk = `/proc/${member.process?.pid}/root${dataDir}`;
    const free = () => statfsSync(disk).bavail * statfsSync(disk).bsize;
    const fill = (left: number) => appendFileSync(join(disk, 'other'), new Uint8Array(free() - left));
    fill(4 * MIB);
    const full = { code: 'DISK_FULL', message: FULL };
    await assert.rejects(async () => {
      for await (const _ of api.snapshot());
    }, full);
    await assert.rejects(api.defragment(), full);
    const defragmented = await post('defragment');
    assert.equal(defragmented.status, 429);
    assert.equal(JSON.parse(defragmented.text).code, 8);
    assert.match(JSON.parse(defragmented.text).message, FULL);
    assert.match(JSON.parse((await post('snapshot')).text).error.message, FULL);
    const run = promisify(execFile)(MUSTERCTL, [
      '--endpoints',
      member.clientUrl,
      'snapshot',
      'save',
      `${dataDir}.db`,
    ]);
    await assert.rejects(
      run,
      /code = ResourceExhausted desc = etcdserver: the disk is full: \d+ bytes are free/,
    );
    assert.equal(
      member.log().match(/the disk is full: \d+ bytes are free.*(a gRPC call|a call under \/v3) failed/g)
        ?.length,
      5,
    );
    // What a hash is taken of has to be on the disk first.
    fill(0);
    await api.put({ key: utf8('a'), value: new Uint8Array(MIB) });
    await assert.rejects(api.hashKv({ revision: 0 }), full);
  } finally {
    await remote.close();
    await member.stop('SIGKILL');
  }
});
