import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { ClientFrame } from '@muster/contract';
import { FakeTransport, settle } from '../../test/fake-transport.ts';
import { createClient } from '../client.ts';
import type { Stale } from '../services/service-view.ts';
import type { Connection } from './connection.ts';
import type { TokenAuth } from './tokens.ts';

/** A token of a member whose clock is decades away from this one. */
const jwt = (n: number, seconds = 5) =>
  `head.${Buffer.from(JSON.stringify({ iat: 7, exp: 7 + seconds, n })).toString('base64url')}.secret`;
const EXPIRED = {
  type: '',
  title: 'invalid auth token',
  status: 401,
  code: 'INVALID_AUTH_TOKEN',
  grpcCode: 16,
  retryable: false,
};

/** `supply` gets the number of the call, from 1. */
function setup(supply: string | ((n: number) => unknown) | TokenAuth) {
  const clock = new ManualClock();
  const transport = new FakeTransport();
  const warnings: string[] = [];
  let calls = 0;
  let connection!: Connection;
  const auth =
    typeof supply === 'object'
      ? supply
      : ({ token: typeof supply === 'string' ? supply : () => supply(++calls) } as TokenAuth);
  const { client } = createClient(
    { auth, allowCleartextPassword: true, logger: { info() {}, warn: (text) => warnings.push(text) } },
    {
      clock,
      transport,
      prng: new Prng(3),
      randomId: () => 1n,
      defaultEndpoints: () => 'http://a:1',
      explain: () => ({ cause: 'is away', remedy: '' }),
      supervise: (given) => {
        connection = given;
        return () => {};
      },
    },
  );
  const welcomed = new Set<unknown>();
  /** Lets time pass, with a member that opens each socket, and keeps it alive. */
  const pass = async (ms: number, onHello = () => transport.socket.welcome()) => {
    for (let leftMs = ms; leftMs >= 0; leftMs -= 100) {
      const socket = transport.sockets.at(-1);
      if (socket && socket.closed === undefined && !welcomed.has(socket)) {
        if (socket.sent.length === 0) socket.open();
        await settle();
        if (socket.sent.some(({ t }) => t === 'hello')) {
          welcomed.add(socket);
          onHello();
        }
      } else if (socket && socket.closed === undefined) socket.say({ t: 'pong', n: 0 });
      await settle();
      if (leftMs > 0) clock.advance(100);
    }
  };
  const id = () => transport.socket.subs.at(-1)?.id as string;
  const view = async () => {
    const found = client.services.discover('orders');
    await pass(0);
    transport.socket.say({ t: 'subd', id: id(), mode: 'snapshot', rev: 4 });
    transport.socket.say({ t: 'snap', id: id(), rev: 4, items: [], more: false });
    const stales: Stale[] = [];
    (await found).on('stale', (stale) => stales.push(stale));
    return stales;
  };
  const shown = () =>
    transport.sockets.flatMap(({ sent }) => sent).flatMap((frame) => (frame.t === 'auth' ? frame.token : []));
  const expire = () => transport.socket.say({ t: 'end', id: id(), problem: EXPIRED });
  const resume = () => transport.socket.say({ t: 'subd', id: id(), mode: 'resume', rev: 4 });
  const parts = { client, clock, transport, connection, warnings };
  return { ...parts, pass, id, view, shown, expire, resume, calls: () => calls };
}

test('a token is renewed before it expires, on the same socket, and no view is stale', async () => {
  const { transport, view, pass, shown, resume, id, warnings } = setup(jwt);
  const stales = await view();
  const first = id();
  await pass(2900);
  assert.deepEqual(shown(), [jwt(1)]);
  await pass(1000);
  const said = (frame: ClientFrame) =>
    frame.t === 'sub' ? frame.from : frame.t === 'unsub' ? frame.id : frame.t;
  assert.deepEqual(transport.socket.sent.slice(-3).map(said), ['auth', 'e1.4', first]);
  resume();
  assert.deepEqual([shown(), transport.sockets.length, stales, warnings], [[jwt(1), jwt(2)], 1, [], []]);
});

test('events that were under way at a renewal come once, and its old subscription cannot end the new token', async () => {
  const { client, transport, pass, id, resume, calls } = setup(jwt);
  const watch = client.watch('a', { from: 'e1.4' });
  const put = (on: string, rev: number) => {
    const entry = { key: 'a', value: `${rev}`, createRevision: 1, modRevision: rev, version: rev };
    transport.socket.say({ t: 'ev', id: on, rev, events: [{ type: 'put', entry }] });
  };
  await pass(0);
  resume();
  const old = id();
  put(old, 5);
  await pass(3000);
  put(old, 6);
  transport.socket.say({ t: 'end', id: old, problem: EXPIRED });
  assert.equal(transport.socket.subs.at(-1)?.from, 'e1.5');
  resume();
  for (const rev of [6, 7]) put(id(), rev);
  await pass(1000);
  await client.close();
  const values = [];
  for await (const change of watch) if (change.type === 'put') values.push(change.entry.value);
  assert.deepEqual([values, calls()], [['5', '6', '7'], 2]);
});

test('a watch that ends with a rotated token resumes, although the socket has the new one already', async () => {
  const file = { token: 'old.1' };
  const { client, transport, pass, id, resume, shown } = setup(file);
  const follow = async (key: string) => {
    const next = client.watch(key, { from: 'e1.4' })[Symbol.asyncIterator]().next();
    next.catch(() => {});
    await pass(0);
    resume();
    return id();
  };
  const ids = [await follow('a'), await follow('b')];
  file.token = 'new.2';
  for (const one of ids) {
    transport.socket.say({ t: 'end', id: one, problem: EXPIRED });
    await pass(1000);
  }
  assert.deepEqual([shown(), transport.socket.subs.length], [['old.1', 'new.2'], 4]);
  await client.close();
});

test('a token without times is used until it is refused, and all who need the next share one call', async () => {
  const next = Promise.withResolvers<string>();
  const { client, transport, view, pass, expire, shown, calls } = setup((n) =>
    n === 1 ? 'a.1' : next.promise,
  );
  const stales = await view();
  await pass(20_000);
  assert.equal(calls(), 1);
  expire();
  const reads = [client.kv.delete('a'), client.kv.delete('b')];
  await pass(1000);
  next.resolve('b.2');
  await Promise.all(reads);
  assert.deepEqual([calls(), shown(), stales], [2, ['a.1', 'b.2'], []]);
  assert.deepEqual(
    transport.requests.map(({ headers }) => headers.authorization),
    ['Bearer b.2', 'Bearer b.2'],
  );
});

test('a view that waits for its next token is stale when the socket is lost meanwhile', async () => {
  const { transport, view, expire } = setup(jwt);
  const stales = await view();
  expire();
  transport.socket.lose();
  assert.ok(stales.at(-1));
});

const FAULTS: readonly (readonly [string, () => unknown, RegExp])[] = [
  ['throws', () => assert.fail('no session'), /auth\.token failed: no session/],
  ['rejects', () => Promise.reject('no session'), /auth\.token failed: no session/],
  ['hangs', () => new Promise(() => {}), /auth\.token has not answered within 3 s/],
  ['returns nothing', () => undefined, /as a string, but returned undefined/],
  ['returns the whole answer', () => ({ token: jwt(9) }), /but returned an object/],
  ['returns the answer as text', () => JSON.stringify({ token: jwt(9) }), /but returned other text/],
];
for (const [fault, broken, reported] of FAULTS) {
  test(`a function that ${fault} is reported, is called with backoff, and the view recovers`, async () => {
    let isBroken = false;
    const { view, pass, expire, resume, calls, warnings, id } = setup((n) => (isBroken ? broken() : jwt(n)));
    const stales = await view();
    isBroken = true;
    await pass(5000);
    assert.equal(stales.length, 0, 'the token is still good');
    let ended = '';
    for (let second = 0; second < 40; second++) {
      if (ended !== id()) expire();
      ended = id();
      await pass(1000);
    }
    assert.match((stales.at(-1) || assert.fail()).cause, reported);
    assert.equal(warnings.filter((text) => text.endsWith('keeps trying.')).length, 1);
    assert.match(warnings[0] as string, reported);
    assert.doesNotMatch(JSON.stringify([warnings, stales]), /secret/);
    assert.ok(calls() > 3 && calls() < 30, `${calls()} calls`);
    isBroken = false;
    const before = calls();
    while (calls() === before) await pass(100);
    resume();
    assert.equal(stales.at(-1), false);
  });
}

for (const [fault, supply] of [
  ['the same dead token', () => 'dead.1'],
  ['new tokens that are all refused', jwt],
] as const) {
  test(`a function that returns ${fault} causes no hot loop, and the wait is explained`, async () => {
    const { client, transport, pass, calls, shown, warnings } = setup(supply);
    transport.respond = () => ({ status: 200, body: { etcdserver: '3' } });
    const watch = client.watch('a');
    await pass(30_000, () => {
      transport.socket.say({ t: 'err', problem: EXPIRED });
      transport.socket.lose();
    });
    assert.ok(calls() < 25 && shown().length > 1 && shown().length < 25, `${calls()}, ${shown().length}`);
    assert.match(warnings[0] as string, /auth\.token (returns tokens that the registry refuses|must renew)/);
    assert.match(warnings[1] as string, /^Muster: watch\("a"\) has been waiting.*INVALID_AUTH_TOKEN/);
    assert.notEqual(watch.status.state, 'ended');
  });
}

test('an answer after minutes, as when a person logs in, is used at once', async () => {
  const login = Promise.withResolvers<string>();
  const { client, transport, pass, shown, calls } = setup((n) =>
    n === 1 ? login.promise : new Promise(() => {}),
  );
  client.watch('a');
  await pass(120_000);
  assert.ok(calls() <= 7, `${calls()} calls`);
  login.resolve('late.1');
  await settle();
  await pass(0);
  assert.deepEqual([shown(), transport.socket.subs.length], [['late.1'], 1]);
});

test('a function that keeps a copy of a good token is asked less often, without a warning', async () => {
  const { view, pass, calls, warnings, transport } = setup(() => jwt(1, 60));
  await view();
  await pass(59_000);
  assert.ok(calls() > 2 && calls() < 8, `${calls()} calls`);
  assert.deepEqual([warnings, transport.socket.subs.length], [[], 1]);
});

test('a paused or closed client asks for no token, and one that resumes does not show the expired one', async () => {
  const { client, connection, transport, view, pass, shown, calls } = setup(jwt);
  await view();
  connection.pause();
  await pass(10_000);
  assert.equal(calls(), 1);
  connection.resume();
  await pass(0);
  assert.deepEqual([shown(), transport.socket.subs[0]?.from], [[jwt(1), jwt(2)], 'e1.4']);
  await client.close();
  await pass(10_000);
  assert.equal(calls(), 2);
});

test('a write whose token cannot be had fails with the cause, and is not in doubt', async () => {
  const cause = new Error('no session');
  const { client, pass, transport } = setup(() => Promise.reject(cause));
  const failed = assert.rejects(client.kv.put('a', '1'), { code: 'TOKEN_FAILED', ambiguous: false, cause });
  await pass(10_000);
  await failed;
  assert.deepEqual(transport.requests, []);
});

test('a plain token that has ended is answered with advice to pass a function', async () => {
  const { client, transport } = setup('old.1');
  transport.respond = () => ({ status: 401, body: EXPIRED });
  await assert.rejects(client.kv.get('a'), /pass a function: auth: \{ token: \(\) => … \}/);
});
