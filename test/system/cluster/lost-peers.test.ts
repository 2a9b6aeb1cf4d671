/** A member that lost its peers has no news: whoever watches there is told so, and goes on elsewhere. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { WATCH_PROTOCOL } from '@muster/contract';
import { type Client, connect } from '@muster/sdk';
import { WebSocket } from 'ws';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { makeGateway } from '../../support/gateway.ts';
import { countWatches, type MusterMember, makeMember, OWN_WATCHES, statusOf } from '../../support/muster.ts';
import { PeerRelays } from '../../support/peer-relays.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const ELECTION_MS = 500;
const relays = new PeerRelays();
let members: readonly MusterMember[];
let clients: readonly Client[] = [];

before(async () => {
  const ports = await freePorts(9);
  const dir = temporaryDirectory('lost-peers');
  const url = (i: number) => `http://127.0.0.1:${ports[i]}`;
  const initialCluster = [0, 1, 2].map((i) => `m${i}=${url(3 + i)}`).join(',');
  members = [0, 1, 2].map((i) =>
    makeMember({
      name: `m${i}`,
      clientUrl: url(i),
      peerUrl: url(3 + i),
      dataDir: join(dir, `m${i}`),
      initialCluster,
      flags: [
        `--listen-peer-urls=${url(6 + i)}`,
        `--heartbeat-interval=${ELECTION_MS / 10}`,
        `--election-timeout=${ELECTION_MS}`,
      ],
      env: {},
    }),
  );
  for (const i of [0, 1, 2]) await relays.add(ports[3 + i] as number, ports[6 + i] as number);
  await Promise.all(members.map((member) => member.start()));
});

after(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  await relays.close();
});

async function isolate(url: string): Promise<void> {
  relays.cut(BigInt((await statusOf(url))?.header.member_id as string));
}

/** Waits until the members together have this many watches beside their own and the gateway's. */
function waitForClientWatches(count: number): Promise<void> {
  return until(async () => {
    const counts = await Promise.all(members.map((member) => countWatches(member.clientUrl)));
    assert.equal(
      counts.reduce((sum, one) => sum + one),
      count + (members.length + 1) * OWN_WATCHES,
    );
  });
}

/** Returns a watch through a gateway that the member at `url` serves. One other client watches already. */
async function watchThrough(client: Client, url: string): Promise<ReturnType<Client['watch']>> {
  for (;;) {
    await waitForClientWatches(1);
    const before = await countWatches(url);
    const watch = client.watch('k/', { snapshot: false });
    await watch.ready;
    if ((await countWatches(url)) === before + 1) return watch;
    // The gateway had learned of the other members already, and chose one of them.
    await watch.close();
  }
}

/** What a stream has said when the server ends it. */
const wholeStream = async (url: string, accept: string): Promise<string> =>
  (await fetch(`${url}/v1/watch?prefix=k/`, { headers: { accept } })).text();

/** The first end of a subscription on a socket. */
function firstEnd(url: string): Promise<{ problem: Record<string, unknown> }> {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/watch`, WATCH_PROTOCOL);
  socket.on('open', () => {
    socket.send('{"t":"hello","v":1}');
    socket.send('{"t":"sub","id":"a","sel":{"kv":{"prefix":"k/"}}}');
  });
  return new Promise((resolve) => {
    socket.on('message', (data) => {
      const frame = JSON.parse(String(data));
      if (frame.t !== 'end') return;
      socket.terminate();
      resolve(frame);
    });
  });
}

test('watches there end with a reason, and clients go on at another member with nothing lost or repeated', async () => {
  const endpoints = members.map((member) => member.clientUrl);
  const sdk = connect({ endpoints });
  const watch = sdk.watch('k/', { snapshot: false });
  await watch.ready;
  const { endpoint: alone } = sdk.status() as { endpoint: string };
  const others = endpoints.filter((url) => url !== alone);
  // It begins with this member alone, and learns of the others from the list of members.
  const [port] = (await freePorts(1)) as [number];
  const gateway = makeGateway(port, [alone], ['--auto-sync-interval=200ms']);
  await gateway.start();
  const behind = connect({ endpoints: [gateway.url] });
  clients = [sdk, behind];
  const upstream = await watchThrough(behind, alone);
  const writer = connect({ endpoints: others });
  clients = [...clients, writer];
  try {
    const cursor = (await fetch(`${alone}/v1/kv/none`)).headers.get('x-store-cursor');
    const streams = [
      wholeStream(alone, 'text/event-stream'),
      wholeStream(alone, '*/*'),
      fetch(`${alone}/v1/kv?prefix=none/&wait=60s&since=${cursor}`).then((response) => response.text()),
      firstEnd(alone).then((frame) => JSON.stringify(frame)),
    ];
    let early: unknown;
    void Promise.race(streams)
      .catch(String)
      .then((text) => (early = text));
    // A watch that is still opening when its member is cut off times out instead.
    await waitForClientWatches(2 + streams.length);
    assert.equal(early, undefined);
    await writer.kv.put('k/0', '0');
    await isolate(alone);
    for (let i = 1; i < 20; i++) await writer.kv.put(`k/${i}`, String(i));
    const wanted = Array.from({ length: 20 }, (_, i) => `k/${i}`);
    for (const each of [watch, upstream]) {
      const seen: string[] = [];
      for await (const change of each) {
        if (change.type === 'put') seen.push(change.entry.key);
        if (seen.length === wanted.length) break;
      }
      assert.deepEqual(seen, wanted);
    }
    const [sse, ndjson, poll, socket] = await Promise.all(streams);
    for (const text of [sse, ndjson, poll, socket]) {
      assert.match(text as string, /"code":"NO_LEADER".*"retryable":true/);
      assert.match(text as string, /try another member/);
    }
    const refused = await fetch(`${alone}/v1/watch?prefix=k/`);
    assert.equal(refused.status, 503);
    const read = fetch(`${alone}/v1/kv/k/0`, { signal: AbortSignal.timeout(ELECTION_MS * 5) });
    const write = fetch(`${alone}/v1/kv/k/0`, {
      method: 'PUT',
      body: '',
      signal: AbortSignal.timeout(ELECTION_MS * 5),
    });
    for (const answer of [refused, await read, await write]) {
      const problem = (await answer.json()) as { code: string; detail: string };
      assert.equal(problem.code, 'NO_LEADER');
      assert.match(problem.detail, /try another member/);
    }
    for (const path of ['kv/k/0?consistency=serializable', 'status', 'members']) {
      assert.equal((await fetch(`${alone}/v1/${path}`)).status, 200, `${path} needs nobody else`);
    }
  } finally {
    relays.heal();
    await gateway.stop('SIGKILL');
  }
});

test('a revision that a member has not heard of yet is waited for, or refused as something to try again', async () => {
  const [behind, ahead] = members.map((member) => member.clientUrl) as [string, string];
  // The others are a majority, whoever led.
  await isolate(behind);
  try {
    for (const key of ['late/1', 'late/2']) {
      while ((await fetch(`${ahead}/v1/kv/${key}`, { method: 'PUT', body: 'old' })).status === 503);
    }
    const page = (await (await fetch(`${ahead}/v1/kv?prefix=late/&limit=1`)).json()) as {
      revision: number;
      nextCursor: string;
    };
    const asked = [
      `/v1/kv?prefix=late/&limit=1&consistency=serializable&cursor=${page.nextCursor}`,
      `/v1/kv?prefix=late/&sort=mod&consistency=serializable&at=${page.revision}`,
      `/v1/kv/late/1?consistency=serializable&at=${page.revision}`,
    ];
    for (const path of asked) {
      const refused = await fetch(`${behind}${path}`, { headers: { 'x-timeout': '2s' } });
      assert.equal(refused.status, 503, `${path}: ${await refused.text()}`);
      assert.ok(refused.headers.get('retry-after'));
    }
    relays.heal();
    for (const path of asked) {
      let answer = await fetch(`${behind}${path}`);
      // Until it has the leader's word again.
      while (answer.status === 503) answer = await fetch(`${behind}${path}`);
      assert.equal(answer.status, 200, `${path}: ${await answer.clone().text()}`);
    }
    const future = await fetch(`${behind}/v1/kv/late/1?consistency=serializable&at=999999`);
    assert.equal(future.status, 400);
  } finally {
    relays.heal();
  }
});
