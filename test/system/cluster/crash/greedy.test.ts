/** Whoever opens all that a member takes: others still get in. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { after, before, test } from 'node:test';
import { WATCH_PROTOCOL } from '@muster/contract';
import { WebSocket } from 'ws';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { stressTest } from '../../../support/stress.ts';

const MAX = 20;
const GREEDY = '127.0.0.1';
const OTHER = '127.0.0.2';
const closers: (() => void)[] = [];
let cluster: MusterCluster;
let url: string;

before(async () => {
  cluster = await startMuster(1, { flags: [`--max-sockets=${MAX}`, `--max-streams=${MAX}`] });
  url = cluster.endpoints[0] as string;
});
after(async () => {
  for (const close of closers) close();
  await cluster?.close();
});

async function socketFrom(localAddress: string): Promise<boolean> {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/watch`, WATCH_PROTOCOL, { localAddress });
  closers.push(() => socket.terminate());
  return new Promise((resolve) => {
    socket.once('open', () => resolve(true));
    socket.once('error', () => resolve(false));
  });
}

async function streamFrom(localAddress: string): Promise<boolean> {
  const request = get(`${url}/v1/watch?prefix=a`, { localAddress, agent: false });
  request.on('error', () => {});
  closers.push(() => request.destroy());
  const [answer] = (await once(request, 'response')) as [IncomingMessage];
  answer.on('error', () => {}).resume();
  return answer.statusCode === 200;
}

for (const [what, open] of [
  ['sockets', socketFrom],
  ['streams', streamFrom],
] as const) {
  test(`one address cannot have all ${what}`, async () => {
    let taken = 0;
    while (await open(GREEDY)) taken++;
    assert.equal(taken, MAX * 0.9);
    assert.ok(await open(OTHER));
  });
}

/** What a watch over gRPC is made of: a request to create one for the key `a`. */
const CREATE = Buffer.from([0, 0, 0, 0, 5, 0x0a, 3, 0x0a, 1, 0x61]);

stressTest('one address cannot have all watches', async () => {
  const session = connectHttp2(url);
  closers.push(() => session.destroy());
  session.on('error', () => {});
  const refusals = [0, 1].map(async () => {
    const headers = {
      ':method': 'POST',
      ':path': '/etcdserverpb.Watch/Watch',
      'content-type': 'application/grpc',
    };
    const stream = session.request(headers);
    const refused = new Promise<void>((resolve) => {
      stream.on('data', (chunk: Buffer) => chunk.includes('too many requests') && resolve());
    });
    stream.write(Buffer.concat(Array(100_001).fill(CREATE)));
    return refused;
  });
  await Promise.all(refusals);
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/watch`, WATCH_PROTOCOL, {
    localAddress: OTHER,
  });
  closers.push(() => socket.terminate());
  await once(socket, 'open');
  socket.send('{"t":"hello","v":1}');
  socket.send('{"t":"sub","id":"a","sel":{"kv":{"prefix":"b"}}}');
  const answered = new Promise<string>((resolve) => {
    socket.on('message', (data) => /"t":"(?:subd|end)"/.test(String(data)) && resolve(String(data)));
  });
  assert.match(await answered, /"subd"/);
});
