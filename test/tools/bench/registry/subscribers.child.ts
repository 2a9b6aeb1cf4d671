/** The clients of `subscribers.ts`. They are raw sockets, because thousands of real clients would measure this process. */
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { create, toBinary } from '@bufbuild/protobuf';
import { WatchRequestSchema } from '../../../../packages/etcd/src/gen/rpc_pb.js';
import { textFrame, upgrade } from '../watchers.ts';
import { answerParent } from './clients.ts';
import type { SubscriberSettings } from './subscribers.ts';

const OPENED_AT_ONCE = 100;
/** These first changes do not count. */
const WARM_UP = 3;
/** The server gets this long to read the acknowledgements, so that each change meets it idle. */
const PAUSE_MS = 250;

const { port, protocol, count, changes }: SubscriberSettings = JSON.parse(process.argv[2] as string);
const host = `127.0.0.1:${port}`;
const [PREFIX, PREFIX_END] = ['orders/', 'orders0'];

function http2Frame(type: number, flags: number, stream: number, payload: readonly number[] = []): Buffer {
  return Buffer.from([0, 0, payload.length, type, flags, 0, 0, 0, stream, ...payload]);
}

/** Acknowledges the server's settings, and opens a stream with one watch. */
function grpcWatch(): Buffer {
  const literal = (text: string) => [text.length, ...Buffer.from(text)];
  const headers = Object.entries({
    ':method': 'POST',
    ':scheme': 'http',
    ':path': '/etcdserverpb.Watch/Watch',
    ':authority': host,
    'content-type': 'application/grpc',
  }).flatMap(([name, value]) => [0, ...literal(name), ...literal(value)]);
  const value = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from(PREFIX_END) };
  const request = create(WatchRequestSchema, { requestUnion: { case: 'createRequest', value } });
  const message = toBinary(WatchRequestSchema, request);
  const data = http2Frame(0, 0, 1, [0, 0, 0, 0, message.length, ...message]);
  return Buffer.concat([http2Frame(4, 1, 0), http2Frame(1, 4, 1, headers), data]);
}

/** A subscriber sends `greeting`, then `request` once the server has spoken, and is subscribed when it reads `ready`. */
const { greeting, request, ready } = {
  v1: {
    greeting: upgrade(host, '/v1/watch', 'watch.v1+json'),
    request: Buffer.concat([
      textFrame('{"t":"hello","v":1}'),
      textFrame('{"t":"sub","id":"s","sel":{"service":{"name":"orders"}}}'),
    ]),
    ready: '"t":"subd"',
  },
  json: {
    greeting: upgrade(host, '/v3/watch'),
    request: textFrame(
      JSON.stringify({ create_request: { key: btoa(PREFIX), range_end: btoa(PREFIX_END) } }),
    ),
    ready: '"created":true',
  },
  grpc: {
    greeting: Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), http2Frame(4, 0, 0)]),
    request: grpcWatch(),
    // The field `created`, set to true.
    ready: '\x18\x01',
  },
}[protocol];

const buffer = Buffer.alloc(64 * 1024);
/** The change that is under way: the text by which it is recognised, and when each subscriber read that. */
let awaited = { mark: ready, arrivals: [] as number[], all: Promise.withResolvers<void>() };

function subscribe(): Promise<Socket> {
  return new Promise((resolve) => {
    let rest: string | undefined;
    let seen = '';
    const callback = (bytes: number): boolean => {
      if (rest === undefined) socket.write(request);
      const text = (rest ?? '') + buffer.toString('latin1', 0, bytes);
      const { mark, arrivals, all } = awaited;
      rest = text.slice(-mark.length);
      if (seen === mark || !text.includes(mark)) return true;
      seen = mark;
      if (mark === ready) resolve(socket);
      else if (arrivals.push(performance.now()) === count) all.resolve();
      return true;
    };
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer, callback } });
    socket.write(greeting);
    socket.on('close', () => {
      throw new Error(`${host} closed the connection of a subscriber`);
    });
  });
}

/** Adds an instance, and returns the revision if the server is Muster. */
async function register(id: string): Promise<string | null> {
  const url = 'http://127.0.0.1:40000/';
  const value = btoa(JSON.stringify({ url, rest: 'x'.repeat(150) }));
  const [path, body] =
    protocol === 'v1'
      ? [`/v1/services/orders/instances/${id}`, { url, ttl: 600 }]
      : ['/v3/kv/put', { key: btoa(PREFIX + id), value }];
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  const response = await fetch(`http://${host}${path}`, init);
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: HTTP ${response.status}: ${text}`);
  return response.headers.get('x-store-revision');
}

answerParent(async () => {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const length = Math.min(OPENED_AT_ONCE, count - sockets.length);
    sockets.push(...(await Promise.all(Array.from({ length }, subscribe))));
  }
  const delays: number[] = [];
  for (let i = 0; i < WARM_UP + changes; i++) {
    await sleep(PAUSE_MS);
    const id = `instance-${1000 + i}`;
    awaited = {
      mark: protocol === 'json' ? btoa(PREFIX + id) : id,
      arrivals: [],
      all: Promise.withResolvers(),
    };
    const sentMs = performance.now();
    const [revision] = await Promise.all([register(id), awaited.all.promise]);
    if (i >= WARM_UP) delays.push(...awaited.arrivals.map((atMs) => atMs - sentMs));
    const ack = textFrame(`{"t":"ack","id":"s","rev":${revision}}`);
    if (protocol === 'v1') for (const socket of sockets) socket.write(ack);
  }
  return delays.sort((a, b) => a - b)[Math.floor(delays.length * 0.99)] as number;
});
