import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { ClientFrame, ServerFrame } from '@muster/contract';
import { FakeTransport, settle } from '../../test/fake-transport.ts';
import { SseFallback } from './sse-fallback.ts';

const STATUS = { status: 200, body: { epoch: 'e1', revision: 7 } };

function setup() {
  const clock = new ManualClock();
  const transport = new FakeTransport();
  transport.respond = () => STATUS;
  const told: string[] = [];
  const sockets = new SseFallback({
    transport,
    clock,
    onRefused: (endpoint, cause) => told.push(`${endpoint} ${cause}`),
  });
  const open = () => {
    const heard: ServerFrame[] = [];
    const ends: string[] = [];
    let opened = 0;
    const socket = sockets.openSocket(
      'ws://a:1/muster/v1/watch',
      { 'x-namespace': 'n' },
      {
        onOpen: () => opened++,
        onMessage: (text) => heard.push(JSON.parse(text)),
        onClose: (code, reason) => ends.push(`${code} ${reason}`),
      },
    );
    const send = async (frame: ClientFrame) => {
      socket.send(JSON.stringify(frame));
      await settle();
    };
    return { socket, heard, ends, send, opened: () => opened };
  };
  /** Refuses the next `times` sockets. */
  const refuse = async (times: number) => {
    for (let i = 0; i < times; i++) {
      transport.socket.lose();
      await settle();
    }
  };
  return { clock, transport, told, open, refuse };
}

test('where a socket passes there is nothing else', async () => {
  const { clock, transport, told, open } = setup();
  const { heard, ends, opened } = open();
  transport.socket.welcome();
  clock.advance(60_000);
  await settle();
  transport.socket.lose();
  await settle();
  assert.deepEqual([opened(), heard.length, ends, told], [1, 1, ['1006 '], []]);
  assert.equal(transport.requests.length, 0);
});

test('where nobody answers the socket is lost, as it would be', async () => {
  for (const answer of [
    { status: 502 },
    { status: 200, body: 'hello' },
    { status: 403, body: { code: 'X' } },
  ]) {
    const { transport, told, open, refuse } = setup();
    transport.respond = () => answer;
    const { ends, opened } = open();
    await refuse(1);
    assert.deepEqual([opened(), ends, told], [0, ['1006 '], []]);
  }
});

test('a member that stops is left, like any that is gone', async () => {
  const { transport, told, open, refuse } = setup();
  transport.respond = ({ url }) => (url.endsWith('/readyz') ? { status: 503 } : STATUS);
  const { ends, opened } = open();
  await refuse(1);
  assert.deepEqual([opened(), ends, told], [0, ['1006 '], []]);
});

test('a member that came up between two looks gets its socket', async () => {
  const { transport, told, open, refuse } = setup();
  const { opened } = open();
  await refuse(1);
  transport.socket.welcome();
  assert.deepEqual([opened(), transport.sockets.length, told], [1, 2, []]);
});

test('where sockets are refused, subscriptions go on over event streams, and it is said once', async () => {
  const { transport, told, open, refuse } = setup();
  const { socket, heard, send } = open();
  await refuse(2);
  assert.deepEqual(told, ['http://a:1/muster closed with 1006']);
  await send({ t: 'auth', token: 'secret' });
  await send({ t: 'hello', v: 1 });
  const [welcome] = heard.splice(0);
  assert.ok(welcome?.t === 'welcome' && welcome.epoch === 'e1' && welcome.rev === 7);
  const service = { name: 'a', tag: ['x', 'y'], metadata: { team: 'a,b' } };
  await send({ t: 'sub', id: 's1', sel: { service }, from: 'e1.3' });
  await send({ t: 'sub', id: 's2', sel: { kv: { prefixBase64: 'YQ==', keysOnly: true } }, snapshot: true });
  await send({ t: 'sub', id: 's3', sel: { cluster: {} } });
  assert.deepEqual(
    transport.streams.map(({ url }) => url.pathname + url.search),
    [
      '/muster/v1/watch?service=a&tag=x&tag=y&meta.team=a%2Cb&since=e1.3',
      '/muster/v1/watch?prefixB64=YQ%3D%3D&keysOnly=true&snapshot=true',
      '/muster/v1/watch?cluster=true',
    ],
  );
  const { accept, authorization, 'x-namespace': namespace } = transport.streams[0]?.headers ?? {};
  assert.deepEqual([accept, authorization, namespace], ['text/event-stream,*/*', 'Bearer secret', 'n']);
  const [first] = transport.streams;
  first?.say('retry: 1000\n\n');
  first?.event('subscribed', { mode: 'resume', rev: 3 });
  // The event arrives in several chunks, as it may on a real network.
  first?.say('id: e1.4\nevent: chan');
  first?.say('ge\ndata: {"rev":4,"events":[]}\n');
  first?.say('\n:\n\n');
  await settle();
  assert.deepEqual(heard.splice(0), [
    { t: 'pong', n: 0 },
    { t: 'subd', id: 's1', mode: 'resume', rev: 3 },
    { t: 'ev', id: 's1', rev: 4, events: [] },
    { t: 'pong', n: 0 },
  ]);
  await send({ t: 'unsub', id: 's1' });
  assert.ok(first?.signal.aborted);
  socket.close();
  assert.ok(transport.streams.every(({ signal }) => signal.aborted));
  const again = open();
  await refuse(1);
  assert.deepEqual(
    [again.opened(), told.length, transport.sockets.length],
    [1, 1, 3],
    'tried once more, not told',
  );
});

test('streams that are closed or lost try no further WebSocket', async () => {
  const { clock, transport, open, refuse } = setup();
  const closed = open();
  await refuse(2);
  closed.socket.close();
  const lost = open();
  await refuse(1);
  await lost.send({ t: 'hello', v: 1 });
  await lost.send({ t: 'sub', id: 's1', sel: { cluster: {} } });
  transport.streams[0]?.say(undefined);
  await settle();
  clock.advance(60_000);
  await settle();
  assert.deepEqual([lost.ends.length, transport.sockets.length], [1, 3]);
});

test('a proxy that never answers an upgrade is not waited for', async () => {
  const { clock, transport, told, open } = setup();
  const { opened } = open();
  clock.advance(3_000);
  await settle();
  assert.deepEqual([opened(), transport.sockets.length, told.length], [1, 1, 1]);
});

test('a member that was frozen while the socket opened is not taken for a proxy', async () => {
  const { clock, transport, told, open } = setup();
  const thawed = Promise.withResolvers<typeof STATUS>();
  transport.respond = () => thawed.promise;
  const { opened, heard } = open();
  clock.advance(4_000);
  await settle();
  transport.socket.welcome();
  thawed.resolve(STATUS);
  await settle();
  assert.deepEqual([opened(), heard.length, transport.socket.closed, told], [1, 1, undefined, []]);
});

test('a configuration that has a value already is asked for with the parameters that streams take', async () => {
  const { transport, open, refuse } = setup();
  const { send } = open();
  await refuse(2);
  await send({ t: 'hello', v: 1 });

  const config = { names: ['shared', 'orders'], ns: 'prod', tag: 'p.1...', reader: { id: 'r1' } };
  await send({ t: 'sub', id: 's1', sel: { config } });
  assert.equal(transport.streams[0]?.url.search, '?config=shared&config=orders&ns=prod');
});

test('a slow consumer holds the stream back, and a revision in parts comes whole', async () => {
  const { transport, open, refuse } = setup();
  const { heard, send } = open();
  await refuse(2);
  await send({ t: 'hello', v: 1 });
  await send({ t: 'sub', id: 's1', sel: { kv: { prefix: '' } }, credit: 2 });
  const [stream] = transport.streams;
  for (const part of [1, 2, 3]) stream?.event('change', { rev: 8, part: [part, 3], events: [] });
  for (const rev of [9, 10, 11]) stream?.event('change', { rev, events: [] });
  await settle();
  const revisions = () => heard.flatMap((frame) => (frame.t === 'ev' ? frame.rev : []));
  assert.deepEqual(revisions(), [8, 8, 8, 9]);
  assert.equal(stream?.waiting, 1, 'what is not asked for stays with the server');
  await send({ t: 'ack', id: 's1', rev: 8 });
  assert.deepEqual(revisions(), [8, 8, 8, 9, 10]);
  await send({ t: 'ack', id: 's1', rev: 10, credit: 5 });
  assert.deepEqual(revisions(), [8, 8, 8, 9, 10, 11]);
});

test('a stream that ends says why, or takes the others with it', async () => {
  const { clock, transport, open, refuse } = setup();
  const begin = async () => {
    const isFirst = transport.sockets.length === 0;
    const opened = open();
    await refuse(isFirst ? 2 : 1);
    await opened.send({ t: 'hello', v: 1 });
    await opened.send({ t: 'sub', id: 's1', sel: { kv: { prefix: '' } } });
    return { ...opened, stream: transport.streams.at(-1) };
  };
  const told = await begin();
  told.stream?.event('end', { problem: { code: 'STOPPED', status: 503 } });
  told.stream?.say(undefined);
  await settle();
  assert.deepEqual([told.heard.at(-1)?.t, told.ends], ['end', []]);
  const cut = await begin();
  cut.stream?.say(undefined);
  await settle();
  assert.deepEqual(cut.ends, ['1006 the event stream was cut']);
  const silent = await begin();
  clock.advance(20_000);
  await settle();
  assert.deepEqual(silent.ends, ['1006 nothing heard for 20 s']);
});

test('after a WebSocket has worked, only the second slow upgrade in a row leads to event streams', async () => {
  const { clock, transport, told, open } = setup();
  open();
  transport.socket.open();
  for (let attempts = 0; attempts < 2; attempts++) {
    assert.deepEqual([transport.requests, told], [[], []]);
    open();
    clock.advance(3000);
    await settle();
  }
  assert.equal(told.length, 1);
});
