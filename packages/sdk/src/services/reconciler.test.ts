import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { KvEvent } from '@muster/contract';
import { type Answer, FakeTransport, settle } from '../../test/fake-transport.ts';
import { SILENT_LOGGER } from '../core/events.ts';
import { KeepAliveManager } from '../leases/keep-alive.ts';
import { Connection } from '../transport/connection.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { RestClient } from '../transport/rest-client.ts';
import { TransportError } from '../transport/transport.ts';
import { Reconciler } from './reconciler.ts';

const KEY = '/muster/default/services/orders/o1';

/** A registry that the test can make forget leases, refuse puts and fall silent. */
function fakeRegistry(transport: FakeTransport) {
  const puts: { leaseId: string; status: string; health?: string; weight?: number }[] = [];
  const alive = new Set<string>();
  const registry = {
    put: undefined as (() => Answer | Promise<Answer>) | undefined,
    silent: false,
    rev: 1,
    puts,
    alive,
    deletes: [] as string[],
    /** The leases of the last renewal. */
    renewed: [] as string[],
  };
  transport.respond = ({ method, url, body }) => {
    if (registry.silent) return Promise.reject(new TransportError('reset', true));
    const sent = body === undefined ? undefined : JSON.parse(String(body));
    if (url.endsWith('/keepalive')) {
      registry.renewed = sent.ids;
      return {
        status: 200,
        body: { results: sent.ids.map((id: string) => ({ id, ttl: alive.has(id) ? 15 : 0 })) },
      };
    }
    if (method === 'DELETE') {
      registry.deletes.push(new URL(url).search);
      return { status: 204 };
    }
    puts.push(sent);
    if (registry.put) return registry.put();
    alive.add(sent.leaseId);
    return {
      status: 201,
      body: { leaseId: sent.leaseId, modRevision: ++registry.rev, revision: registry.rev, ttl: 15 },
    };
  };
  return registry;
}

function setup() {
  const clock = new ManualClock();
  const prng = new Prng(1);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(['a:1', 'b:1'], clock, prng);
  const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
  const logger = SILENT_LOGGER;
  const connection = new Connection({
    endpoints,
    transport,
    clock,
    prng,
    logger,
    headers: {},
    clientName: 't',
  });
  const keepAlive = new KeepAliveManager({ restClient, clock, prng, logger });
  const registry = fakeRegistry(transport);
  let ids = 0n;
  type Answered = 'passing' | 'critical';
  let health: Answered | Promise<Answered> = 'passing';
  const reconciler = new Reconciler(
    { name: 'orders', id: 'o1', ttlSeconds: 15, document: { status: 'up' }, health: () => health },
    {
      restClient,
      pickConnection: () => connection,
      keepAlive,
      clock,
      prng,
      logger,
      namespace: undefined,
      randomId: () => ++ids,
    },
  );
  const states: string[] = [];
  reconciler.on('state', ({ state }) => states.push(state));
  const pass = async (ms: number) => {
    for (let at = 0; at <= ms; at += 100) {
      await settle();
      clock.advance(100);
      const open = transport.sockets.at(-1);
      if (open?.sent.at(-1)?.t === 'ping') open.say({ t: 'pong', n: 0 });
    }
    await settle();
  };
  const socket = () => transport.socket;
  const sub = () => socket().subs.at(-1)?.id ?? '';
  const welcome = (epoch: string) => {
    const { rev } = registry;
    socket().welcome(epoch, rev);
    socket().say({ t: 'subd', id: sub(), mode: 'snapshot', rev });
    socket().say({ t: 'snap', id: sub(), rev, items: [], more: false });
  };
  return {
    reconciler,
    welcome,
    watch: () => welcome('e1'),
    registry,
    states,
    pass,
    setHealth: (next: typeof health) => {
      health = next;
    },
    deny: () => {
      const problem = {
        type: '',
        title: 'permission denied',
        status: 403,
        code: 'PERMISSION_DENIED',
        grpcCode: 7,
        retryable: false,
      } as const;
      socket().say({ t: 'end', id: sub(), problem });
    },
    /** Wipes the registry, which restarts at revision 1. */
    wipe: () => {
      registry.rev = 1;
      socket().lose();
    },
    see: (...makers: ((rev: number) => KvEvent)[]) => {
      const rev = ++registry.rev;
      socket().say({ t: 'ev', id: sub(), rev, events: makers.map((make) => make(rev)) });
    },
  };
}

const written =
  (lease: string) =>
  (rev: number): KvEvent => ({
    type: 'put',
    entry: { key: KEY, lease, modRevision: rev, createRevision: 1, version: 1 },
  });
const deleted = (rev: number): KvEvent => ({ type: 'delete', key: KEY, modRevision: rev });

test('what was tried with one lease id is tried again with the same, until it is confirmed', async () => {
  const { registry, pass, reconciler, states } = setup();
  registry.put = () => Promise.reject(new TransportError('reset', true));
  await pass(30_000);
  assert(registry.puts.length > 5);
  assert.equal(new Set(registry.puts.map(({ leaseId }) => leaseId)).size, 1);
  registry.put = undefined;
  await pass(11_000);
  assert.equal(reconciler.state, 'registered');
  assert.deepEqual(states, ['registered']);
});

test('it holds for as long as it is renewed, with one put and no more than changes of health', async () => {
  const { registry, pass, reconciler, setHealth } = setup();
  await pass(300_000);
  assert.equal(reconciler.state, 'registered');
  assert.deepEqual(
    registry.puts.map(({ health }) => health),
    ['passing'],
  );
  setHealth('critical');
  await pass(6_000);
  assert.equal(registry.puts.at(-1)?.health, 'critical');
});

test('a health check that returns no health counts as critical', async () => {
  const { registry, pass, setHealth } = setup();
  await pass(1000);
  setHealth(false as never);
  await pass(6_000);
  assert.equal(registry.puts.at(-1)?.health, 'critical');
});

test('an instance that takes more than a second to say how it is is registered meanwhile', async () => {
  const { registry, pass, setHealth } = setup();
  const slow = Promise.withResolvers<'critical'>();
  setHealth(slow.promise);
  await pass(800);
  assert.equal(registry.puts.length, 0);
  await pass(200);
  slow.resolve('critical');
  await pass(200);
  assert.deepEqual(
    registry.puts.map(({ health }) => health),
    [undefined, 'critical'],
  );
});

test('an instance is starting until its check first passes, which it notices within a second', async () => {
  const { registry, pass, setHealth } = setup();
  for (const [health, ms] of [
    ['critical', 6_000],
    ['passing', 1_000],
    ['critical', 6_000],
  ] as const) {
    setHealth(health);
    await pass(ms);
  }
  assert.deepEqual(
    registry.puts.map(({ status, health }) => `${status} ${health}`),
    ['starting critical', 'up passing', 'up critical'],
  );
});

test('a health check that hangs is critical after a ttl, and is asked again once it has answered', async () => {
  const { registry, pass, setHealth } = setup();
  await pass(1_000);
  const hanging = Promise.withResolvers<'passing'>();
  setHealth(hanging.promise);
  await pass(18_000);
  assert.equal(registry.puts.at(-1)?.health, 'passing');
  await pass(3_000);
  assert.equal(registry.puts.at(-1)?.health, 'critical');
  hanging.resolve('passing');
  await pass(500);
  assert.equal(registry.puts.at(-1)?.health, 'passing');
  setHealth('critical');
  await pass(6_000);
  assert.equal(registry.puts.at(-1)?.health, 'critical');
});

test('a lost lease is replaced at once by another', async () => {
  const { registry, pass, reconciler, states } = setup();
  await pass(1_000);
  const before = reconciler.leaseId;
  registry.alive.clear();
  await pass(6_000);
  assert.notEqual(reconciler.leaseId, before);
  assert.deepEqual(states, ['registered', 'lost', 'registered']);
});

test('a registry that is away for an hour gets the registration when it is back', async () => {
  const { registry, pass, reconciler } = setup();
  await pass(1_000);
  registry.silent = true;
  await pass(3_600_000 / 20);
  assert.equal(reconciler.state, 'lost');
  registry.silent = false;
  await pass(11_000);
  assert.equal(reconciler.state, 'registered');
});

test('a deleted key is put back, and so is one that was overwritten under a lease that is not the present one', async () => {
  const { registry, pass, watch, see, states } = setup();
  await pass(1_000);
  watch();
  const puts = registry.puts.length;
  see(deleted);
  await pass(1_000);
  assert.equal(registry.puts.length, puts + 1);
  await pass(31_000);
  see(written('00000000000000aa'));
  await pass(1_000);
  assert.equal(registry.puts.length, puts + 2);
  assert.deepEqual(states, ['registered', 'lost', 'registered', 'lost', 'registered']);
});

test('a key that one revision writes and deletes is put back', async () => {
  const { registry, pass, watch, see, reconciler } = setup();
  await pass(1_000);
  watch();
  const puts = registry.puts.length;
  see(written(reconciler.leaseId as string), deleted);
  await pass(1_000);
  assert.equal(registry.puts.length, puts + 1);
});

test('two that fight for one id do so with growing pauses', async () => {
  const { registry, pass, watch, see } = setup();
  await pass(1_000);
  watch();
  const before = registry.puts.length;
  for (let i = 0; i < 300; i++) {
    see(written('00000000000000aa'));
    await pass(100);
  }
  const fights = registry.puts.length - before;
  assert(fights > 3 && fights < 40, `${fights} puts in 60 seconds`);
});

test('a lease id that the registry refuses is not tried again', async () => {
  const { registry, pass, reconciler } = setup();
  registry.put = () => ({ status: 409, body: { code: 'LEASE_EXISTS', retryable: false } });
  await pass(100);
  registry.put = undefined;
  await pass(1_000);
  assert.equal(reconciler.state, 'registered');
  assert.notEqual(registry.puts[0]?.leaseId, registry.puts.at(-1)?.leaseId);
});

test('what is wanted wrongly is told to who wants it', async () => {
  const { registry, pass, reconciler } = setup();
  await pass(1_000);
  registry.put = () => ({
    status: 400,
    body: { code: 'BAD_REQUEST', title: 'weight: 0 to 1000000 expected' },
  });
  const refused = assert.rejects(reconciler.change({ weight: -1 }), /weight/);
  await pass(1_000);
  await refused;
});

test('what was refused is wanted no longer, and is in the way of no other change', async () => {
  const { registry, pass, reconciler } = setup();
  await pass(1_000);
  const { put } = registry;
  registry.put = () => ({ status: 400, body: { code: 'BAD_REQUEST', title: 'weight expected' } });
  const refused = assert.rejects(reconciler.change({ weight: -1 }), /weight/);
  await pass(100);
  await refused;
  registry.put = put;
  const draining = reconciler.change({ status: 'draining' });
  await pass(11_000);
  await draining;
  const { status, weight, health } = registry.puts.at(-1) ?? {};
  assert.deepEqual([status, weight, health], ['draining', undefined, 'passing']);
});

test('a lease that the registry refuses is renewed no longer', async () => {
  const { registry, pass, reconciler, states } = setup();
  await pass(1_000);
  registry.put = () => ({ status: 409, body: { code: 'LEASE_EXISTS', retryable: false } });
  const changed = reconciler.change({ weight: 1 });
  await pass(100);
  registry.put = undefined;
  await pass(30_000);
  await changed;
  assert.deepEqual(registry.renewed, [reconciler.leaseId]);
  assert.deepEqual(states, ['registered', 'lost', 'registered']);
});

test('leaving deletes what is registered under the present lease, and nothing puts it back', async () => {
  const { registry, pass, watch, see, reconciler, states } = setup();
  await pass(1_000);
  watch();
  await reconciler.leave();
  assert.deepEqual(registry.deletes, [`?leaseId=${reconciler.leaseId}`]);
  const puts = registry.puts.length;
  see(deleted);
  await pass(60_000);
  assert.equal(registry.puts.length, puts);
  assert.equal(states.at(-1), 'gone');
});

test('a put without an answer is given up on leaving, and what it may do late is deleted again', async () => {
  const { registry, pass, reconciler } = setup();
  await pass(1_000);
  registry.put = () => Promise.withResolvers<Answer>().promise;
  const drained = assert.rejects(reconciler.change({ status: 'draining' }), /closed/);
  const left = reconciler.leave();
  await pass(1_500);
  assert.equal(registry.deletes.length, 1);
  const puts = registry.puts.length;
  await pass(30_000);
  await Promise.all([left, drained]);
  assert.equal(registry.puts.length, puts, 'no attempt after the delete');
  assert.deepEqual(registry.deletes, Array(2).fill(`?leaseId=${reconciler.leaseId}`));
});

test('in a store that began anew it is put back at once, however low the revisions are', async () => {
  const { registry, pass, watch, wipe, welcome, reconciler } = setup();
  await pass(1_000);
  watch();
  for (let i = 0; i < 5; i++) await reconciler.change({ weight: i });
  const puts = registry.puts.length;
  wipe();
  await pass(200);
  welcome('e2');
  await pass(200);
  assert.equal(registry.puts.length, puts + 1);
  assert.equal(reconciler.state, 'registered');
});

test('the owner hears that a full store has removed its instance, even without a logger', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const { registry, pass, reconciler, setHealth } = setup();
  await pass(100);
  const full = { code: 'NO_SPACE', detail: 'disarm the alarm' };
  const answers = [{ ...full, removed: true }];
  registry.put = () => ({ status: 507, body: answers.shift() ?? full });
  setHealth('critical');
  await pass(12_000);
  assert.deepEqual([reconciler.state, reconciler.lastError?.code], ['lost', 'NO_SPACE']);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments),
    [['Muster: disarm the alarm']],
  );
});

test('a key that is deleted while it may not be watched is restored once it may', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const { registry, pass, watch, deny } = setup();
  await pass(0);
  registry.rev--;
  watch();
  registry.rev++;
  await pass(1000);
  deny();
  await pass(300);
  registry.rev++;
  watch();
  await pass(300);
  assert.equal(registry.puts.length, 2);
  assert.match(
    warn.mock.calls.map((call) => call.arguments).join('\n'),
    /^Muster: orders\/o1 .*permission denied.*read \/muster\/default\/.*$/,
  );
});
