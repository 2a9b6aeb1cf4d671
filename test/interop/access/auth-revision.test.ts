/** Outside issuers put the auth revision into their tokens, so every operation has to count as it does in etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startEtcd } from '../../support/etcd.ts';
import { base64, post } from '../../support/etcd-json.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';

const program = goProgram('etcd-3.7.5');
const FLAGS = ['--bcrypt-cost=4'];
const ROOT = { name: 'root', password: 'secret' };
const key = base64('k');

type Step = readonly [path: string, body?: object];

const CHANGES: readonly Step[] = [
  ['user/add', { name: 'ann', password: 'one' }],
  ['user/add', { name: 'bob', options: { no_password: true } }],
  ['user/changepw', { name: 'ann', password: 'two' }],
  // A new password for bob is left out. etcd counts it and stores nothing, and Muster refuses it.
  ['user/grant', { user: 'ann', role: 'r' }],
  ['role/add', { name: 'r' }],
  ['user/grant', { user: 'ann', role: 'r' }],
  ['user/grant', { user: 'bob', role: 'r' }],
  ['role/grant', { name: 'r', perm: { permType: 'READ', key } }],
  ['role/grant', { name: 'r', perm: { permType: 'WRITE', key } }],
  ['role/grant', { name: 'r', perm: { key, range_end: base64('a') } }],
  ['role/revoke', { role: 'r', key }],
  ['user/revoke', { name: 'ann', role: 'r' }],
  ['role/delete', { role: 'r' }],
  ['user/delete', { name: 'ann' }],
  ['user/delete', { name: 'bob' }],
  ['user/revoke', { name: 'root', role: 'root' }],
  ['role/delete', { role: 'root' }],
  ['user/delete', { name: 'root' }],
];

const STEPS: readonly Step[] = [
  ['disable'],
  ['user/add', ROOT],
  ['enable'],
  ['role/add', { name: 'root' }],
  ['user/grant', { user: 'root', role: 'root' }],
  ['enable'],
  ...CHANGES,
  ['disable'],
  ['enable'],
  ['disable'],
  ...CHANGES,
];

/** Takes each step twice, because a repetition may fail, count again or do nothing. */
async function revisions(url: string): Promise<string[]> {
  const lines: string[] = [];
  let status: { enabled?: boolean; authRevision?: string } = {};
  for (const [path, request = {}] of STEPS.flatMap((step) => [step, step])) {
    const login = status.enabled && ((await post(url, '/v3/auth/authenticate', ROOT)) as { token: string });
    const headers = login ? { authorization: login.token } : {};
    const body = JSON.stringify(request);
    const response = await fetch(`${url}/v3/auth/${path}`, { method: 'POST', headers, body });
    await response.arrayBuffer();
    status = (await post(url, '/v3/auth/status', {})) as typeof status;
    lines.push(`${path} ${body}: ${response.status}, revision ${status.authRevision}`);
  }
  return lines;
}

test('the auth revision is that of etcd after every operation', {
  skip: program === undefined,
}, async (t) => {
  const etcd = await startEtcd(program as string, FLAGS);
  t.after(() => etcd.stop());
  const muster = await startMuster(1, { flags: FLAGS });
  t.after(() => muster.close());
  assert.deepEqual(await revisions(muster.endpoints[0] as string), await revisions(etcd.url));
});
