import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { ConnectionLimiter } from '@muster/http-server';
import { Registry } from '@muster/registry';
import { instanceKey } from '@muster/services';
import { type Answer, decode, encode, streamEncode } from 'dns-packet';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { until } from '../../../../test/support/until.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { openDns } from './server.ts';

async function setup(
  t: TestContext,
  { addresses = ['127.0.0.1:0'], instances = 1, budget = new MemoryBudget() } = {},
) {
  const clock = new StoppedClock();
  const api = new StoreApi(clock);
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const context = { api, clock, prng: new Prng(1), log };
  const registry = new Registry(context);
  for (let i = 0; i < instances; i++) {
    const key = instanceKey({ ns: 'default', service: 'orders', id: `i${i}` });
    await api.put({ key, value: utf8(`{"url":"http://10.0.${i >> 8}.${i & 255}"}`) });
  }
  const connectionLimiter = new ConnectionLimiter(100);
  const options = { ...context, registry, budget, connectionLimiter, user: undefined, admit: () => true };
  const dns = await openDns({ ...options, addresses });
  const sockets: Socket[] = [];
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    return dns.close(0);
  });
  const port = Number(dns.addresses[0]?.split(':').at(-1));
  const dial = () => sockets[sockets.push(connect(port, '127.0.0.1').on('error', () => {})) - 1] as Socket;
  /** Holds back all reads of the store until the result is called. */
  const holdReads = () => {
    const held = Promise.withResolvers<void>();
    const range = api.range.bind(api);
    t.mock.method(api, 'range', (request: Parameters<typeof range>[0]) =>
      held.promise.then(() => range(request)),
    );
    return () => held.resolve();
  };
  return { clock, dns, port, dial, holdReads, budget, connectionLimiter, options };
}

const framed = (id: number, name = 'orders.muster') =>
  streamEncode({ id, questions: [{ name, type: 'SRV' }] });
const closed = (socket: Socket) => new Promise((resolve) => socket.resume().once('close', resolve));

/** Collects the ids of the responses. */
function idsFrom(socket: Socket): number[] {
  const ids: number[] = [];
  let input = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    input = Buffer.concat([input, chunk]);
    for (
      ;
      input.length >= 2 && input.length >= 2 + input.readUInt16BE();
      input = input.subarray(2 + input.readUInt16BE())
    )
      ids.push(input.readUInt16BE(2));
  });
  return ids;
}

const hasIpv6 = await new Promise<boolean>((resolve) => {
  const socket = createSocket('udp6').on('error', () => socket.close(() => resolve(false)));
  socket.bind(0, '::1', () => socket.close(() => resolve(true)));
});

for (const host of ['localhost', '[::1]']) {
  const skip = host === '[::1]' && !hasIpv6;
  test(`port 0 of ${host} is one port, on which Node's resolver goes from UDP to TCP`, {
    skip,
  }, async (t) => {
    const { dns } = await setup(t, { addresses: [`${host}:0`], instances: 500 });
    const resolver = new Resolver();
    resolver.setServers([...dns.addresses]);
    assert.equal((await resolver.resolveSrv('_orders._tcp.muster')).length, 500);
    assert.ok(dns.totals.udp.NOERROR && dns.totals.tcp.NOERROR);
  });
}

test("a datagram to this machine may have HAProxy's 8,192 bytes, and no more", async (t) => {
  const { port } = await setup(t, { instances: 500 });
  const socket = createSocket('udp4');
  t.after(() => socket.close());
  const additionals = [{ type: 'OPT', name: '.', udpPayloadSize: 65_535 } as Answer];
  socket.send(
    encode({ questions: [{ name: 'orders.muster', type: 'SRV' }], additionals }),
    port,
    '127.0.0.1',
  );
  const [bytes] = await once(socket, 'message');
  assert.ok(decode(bytes).flag_tc && bytes.length > 8000 && bytes.length <= 8192);
});

test('a port that is taken for UDP refuses the start, and leaves nothing bound', async (t) => {
  const { options, port, dns } = await setup(t);
  await dns.close(0);
  const taken = createSocket('udp4');
  await once(taken.bind(port, '127.0.0.1'), 'listening');
  const addresses = ['127.0.0.1:0', `127.0.0.1:${port}`];
  const message = `listen udp 127.0.0.1:${port}: bind: address already in use`;
  await assert.rejects(openDns({ ...options, addresses }), { message }).finally(() => taken.close());
  await (await openDns({ ...options, addresses })).close(0);
});

test('pipelined queries overtake one that waits, and all are answered after the client has closed its side', async (t) => {
  const { dial, holdReads } = await setup(t);
  const release = holdReads();
  const socket = dial();
  const ids = idsFrom(socket);
  const split = framed(3, 'muster');
  socket.write(Buffer.concat([framed(1), framed(2, 'muster'), split.subarray(0, 1)]));
  await until(() => ids.length === 1);
  socket.end(Buffer.concat([split.subarray(1), ...Array.from({ length: 200 }, () => framed(4))]));
  await until(() => ids.length === 2);
  release();
  await closed(socket);
  assert.deepEqual([ids.slice(0, 2), ids.length], [[2, 3], 203]);
});

test('a client that does not read is not served further, and gets everything once it reads', async (t) => {
  const { dial, dns, budget } = await setup(t, { instances: 500 });
  const socket = dial();
  socket.write(framed(0));
  await once(socket, 'readable');
  socket.end(Buffer.concat(Array.from({ length: 999 }, (_, i) => framed(i + 1))));
  let answered = 0;
  await until(() => answered === (answered = dns.totals.tcp.NOERROR ?? 0) && answered > 1);
  assert.ok(
    answered < 1000 && budget.used > 0 && budget.used < 256 * 1024,
    `${answered}, ${budget.used} bytes`,
  );
  const ids = idsFrom(socket);
  await closed(socket);
  assert.equal(new Set(ids).size, 1000);
  await until(() => budget.used === 0);
});

test('a connection ends when it is idle, although a query trickles in, and when it speaks HTTP', async (t) => {
  const { dial, clock, connectionLimiter, budget } = await setup(t);
  const [busy, slow] = [dial(), dial()];
  await until(() => connectionLimiter.taken === 2);
  clock.advance(20_000);
  slow.write(framed(1).subarray(0, 5));
  const ids = idsFrom(busy);
  busy.write(framed(1, 'muster'));
  await until(() => ids.length === 1 && budget.used === 5);
  clock.advance(10_000);
  await closed(slow);
  busy.write(framed(2, 'muster'));
  await until(() => ids.length === 2);
  busy.write('POST / HTTP/1.1\r\n');
  await closed(busy);
  await until(() => connectionLimiter.taken === 0 && budget.used === 0);
});

test('a query that waits is still answered when the listener closes', async (t) => {
  const { dial, dns, holdReads } = await setup(t);
  const release = holdReads();
  const socket = dial();
  const ids = idsFrom(socket);
  socket.write(Buffer.concat([framed(1), framed(2, 'muster')]));
  await until(() => ids.length === 1);
  const closing = dns.close(1000);
  release();
  await Promise.all([closing, closed(socket)]);
  assert.deepEqual(ids, [2, 1]);
});
