/** With a small heap, a greedy client is refused before it can fill it, and other addresses are still served. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { after, before, type TestContext, test } from 'node:test';
import { WebSocket } from 'ws';
import { Child } from '../../../support/child.ts';
import { type MusterCluster, OWN_WATCHES, startMuster, waitForWatches } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { GATEWAY } from '../../../support/programs.ts';

const env = { NODE_OPTIONS: '--max-old-space-size=128' };
const PER_SOCKET = 250;
/** How many of 1,250 watches are refused, since one address gets nine tenths of what the server's own leave. */
const beyond = (limit: number): number => 1250 - Math.ceil(0.9 * (limit - OWN_WATCHES));
let cluster: MusterCluster;
/** The gateway's member has a full heap, so that only the gateway refuses. */
let roomy: MusterCluster;
let url: string;

before(async () => {
  [cluster, roomy] = await Promise.all([
    startMuster(1, { env, flags: ['--max-streams=10000'] }),
    startMuster(1, { env: { NODE_OPTIONS: '--max-old-space-size=4096' } }),
  ]);
  url = cluster.endpoints[0] as string;
  await waitForWatches(url, OWN_WATCHES);
});
after(() => Promise.all([cluster?.close(), roomy?.close()]));

const loweredIn = (log = ''): unknown => JSON.parse(/"lowered":({.*?})/.exec(log)?.[1] ?? 'null');

/** Subscribes to 1,250 keys, and returns how many subscriptions were refused. */
async function refusedWatches(t: TestContext, at: string): Promise<number> {
  let refused = 0;
  for (let sockets = 0; sockets < 5; sockets++) {
    const ws = new WebSocket(`${at}/v1/watch`, 'watch.v1+json');
    t.after(() => ws.terminate());
    await once(ws, 'open');
    ws.send('{"t":"hello","v":1}');
    await once(ws, 'message');
    for (let i = 0; i < PER_SOCKET; i++)
      ws.send(JSON.stringify({ t: 'sub', id: `${i}`, sel: { kv: { key: 'k' } } }));
    const answered = new Set<string>();
    await new Promise<void>((resolve) =>
      ws.on('message', (data) => {
        const { id } = JSON.parse(`${data}`);
        if (`${data}`.includes('too many requests')) refused++;
        if (id !== undefined && answered.add(id).size === PER_SOCKET) resolve();
      }),
    );
  }
  return refused;
}

async function assertOtherIsServed(at: string): Promise<void> {
  const request = get(`${at}/v1/watch?key=k`, { localAddress: '127.0.0.2', agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  response.destroy();
  assert.equal(response.statusCode, 200);
}

test('a member lowers its limits for a small heap, except those that its flags give', () => {
  assert.equal(loweredIn(roomy.members[0]?.log()), null);
  assert.deepEqual(loweredIn(cluster.members[0]?.log()), {
    'max-connections': 1250,
    'max-sockets': 625,
    grpcCalls: 1105,
    watches: 1105,
    waitingReads: 1250,
    leases: 31_250,
  });
});

test('a member refuses gRPC calls and watches beyond them', async (t) => {
  const session = connect(url);
  t.after(() => session.destroy());
  const call = (path: string) =>
    session
      .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
      .on('error', () => {});
  for (let i = 0; i < 1105; i++) call('/etcdserverpb.Watch/Watch');
  const [headers] = await once(call('/etcdserverpb.Maintenance/Status').end(Buffer.alloc(5)), 'response');
  assert.equal(headers['grpc-message'], 'grpc: too many calls are open');
  assert.equal(await refusedWatches(t, url), beyond(1105));
  await assertOtherIsServed(url);
});

test('a member evicts leases before they fill a small heap', async (t) => {
  const session = connect(url);
  t.after(() => session.destroy());
  // This is a LeaseGrantRequest for one hour.
  const grant = Buffer.of(0, 0, 0, 0, 3, 0x08, 0x90, 0x1c);
  const headers = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Lease/LeaseGrant',
    'content-type': 'application/grpc',
  };
  const grantMany = async () => {
    for (let i = 0; i < 165; i++) await once(session.request(headers).end(grant).resume(), 'close');
  };
  await Promise.all(Array.from({ length: 200 }, grantMany));
  const listed = await fetch(`${url}/v3/lease/leases`, { method: 'POST', body: '{}' });
  const { length } = ((await listed.json()) as { leases: unknown[] }).leases;
  assert.ok(length >= 31_250 && length <= 31_250 + 200, `${length} leases exist`);
});

test('a stand-alone gateway lowers its limits too', async (t) => {
  const at = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--endpoints=${roomy.endpoints}`, `--listen-urls=${at}`, '--max-sockets=10000'];
  const gateway = new Child(process.execPath, [GATEWAY, ...flags], { env });
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.ready(async () => assert.match(gateway.output, /ready to serve/), 120_000);
  await waitForWatches(roomy.endpoints[0] as string, 2 * OWN_WATCHES);
  assert.equal(await refusedWatches(t, at), beyond(829));
  await assertOtherIsServed(at);
  assert.deepEqual(loweredIn(gateway.output), {
    'max-connections': 1250,
    'max-streams': 625,
    watches: 829,
    tokensWithStreams: 625,
  });
});
