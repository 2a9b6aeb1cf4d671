/** Pods log in with the tokens of a real kube-apiserver. Those last at least ten minutes, so the member's clock is put forward. */
import assert from 'node:assert/strict';
import { mkdtempSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { configs, listEvents, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { applyAsRoot, ROOT, startMusterd } from '../../../interop/access/sign-in/support.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { condaProgram } from '../../../support/conda.ts';
import { debianProgram } from '../../../support/debian.ts';
import { KubeApiServer } from '../../../support/kubernetes.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { awaitOutput, listen } from '../../../support/musterd-proxy.ts';
import { until } from '../../../support/until.ts';
import { addUsers } from '../../../support/users.ts';

const [PROGRAM, FAKETIME] = [condaProgram('kube-apiserver'), debianProgram('libfaketime')];
const SERVER = "http.createServer((_, out) => out.end('served')).listen(process.env.PORT)";
const DAY = 86_400;
const TTL = '10s';

const folder = temporaryDirectory('pod');
const [CLOCK_FILE, READER_FILE, TOKEN_FILE] = [
  join(folder, 'clock'),
  join(folder, 'reader'),
  join(folder, 'token'),
];
let kubernetes: KubeApiServer;
let cluster: MusterCluster;
let member: string;
let root: Client;
let ofFirstKey: string;

const decode = (token: string, part: number) =>
  JSON.parse(Buffer.from(token.split('.')[part] ?? '', 'base64url').toString());
const createToken = (expirationSeconds: number, account = 'orders') =>
  kubernetes.createToken('shop', account, { audiences: ['muster'], expirationSeconds });

/** Resolves with the member's name for the bearer, or with its refusal. */
async function identify(token: string): Promise<string> {
  const response = await fetch(`${member}/v1/auth/user`, { headers: { authorization: `Bearer ${token}` } });
  const { user, detail } = (await response.json()) as { user?: string; detail?: string };
  return user ?? `${response.status} ${detail}`;
}

/** Replaces the token as the kubelet does, by turning a link to another folder. */
function project(token: string): void {
  const next = mkdtempSync(join(folder, '.._'));
  writeFileSync(join(next, 'token'), token);
  symlinkSync(next, join(folder, '..data_tmp'));
  renameSync(join(folder, '..data_tmp'), join(folder, '..data'));
}

function putClockForward(seconds: number): void {
  writeFileSync(`${CLOCK_FILE}.next`, `+${seconds}`);
  renameSync(`${CLOCK_FILE}.next`, CLOCK_FILE);
}

function connectAsPod(): Client {
  const { env } = process;
  process.env = { ...env, MUSTER_ENDPOINTS: member, MUSTER_TOKEN_FILE: TOKEN_FILE };
  try {
    return connect({ logger: { info() {}, warn() {} } });
  } finally {
    process.env = env;
  }
}

describe('the tokens of service accounts', { skip: !PROGRAM || !FAKETIME }, () => {
  before(async () => {
    kubernetes = await KubeApiServer.create(PROGRAM as string);
    await kubernetes.call('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
    for (const name of ['orders', 'muster', 'other'])
      await kubernetes.call('POST', '/api/v1/namespaces/shop/serviceaccounts', { metadata: { name } });
    const spec = { serviceAccountName: 'orders', containers: [{ name: 'orders', image: 'orders' }] };
    await until(() =>
      kubernetes.call('POST', '/api/v1/namespaces/shop/pods', { metadata: { name: 'orders-1' }, spec }),
    );
    writeFileSync(READER_FILE, await kubernetes.createToken('shop', 'muster'));
    symlinkSync('..data/token', TOKEN_FILE);
    putClockForward(0);
    cluster = await startMuster(1, {
      flags: ['--bcrypt-cost=4', `--issuer-token-file=${kubernetes.issuer}=${READER_FILE}`],
      env: {
        LD_PRELOAD: FAKETIME as string,
        FAKETIME_TIMESTAMP_FILE: CLOCK_FILE,
        FAKETIME_CACHE_DURATION: '1',
        FAKETIME_DONT_FAKE_MONOTONIC: '1',
        FAKETIME_FORCE_MONOTONIC_FIX: '0',
        NO_FAKE_STAT: '1',
      },
    });
    [member = ''] = cluster.endpoints;
    await addUsers(member);
    const rules = [
      { claim: 'sub', value: 'system:serviceaccount:shop:orders', service: 'orders' },
      { claim: 'kubernetes.io.namespace', value: 'shop', role: 'viewer' },
    ];
    await applyAsRoot(member, {
      services: { orders: { calls: ['orders'], config: ['orders', 'orders/late'] } },
      issuers: [{ url: kubernetes.issuer, audience: 'muster', ca: kubernetes.authority.cert, rules }],
    });
    root = connect({ endpoints: member, auth: ROOT });
  });
  after(async () => {
    await root?.close();
    await Promise.all([cluster?.close(), kubernetes?.close()]);
  });

  test('are checked with keys that only a service account may read, at another address than the issuer', async () => {
    const token = await createToken(600);
    const read = (path: string, bearer?: string, accept = '*/*') =>
      kubernetes.fetch(path, { headers: { accept, ...(bearer && { authorization: `Bearer ${bearer}` }) } });
    const own = await kubernetes.createToken('shop', 'other');
    const [discovery, keys] = ['/.well-known/openid-configuration', '/openid/v1/jwks'];
    const answers = await Promise.all([read(keys), read(keys, token), read(keys, own, 'application/json')]);
    assert.deepEqual(
      answers.map(({ status }) => status),
      [403, 401, 406],
    );
    const { jwks_uri } = (await (await read(discovery, own)).json()) as { jwks_uri: string };
    assert.notEqual(new URL(jwks_uri).origin, kubernetes.issuer);
    assert.equal(await identify(token), 'orders');
    // Nobody can sign in there.
    assert.deepEqual(await (await fetch(`${member}/v1/auth/issuers`)).json(), { issuers: [] });
  });

  test('count with several audiences, bound to a pod, and by a claim with a dot in its name', async () => {
    const bound = await kubernetes.createToken('shop', 'orders', {
      audiences: ['vault', 'muster'],
      pod: 'orders-1',
    });
    assert.deepEqual(
      [decode(bound, 0).typ, decode(bound, 1)['kubernetes.io'].pod.name],
      [undefined, 'orders-1'],
    );
    assert.equal(await identify(bound), 'orders');
    assert.equal(await identify(await createToken(600, 'other')), 'role:viewer');
  });

  test("do not count if they are a pod's default token, which lasts a year", async () => {
    const token = await kubernetes.createToken('shop', 'orders', {
      expirationSeconds: 3607,
      pod: 'orders-1',
    });
    assert.ok(decode(token, 1).exp - decode(token, 1).iat >= 365 * DAY);
    assert.match(await identify(token), /^401 .*audience/);
  });

  test('keep services registered, called and watching while they and the key are rotated', async (t) => {
    const first = await createToken(600);
    ofFirstKey = await createToken(DAY);
    project(first);
    const env = { MUSTER_ENDPOINTS: member, MUSTER_TOKEN_FILE: TOKEN_FILE };
    const run = startMusterd(
      ['run', 'orders', '--id=run', `--ttl=${TTL}`, '--', process.execPath, '-e', SERVER],
      env,
    );
    const ctl = startMusterd(
      ['ctl', 'service', 'register', 'orders', '--id=ctl', `--ttl=${TTL}`, '--url=http://a', '--weight=0'],
      env,
    );
    const watch = startMusterd(['ctl', 'watch', 'config/orders', '--rev=1'], env);
    const proxy = startMusterd(['proxy', '--listen=0', '--upstream=orders'], env);
    // The program of a killed `run` would stay, and keep this process alive by its output.
    t.after(() => Promise.all([run.stop(), ...[ctl, watch, proxy].map((child) => child.stop('SIGKILL'))]));
    await using pod = connectAsPod();
    const own = await pod.services.register({
      name: 'orders',
      id: 'sdk',
      url: 'http://a',
      weight: 0,
      ttl: TTL,
    });
    await Promise.all([awaitOutput(run, /is registered/), awaitOutput(ctl, /is registered/)]);
    const [, address] = await awaitOutput(proxy, /orders is at (\S+)\n/);
    const view = await pod.services.discover('orders');
    const listLeases = async () =>
      (await root.kv.list('/muster/default/services/orders/')).items.map(
        ({ key, leaseId }) => `${key} ${leaseId}`,
      );
    const leases = await listLeases();
    assert.equal(leases.length, 3);

    const [written, seen]: [string[], string[]] = [[], []];
    const changes = pod.watch({ key: 'config/orders' });
    const following = (async () => {
      for await (const change of changes) if (change.type === 'put') seen.push(change.entry.value);
    })();
    following.catch(() => {});
    /** Makes one of each kind of call, none of which may fail, and waits until the watches have seen a change. */
    const work = async () => {
      written.push(`value-${written.length}`);
      await root.kv.put('config/orders', written.at(-1) as string);
      await own.update({ metadata: { round: `${written.length}` } });
      for (const call of [pod.fetch('http://orders.muster/'), fetch(`http://${address}/`)])
        assert.equal(await (await call).text(), 'served');
    };
    const catchUp = async () => {
      await Promise.race([following, until(() => seen.at(-1) === written.at(-1))]);
      await awaitOutput(watch, new RegExp(`${written.at(-1)}\n`));
    };
    await work();
    await catchUp();

    await kubernetes.stop();
    await work();
    assert.equal(await identify(ofFirstKey), 'orders');
    kubernetes.rotateKey();
    await kubernetes.start();
    const second = await createToken(3600);
    assert.notEqual(decode(second, 0).kid, decode(first, 0).kid);
    project(second);
    putClockForward(900);
    do await work();
    while ((await identify(first)) === 'orders');
    // A lease that nobody renews shows when the others have outlasted their ttl with the new token.
    const body = { url: 'http://a', ttl: TTL };
    await send(root, { method: 'PUT', path: '/v1/services/witness/instances/a', body });
    await work();
    await until(
      async () =>
        (await send(root, listEvents({ service: 'witness', type: ['expired'] }))).body.events.length > 0,
    );
    await work();
    await catchUp();

    assert.deepEqual(await listLeases(), leases);
    const { events } = (
      await send(root, listEvents({ service: 'orders', type: ['expired', 'deregistered'] }))
    ).body;
    assert.deepEqual(events, []);
    assert.deepEqual([seen, watch.output.match(/value-\d+/g)], [written, written]);
    await until(() => view.all.some(({ metadata }) => metadata?.round === `${written.length}`));
    const added = await listen(createServer((_, out) => out.end('added')));
    await root.services.register({ name: 'orders', url: `http://127.0.0.1:${added.port}` });
    await until(async () => (await (await fetch(`http://${address}/`)).text()) === 'added');
    assert.equal(await identify(ofFirstKey), 'orders', 'the former key is still published');
  });

  test('end with a withdrawn key, and bring everything back if they are replaced late', async () => {
    const late = await createToken(3600);
    project(late);
    await using pod = connectAsPod();
    const registration = await pod.services.register({
      name: 'orders',
      id: 'late',
      url: 'http://a',
      ttl: '2s',
    });
    const view = await pod.services.discover('orders');
    const config = await pod.config('orders/late', z.number().optional());
    await kubernetes.stop();
    kubernetes.rotateKey();
    const starting = kubernetes.start();
    putClockForward(7200);
    await until(() => registration.state === 'lost' && view.stale !== false);
    await assert.rejects(pod.kv.get('config/orders'), { code: 'INVALID_AUTH_TOKEN' });
    await send(root, configs.set({ name: 'orders/late' }, { text: '7' }, { now: true, wait: 'offer' }));
    await starting;
    // The member's own token had the withdrawn key too.
    writeFileSync(READER_FILE, await kubernetes.createToken('shop', 'muster'));
    project(await createToken(DAY));
    await until(() => config.value === 7);
    await until(() => view.all.some(({ id, leaseId }) => id === 'late' && leaseId === registration.leaseId));
    assert.match(await identify(ofFirstKey), /^401 .*not signed by a key/);
  });

  test('end after two days, however long they claim to last', async () => {
    const token = await createToken(2 ** 32);
    assert.equal(await identify(token), 'orders');
    putClockForward(2 * DAY + 60);
    await until(async () => /^401 .*maxAge/.test(await identify(token)));
  });
});
