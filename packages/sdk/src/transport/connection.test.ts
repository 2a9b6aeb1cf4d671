import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { Problem, SubFrame } from '@muster/contract';
import { FakeTransport } from '../../test/fake-transport.ts';
import { MusterError } from '../core/errors.ts';
import { type ConnectionStatus, SILENT_LOGGER } from '../core/events.ts';
import { Connection, type FrameOutcome, type NamedFrame, type Subscriber } from './connection.ts';
import { Endpoints } from './endpoints.ts';
import type { Tokens } from './tokens.ts';
import type { Transport } from './transport.ts';

class Recorder implements Subscriber {
  readonly frames: NamedFrame[] = [];
  readonly bookmarks: number[] = [];
  readonly causes: string[] = [];
  verdict: FrameOutcome = 'ok';

  subscribe(id: string): SubFrame {
    return { t: 'sub', id, sel: { kv: { prefix: '' } } };
  }

  receive(frame: NamedFrame): FrameOutcome {
    this.frames.push(frame);
    return this.verdict;
  }

  bookmark(rev: number): void {
    this.bookmarks.push(rev);
  }

  detached(cause: string): void {
    this.causes.push(cause);
  }

  closed(): void {
    this.causes.push('closed');
  }
}

function setup(
  urls = ['http://a:1', 'http://b:1', 'http://c:1'],
  login?: Tokens,
  admit?: Transport['admit'],
) {
  const clock = new ManualClock();
  const prng = new Prng(7);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(urls, clock, prng);
  const connection = new Connection({
    endpoints,
    transport,
    clock,
    prng,
    logger: SILENT_LOGGER,
    headers: {},
    clientName: 'test',
    login,
    admit,
  });
  const states: ConnectionStatus['state'][] = [];
  connection.onStatus(({ state }) => states.push(state));
  return { clock, transport, connection, states };
}

test('nothing is dialled before something is subscribed, and the socket goes with the last subscription', () => {
  const { transport, connection, states } = setup();
  assert.equal(transport.sockets.length, 0);
  const first = connection.attach(new Recorder());
  const second = connection.attach(new Recorder());
  transport.socket.welcome();
  assert.equal(transport.sockets.length, 1);
  assert.deepEqual(
    transport.socket.sent.map((frame) => frame.t),
    ['hello', 'sub', 'sub'],
  );
  first.close();
  assert.equal(transport.socket.sent.at(-1)?.t, 'unsub');
  assert.equal(transport.socket.closed, undefined);
  second.close();
  assert.equal(transport.socket.closed, 1000);
  assert.deepEqual(states, ['connecting', 'open', 'idle']);
});

test('a lost socket is opened again at another member, with a new id for every subscription', () => {
  const { clock, transport, connection, states } = setup();
  const recorder = new Recorder();
  connection.attach(recorder);
  transport.socket.welcome();
  const [before] = transport.socket.subs;
  const lost = transport.socket;
  lost.lose();
  assert.equal(recorder.causes.length, 1);
  clock.advance(100);
  assert.notEqual(transport.socket.url, lost.url);
  transport.socket.welcome();
  assert.notEqual(transport.socket.subs[0]?.id, before?.id);
  lost.say({ t: 'ev', id: before?.id ?? '', rev: 5, events: [] });
  assert.equal(recorder.frames.length, 0, 'what an old socket still says is not heard');
  assert.deepEqual(states, ['connecting', 'open', 'backoff', 'connecting', 'open']);
});

test('it tries for ever, with growing pauses that stay bounded', () => {
  const { clock, transport, connection } = setup();
  connection.attach(new Recorder());
  const pauses: number[] = [];
  for (let i = 0; i < 60; i++) {
    transport.socket.lose();
    const status = connection.status;
    assert.equal(status.state, 'backoff');
    pauses.push(status.state === 'backoff' ? status.delayMs : 0);
    clock.advance(5_001);
    assert.equal(connection.status.state, 'connecting');
  }
  assert(Math.max(...pauses) <= 5_000 && Math.max(...pauses.slice(10)) > 1_000, pauses.join());
  assert.equal(new Set(transport.sockets.map((socket) => socket.url)).size, 3, 'every member is tried');
});

test('a member that froze is left within 20 seconds; one that speaks every heartbeat is not asked for more', () => {
  const { clock, transport, connection } = setup();
  const recorder = new Recorder();
  connection.attach(recorder);
  transport.socket.welcome();
  for (let rev = 2; rev < 12; rev++) {
    clock.advance(15_000);
    transport.socket.say({ t: 'bm', rev });
  }
  assert.deepEqual(recorder.bookmarks, [2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  assert.equal(transport.socket.sent.filter((frame) => frame.t === 'ping').length, 10);
  const silent = transport.socket;
  clock.advance(17_000);
  assert.equal(silent.sent.filter((frame) => frame.t === 'ping').length, 11, 'late: it is asked');
  clock.advance(2_900);
  silent.say({ t: 'pong', n: 10 });
  clock.advance(19_900);
  assert.equal(connection.status.state, 'open', 'it was only slow');
  clock.advance(100);
  assert.equal(silent.closed, 4408);
});

test('frames that waited while the process stood still are read before the check for silence', () => {
  const { clock, transport, connection } = setup();
  connection.attach(new Recorder());
  const { socket } = transport;
  socket.welcome();
  // Deferred work runs after pending input, which here is the member's bookmark.
  const { defer } = clock;
  clock.defer = (run) => {
    socket.say({ t: 'bm', rev: 9 });
    defer.call(clock, run);
  };
  clock.advance(60_000);
  assert.equal(connection.status.state, 'open');
});

test('a process that stood still for a minute asks before it gives a socket up', () => {
  const { clock, transport, connection } = setup();
  connection.attach(new Recorder());
  const { socket } = transport;
  socket.welcome();
  // The timers of a suspended process and of a hidden page come late.
  let lateMs = 60_000;
  const { nowMs } = clock;
  clock.nowMs = () => nowMs.call(clock) + lateMs;
  clock.advance(17_000);
  assert.equal(socket.sent.at(-1)?.t, 'ping');
  assert.equal(connection.status.state, 'open');
  lateMs += 60_000;
  socket.say({ t: 'pong', n: 0 });
  clock.advance(3_000);
  assert.equal(connection.status.state, 'open');
});

test('goaway: the next socket is open before the old one is closed', () => {
  const { clock, transport, connection, states } = setup();
  const recorder = new Recorder();
  connection.attach(recorder);
  const old = transport.socket;
  old.welcome();
  old.say({ t: 'goaway', afterMs: 1000, reason: 'shutdown' });
  const [sub] = old.subs;
  old.say({ t: 'ev', id: sub?.id ?? '', rev: 2, events: [] });
  assert.equal(recorder.frames.length, 1, 'the old one still delivers');
  clock.advance(1000);
  const next = transport.socket;
  assert.notEqual(next.url, old.url);
  assert.equal(old.closed, undefined);
  next.welcome();
  assert.equal(old.closed, 1000);
  assert.equal(next.subs.length, 1);
  assert.deepEqual(states, ['connecting', 'open', 'draining', 'open']);
  assert.deepEqual(recorder.causes, [], 'a planned move is no loss');
});

test('goaway: when the old socket dies first, the next one takes over', () => {
  const { clock, transport, connection } = setup();
  connection.attach(new Recorder());
  const old = transport.socket;
  old.welcome();
  old.say({ t: 'goaway', afterMs: 10, reason: 'rebalance' });
  clock.advance(10);
  const next = transport.socket;
  old.lose();
  assert.equal(connection.status.state, 'connecting');
  next.welcome();
  assert.equal(connection.status.state, 'open');
  assert.equal(next.subs.length, 1);
});

test('a member that breaks the protocol, or sends what is no frame, is left', () => {
  const { clock, transport, connection } = setup();
  const recorder = new Recorder();
  connection.attach(recorder);
  transport.socket.welcome();
  const first = transport.socket;
  recorder.verdict = { violation: 'nonsense' };
  first.say({ t: 'lag', id: first.subs[0]?.id ?? '', behind: 1 });
  assert.equal(first.closed, 4400);
  clock.advance(100);
  const second = transport.socket;
  second.welcome();
  (second as unknown as { say(frame: unknown): void }).say({ t: 'ev', id: 's1', rev: 'x' });
  assert.equal(second.closed, 4400);
  assert.equal(connection.status.state, 'backoff');
});

test('a subscription that ended for now is made again after a pause, on the same socket', () => {
  const { clock, transport, connection } = setup();
  const recorder = new Recorder();
  connection.attach(recorder);
  transport.socket.welcome();
  recorder.verdict = 'again';
  transport.socket.say({ t: 'end', id: transport.socket.subs[0]?.id ?? '' });
  assert.equal(transport.socket.subs.length, 1);
  clock.advance(200);
  assert.equal(transport.socket.subs.length, 2);
  assert.equal(transport.sockets.length, 1);
});

test('pausing lets the socket go and resuming takes it up again', () => {
  const { transport, connection, states } = setup();
  connection.attach(new Recorder());
  transport.socket.welcome();
  connection.pause();
  assert.equal(transport.socket.closed, 1000);
  connection.resume();
  transport.socket.welcome();
  assert.equal(transport.socket.subs.length, 1);
  assert.deepEqual(states, ['connecting', 'open', 'paused', 'idle', 'connecting', 'open']);
});

test('a socket that never greets is given up', () => {
  const { clock, transport, connection } = setup();
  connection.attach(new Recorder());
  transport.socket.open();
  clock.advance(5_000);
  assert.equal(connection.status.state, 'backoff');
});

test('a member that cannot serve is also left behind a single endpoint, which may be a load balancer', () => {
  const { clock, transport, connection } = setup(['http://proxy:1']);
  const recorder = new Recorder();
  connection.attach(recorder);
  transport.socket.welcome();
  const alone = transport.socket;
  clock.advance(5000);
  recorder.verdict = 'again';
  const problem = { type: 'x', title: 'x', status: 503, code: 'NO_LEADER', grpcCode: 14, retryable: true };
  alone.say({ t: 'end', id: alone.subs[0]?.id ?? '', problem });
  clock.advance(1);
  assert.equal(transport.sockets.length, 2);
  transport.socket.welcome();
  assert.deepEqual([alone.closed, transport.socket.subs.length], [1000, 1]);
});

test('a member that cannot serve is left for another at once, with everything that is watched', () => {
  const { clock, transport, connection, states } = setup();
  const [one, two] = [new Recorder(), new Recorder()];
  connection.attach(one);
  connection.attach(two);
  transport.socket.welcome();
  const alone = transport.socket;
  alone.say({ t: 'subd', id: alone.subs[0]?.id ?? '', mode: 'resume', rev: 1 });
  clock.advance(5000);
  one.verdict = 'again';
  const problem = {
    type: 'x',
    title: 'no leader',
    status: 503,
    code: 'NO_LEADER',
    grpcCode: 14,
    retryable: true,
  };
  alone.say({ t: 'end', id: alone.subs[0]?.id ?? '', problem });
  clock.advance(1);
  assert.notEqual(transport.socket.url, alone.url);
  transport.socket.welcome();
  assert.equal(transport.socket.subs.length, 2);
  assert.deepEqual([alone.closed, two.causes], [1000, []]);
  assert.deepEqual(states, ['connecting', 'open', 'draining', 'open']);
  // While no member can serve, the client backs off.
  let sockets = 0;
  for (let at = 0; at < 10_000; at += 10) {
    const { socket } = transport;
    if (socket.subs.length === 0) {
      sockets++;
      socket.welcome();
    }
    socket.say({ t: 'end', id: socket.subs[0]?.id ?? '', problem });
    clock.advance(10);
  }
  assert.ok(sockets > 2 && sockets < 30, `${sockets} sockets in ten seconds`);
});

test('a subscription whose token ran out while there is no login is taken up again when there is', async () => {
  let asked = 0;
  const login: Tokens = {
    token: async () => {
      if (++asked === 2) throw new MusterError('DEADLINE', 'no answer', { retryable: true });
      return `token ${asked}`;
    },
    refused: () => true,
  };
  const { clock, transport, connection } = setup(['http://a:1'], login);
  const recorder = new Recorder();
  connection.attach(recorder);
  transport.socket.welcome();
  const problem = { type: 'x', title: 'invalid auth token', status: 401, code: 'INVALID_AUTH_TOKEN' };
  const { id } = transport.socket.subs[0] as SubFrame;
  transport.socket.say({ t: 'end', id, problem: { ...problem, grpcCode: 16, retryable: false } });
  clock.advance(1000);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(recorder.causes, ['login failed: no answer']);
  assert.equal(transport.socket.subs.length, 2);
  assert.deepEqual(recorder.frames, []);
});

test('the first refusal of a token after an outage is retried at once, and further ones back off', () => {
  const { clock, transport, connection } = setup(['http://a:1']);
  connection.attach(new Recorder());
  const problem = { type: 'x', title: 'invalid auth token', status: 401, code: 'INVALID_AUTH_TOKEN' };
  const fail = (isRefused: boolean): number => {
    if (isRefused)
      transport.socket.say({ t: 'err', problem: { ...problem, grpcCode: 16, retryable: false } });
    transport.socket.lose();
    const { status } = connection;
    assert.ok(status.state === 'backoff');
    clock.advance(status.delayMs);
    return status.delayMs;
  };
  for (let i = 0; i < 10; i++) fail(false);
  assert.ok(fail(true) <= 40);
  assert.ok(fail(true) > 40);
  transport.socket.welcome();
  for (let i = 0; i < 10; i++) fail(false);
  assert.ok(fail(true) <= 40);
});

test('a view of the cluster returns promptly however many of its tokens have ended', async () => {
  const login: Tokens = { token: async () => 'token', refused: () => true };
  const { clock, transport, connection } = setup(['http://a:1'], login);
  connection.attach(new Recorder());
  transport.socket.welcome();
  const problem = { type: 'x', title: 'invalid auth token', status: 401, code: 'INVALID_AUTH_TOKEN' };
  for (let ended = 1; ended <= 8; ended++) {
    const { id } = transport.socket.subs.at(-1) as SubFrame;
    transport.socket.say({ t: 'cluster', id, members: [], leader: null, term: 1, revision: 1 });
    transport.socket.say({ t: 'end', id, problem: { ...problem, grpcCode: 16, retryable: false } });
    clock.advance(100);
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(transport.socket.subs.length, ended + 1);
  }
});

test('a subscription is sent right after its login, because a change of any role ends a JWT', async () => {
  let loginMs = 0;
  const token = async () => {
    loginMs = clock.nowMs();
    return 'token';
  };
  const { clock, transport, connection } = setup(['http://a:1'], { token, refused: () => true });
  connection.attach(new Recorder());
  transport.socket.welcome();
  const problem = { type: 'x', title: 'invalid auth token', status: 401, code: 'INVALID_AUTH_TOKEN' };
  for (let ended = 1; ended <= 5; ended++) {
    const { id } = transport.socket.subs.at(-1) as SubFrame;
    transport.socket.say({ t: 'end', id, problem: { ...problem, grpcCode: 16, retryable: false } });
    while (transport.socket.subs.length === ended) {
      clock.advance(10);
      await new Promise((resolve) => setImmediate(resolve));
    }
    assert.ok(clock.nowMs() - loginMs <= 10, `the token is ${clock.nowMs() - loginMs} ms old`);
  }
});

test('attempts that time out get longer, and a socket that has opened gets its time anew', () => {
  const { clock, transport, connection } = setup();
  connection.attach(new Recorder());
  const measureAttempt = () => {
    const [{ socket }, sinceMs] = [transport, clock.nowMs()];
    while (transport.socket === socket) clock.advance(100);
    return Math.floor((clock.nowMs() - sinceMs) / 1000);
  };
  assert.deepEqual([measureAttempt(), measureAttempt(), measureAttempt()], [5, 10, 10]);
  clock.advance(9000);
  transport.socket.open();
  assert.equal(measureAttempt(), 10);
  transport.socket.welcome();
  transport.socket.lose();
  measureAttempt();
  assert.equal(measureAttempt(), 5);
});

test('an attempt does not time out while it waits for admission, and lets the next one in however it ends', () => {
  const waiting: (() => void)[] = [];
  let released = 0;
  const { clock, transport, connection, states } = setup(['http://a:1'], undefined, (open) =>
    waiting.push(() => open(() => released++)),
  );
  const admitNext = () => waiting.shift()?.();
  connection.attach(new Recorder());
  clock.advance(60_000);
  assert.deepEqual([states, transport.sockets.length], [['connecting'], 0]);
  admitNext();
  transport.socket.welcome();
  assert.equal(released, 1, 'the socket has opened');
  transport.socket.lose();
  clock.advance(1000);
  admitNext();
  clock.advance(6000);
  assert.equal(released, 2, 'the attempt has timed out');
  connection.close();
  admitNext();
  assert.deepEqual([released, transport.sockets.length], [3, 2], 'the client was closed while it waited');
});

test('a subscription that a busy member has put off comes back when it was told, on the same socket', () => {
  const { clock, transport, connection } = setup();
  connection.attach(Object.assign(new Recorder(), { verdict: 'again' }));
  const { socket } = transport;
  socket.welcome();
  socket.say({ t: 'end', id: 's1', problem: { status: 429, retryAfterMs: 3000 } as Problem });
  clock.advance(3000);
  assert.equal(socket.subs.length, 1);
  clock.advance(3100);
  assert.deepEqual([socket.subs.length, transport.sockets.length], [2, 1]);
});
