/**
 * Holds the connections of one measurement: `followers.child.ts muster|etcd NAME COUNT PORT...`. It says `ready`, and for etcd `delivered`
 * whenever all watchers have had another value. Both kinds use plain sockets, which leaves the CPU to the servers.
 */
import { once } from 'node:events';
import { connect } from 'node:http2';
import type { ServerFrame } from '@muster/contract';
import { WebSocket } from 'ws';

const BATCH = 50;

const [kind, name = '', countText, ...ports] = process.argv.slice(2);
const count = Number(countText);
let events = 0;

/** A reader of Muster, which accepts every offer and confirms every value. */
async function openReader(port: string, id: string): Promise<void> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/v1/watch`, 'watch.v1+json');
  const send = (frame: object) => socket.send(JSON.stringify(frame));
  await once(socket, 'open');
  send({ t: 'hello', v: 1 });
  send({ t: 'sub', id: 'c', sel: { config: { names: [name], reader: { id } } } });
  socket.on('close', (code) => {
    throw new Error(`a reader's socket was closed with ${code}`);
  });

  await new Promise<void>((resolve) =>
    socket.on('message', (data) => {
      const frame: ServerFrame = JSON.parse(String(data));
      if (frame.t === 'end' || frame.t === 'err') throw new Error(String(data));
      if (frame.t === 'bm') send({ t: 'ping', n: 0 });
      if (frame.t !== 'config') return;

      send({ t: 'answer', id: 'c', tag: frame.tag, state: frame.step === 'offer' ? 'accepted' : 'taken' });
      resolve();
    }),
  );
}

/** A watcher of etcd over gRPC. Each value is short enough to come in one chunk. */
async function openWatcher(port: string): Promise<void> {
  const firstField = (bytes: Buffer) => Buffer.concat([Buffer.from([0x0a, bytes.length]), bytes]);
  const createRequest = firstField(firstField(Buffer.from(`config/${name}`)));
  const headers = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  const stream = connect(`http://127.0.0.1:${port}`).request(headers);
  stream.write(Buffer.concat([Buffer.from([0, 0, 0, 0, createRequest.length]), createRequest]));

  await once(stream, 'data');
  stream.on('data', (chunk: Buffer) => {
    if (chunk.includes('pageSize') && ++events % count === 0) process.send?.('delivered');
  });
}

const open = kind === 'muster' ? openReader : openWatcher;
for (let first = 0; first < count; first += BATCH) {
  const numbers = Array.from({ length: Math.min(BATCH, count - first) }, (_, at) => first + at);
  await Promise.all(numbers.map((n) => open(ports[n % ports.length] as string, `${name}-${n}`)));
}
process.send?.('ready');
process.on('disconnect', () => process.exit());
