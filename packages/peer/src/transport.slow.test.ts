import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Clock } from '@muster/base';
import type { PeerEvent, PeerMessage } from '@muster/member';
import type { Message } from '@muster/raft';
import { stressTimeLimit } from '../../../test/support/stress.ts';
import { until } from '../../../test/support/until.ts';
import { crowd, encodeHelloOf, introduce, realClock, Station } from '../test/harness.ts';
import { fetchClusterInfo, speaksWith } from './cluster-info.ts';
import { buildFrame, FRAME } from './frames.ts';

const heartbeat = (from: bigint, to: bigint, context: number): PeerMessage => ({
  type: 'raft',
  message: { type: 'heartbeat', from, to, term: 1, commit: 0, context },
});

const isDown = (event: PeerEvent): boolean => event.type === 'disconnected';

function contexts(station: Station): number[] {
  return station.events.flatMap((event) =>
    event.type === 'message' && event.message.type === 'raft' && event.message.message.type === 'heartbeat'
      ? [event.message.message.context]
      : [],
  );
}

/** Runs with stations that are closed whatever happens. */
async function withStations(
  stations: readonly Station[],
  run: (...stations: Station[]) => Promise<void>,
): Promise<void> {
  try {
    await run(...stations);
  } finally {
    await Promise.all(stations.map((station) => station.close()));
  }
}

describe('the peer transport', () => {
  it('delivers messages in order, in both directions', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      await introduce(a as Station, b as Station);
      for (let i = 0; i < 1000; i++) assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, i)), true);
      assert.equal(b?.transport.send(1n, { type: 'request', id: 9, body: Uint8Array.of(1, 2) }), true);
      await b?.until(() => contexts(b).length === 1000);
      assert.deepEqual(contexts(b as Station), [...Array(1000).keys()]);
      const got = await a?.event((event) => event.type === 'message');
      assert.deepEqual(structuredClone(got), {
        type: 'message',
        from: 2n,
        message: { type: 'request', id: 9, body: Uint8Array.of(1, 2) },
      });
      const [stats] = (a as Station).transport.peerStats();
      assert.ok((stats?.sentBytes ?? 0) < 40_000, `${stats?.sentBytes} bytes for 1000 heartbeats`);
      assert.ok((a?.transport.connectedForMs(2n) ?? -1) >= 0);
      assert.deepEqual([a?.transport.isCurrent(2n), a?.transport.isCurrent(3n)], [true, false]);
    });
  });

  it('keeps a process with the id of a member that runs from replacing it', async () => {
    const limits = { pingMs: 100, silenceMs: 500, refusedRedialMs: 50 };
    const opened = [
      await Station.open(1n, { limits }),
      await Station.open(2n, { limits }),
      await Station.open(2n, { limits, seed: 'duplicate' }),
    ];
    await withStations(opened, async (a, b, duplicate) => {
      assert.ok(a && b && duplicate);
      await introduce(a, b);
      duplicate.transport.setPeers(new Map([[1n, [a.url]]]));
      await until(() => duplicate.logged.some(({ text }) => text === 'duplicate'));
      for (const station of [a, duplicate]) {
        const told = station.logged.find(({ fields }) =>
          /member 2 is connected already/.test(String(fields.reason)),
        );
        assert.match(String(told?.fields.reason), /127\.0\.0\.1.*--name, --initial-cluster and --data-dir$/);
      }
      assert.deepEqual([a.count('disconnected'), duplicate.count('connected')], [0, 0]);
      b.transport.setPeers(new Map());
      await duplicate.event((event) => event.type === 'connected');
    });
  });

  it('keeps frames of all sizes intact while they wait for the socket', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      assert.ok(a && b);
      await introduce(a, b);
      const sizes = [6 << 20, ...Array.from({ length: 200 }, (_, i) => 2 ** (i % 17) + i)];
      const bodies = sizes.map((size, i) => new Uint8Array(size).fill(i));
      for (const [id, body] of bodies.entries()) {
        assert.equal(a.transport.send(2n, { type: 'request', id, body }), true);
        // This ends the frame, and gives the receiver no turn to read.
        await Promise.resolve();
      }
      await b.until(() => b.count('message') === bodies.length);
      for (const event of b.events)
        if (event.type === 'message' && event.message.type === 'request')
          assert.equal(Buffer.compare(event.message.body, bodies.shift() as Uint8Array), 0);
      assert.equal(bodies.length, 0);
    });
  });

  it('carries entries larger than a socket buffer', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      await introduce(a as Station, b as Station);
      const data = new Uint8Array(3 << 20).map((_, i) => i % 251);
      const entries = [1, 2, 3].map((index) => ({ term: 1, index, type: 'normal' as const, data }));
      const message: Message = {
        type: 'append',
        from: 1n,
        to: 2n,
        term: 1,
        prevIndex: 0,
        prevTerm: 0,
        commit: 0,
        entries,
      };
      assert.equal(a?.transport.send(2n, { type: 'raft', message }), true);
      const got = await b?.event((event) => event.type === 'message');
      assert.ok(
        got?.type === 'message' && got.message.type === 'raft' && got.message.message.type === 'append',
      );
      assert.deepEqual(
        got.message.message.entries.map((entry) => Buffer.compare(entry.data, data)),
        [0, 0, 0],
      );
    });
  });

  it('lets peers in while others hold connections on which they say nothing', async () => {
    // Nobody is saved by the deadline.
    const limits = { handshakeMs: 60_000 };
    await withStations(
      [await Station.open(1n, { limits }), await Station.open(2n, { limits })],
      async (a, b) => {
        const sockets = await crowd(b as Station);
        await introduce(a as Station, b as Station);
        for (const socket of sockets) socket.destroy();
      },
    );
  });

  for (const [what, other, reason] of [
    ['another cluster', { clusterId: 8n }, /cluster ID mismatch: the caller's is 8, this member's is 7/],
    [
      'one that has the data of a store founded before with the same flags',
      { epochs: [5n, 4n] },
      /has the data of store 5, this member that of store 6: one of them was founded anew/,
    ],
  ] as const) {
    it(`refuses ${what}, names the reason once, and goes on`, async () => {
      const stations = [await Station.open(1n, { epochs: [6n] }), await Station.open(2n, other)];
      await withStations(stations, async (a, b) => {
        const refusals = (station: Station | undefined) =>
          station?.logged.filter((line) => /refused/.test(`${line.text} ${line.fields.reason}`));
        b?.transport.setPeers(new Map([[1n, [a?.url ?? '']]]));
        a?.transport.setPeers(new Map([[2n, [b?.url ?? '']]]));
        const refused = async (station: Station | undefined): Promise<void> => {
          await until(() => (refusals(station)?.length ?? 0) >= 2);
        };
        await Promise.all([refused(a), refused(b)]);
        for (const station of [a, b]) assert.match(JSON.stringify(refusals(station)), reason);
        assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, 0)), false);
        assert.equal(a?.count('connected'), 0);
      });
    });
  }

  it('parts from a peer when one of them is given the data of another store', async () => {
    const given: { epochs?: readonly bigint[] } = {};
    const stations = [await Station.open(1n, { epochs: [6n] }), await Station.open(2n, given)];
    await withStations(stations, async (a, b) => {
      await introduce(a as Station, b as Station);
      given.epochs = [5n];
      await Promise.all([a, b].map((station) => station?.event((event) => event.type === 'disconnected')));
      const refused = (station?: Station) =>
        station?.logged.some((line) => line.fields.code === 'other-store');
      await until(() => refused(a) && refused(b));
      assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, 0)), false);
      assert.equal(b?.transport.send(1n, heartbeat(2n, 1n, 0)), false);
    });
  });

  it("delivers no message once the sender's store has turned out to be another", async () => {
    const given: { epochs: readonly bigint[] } = { epochs: [4n] };
    const stations = [await Station.open(1n, { epochs: [6n, 4n] }), await Station.open(2n, given)];
    await withStations(stations, async (a, b) => {
      await introduce(a as Station, b as Station);
      given.epochs = [5n, 4n];
      assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, 0)), true);
      await b?.event((event) => event.type === 'disconnected');
      assert.ok(b?.events.every(({ type }) => type !== 'message'));
    });
  });

  it('closes only the connection that sends garbage', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      await introduce(a as Station, b as Station);
      for (const garbage of ['GET / HTTP/1.1\r\n\r\n', '\0'.repeat(64), '\x09\0\0\0aaaabbbbbbbbb']) {
        const socket = connect(a?.port ?? 0, '127.0.0.1');
        socket.on('error', () => {});
        socket.resume();
        socket.write(garbage);
        await once(socket, 'close');
      }
      assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, 1)), true);
      await b?.event((event) => event.type === 'message');
      assert.equal(a?.count('disconnected'), 0);
    });
  });

  it('does not go on reading what a refused client sends', async () => {
    // With this pause before it is closed, only the bound on bytes can end the connection.
    await withStations([await Station.open(1n, { limits: { closeMs: 3_600_000 } })], async (a) => {
      const socket = connect({ port: a?.port ?? 0, host: '127.0.0.1', allowHalfOpen: true });
      socket.on('error', () => {});
      const junk = Buffer.alloc(1 << 20);
      let mebibytes = 0;
      while (mebibytes < 64 && !(await new Promise((resolve) => socket.write(junk, resolve)))) mebibytes++;
      socket.destroy();
      assert.ok(mebibytes < 64, 'everything was read');
    });
  });

  it('writes few lines about hundreds of unknown clients', async () => {
    await withStations([await Station.open(1n)], async (a) => {
      for (let i = 0; i < 50; i++) {
        const socket = connect(a?.port ?? 0, '127.0.0.1');
        socket.on('error', () => {});
        socket.resume();
        socket.write('GET / HTTP/1.1\r\n\r\n');
        await once(socket, 'close');
      }
      const lines = a?.logged.filter(({ text }) => text === 'peer connection refused').length ?? 0;
      assert.ok(lines > 0 && lines <= 20, `${lines}`);
    });
  });

  for (const [what, kind, epoch] of [
    ['that is refused', 'messages', 5n],
    ['whose snapshot has ended', 'snapshot', 6n],
  ] as const) {
    it(`frees the slot of an unknown peer ${what}`, async () => {
      await withStations([await Station.open(1n, { epochs: [6n] })], async (a) => {
        a.transport.setPeers(new Map());
        const socket = connect(a.port, '127.0.0.1').resume();
        socket.write(encodeHelloOf(2n, 1n, { kind, urls: ['http://127.0.0.1:1'], epochs: [epoch] }));
        socket.write(buildFrame(FRAME.snapshotEnd));
        await once(socket, 'close');
        assert.deepEqual(a.transport.peerStats(), []);
      });
    });
  }

  it('does not log that it accepted an unknown peer of another store', async () => {
    await withStations([await Station.open(1n, { epochs: [6n] })], async (a) => {
      a.transport.setPeers(new Map());
      const socket = connect(a.port, '127.0.0.1').resume();
      socket.write(encodeHelloOf(2n, 1n, { urls: ['http://127.0.0.1:1'], epochs: [5n] }));
      await once(socket, 'close');
      assert.deepEqual(
        a.logged.map(({ text, fields }) => fields.code ?? text),
        ['other-store'],
      );
    });
  });

  it('drops a sender whose message claims to come from another, and only that', async () => {
    await withStations(
      [await Station.open(1n), await Station.open(2n), await Station.open(3n)],
      async (a, b, c) => {
        await introduce(a as Station, b as Station, c as Station);
        assert.equal(b?.transport.send(1n, heartbeat(3n, 1n, 1)), true);
        await b?.event(isDown);
        assert.ok(a?.logged.some((line) => /from 3 to 1 sent by 2/.test(String(line.fields.reason))));
        assert.equal(c?.transport.send(1n, heartbeat(3n, 1n, 2)), true);
        await a?.event((event) => event.type === 'message' && event.from === 3n);
      },
    );
  });

  it('drops messages and says so when the queue is full, and empties it afterwards', async () => {
    const limits = { queueMessages: 100, queueBytes: 512 * 1024 };
    await withStations([await Station.open(1n, { limits }), await Station.open(2n)], async (a, b) => {
      await introduce(a as Station, b as Station);
      let accepted = 0;
      while (a?.transport.send(2n, heartbeat(1n, 2n, accepted))) accepted++;
      assert.equal(accepted, 100);
      const body = new Uint8Array(200 * 1024);
      await b?.until(() => contexts(b).length === 100);
      let bodies = 0;
      while (a?.transport.send(2n, { type: 'request', id: 1, body })) bodies++;
      assert.equal(bodies, 2);
      assert.equal(a?.transport.peerStats()[0]?.droppedMessages, 2);
      await b?.until(() => b.count('message') === 102);
      assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, 100)), true);
    });
  });

  it('reconnects when a peer comes back on its address', async () => {
    const a = await Station.open(1n);
    let b = await Station.open(2n);
    const port = b.port;
    await introduce(a, b);
    await b.close();
    const down = await a.event(isDown);
    assert.deepEqual(down, { type: 'disconnected', peer: 2n, reset: true });
    assert.equal(a.transport.connectedForMs(2n), undefined);
    b = await Station.open(2n, { port });
    const startedMs = performance.now();
    await withStations([a, b], async () => {
      b.transport.setPeers(new Map([[1n, [a.url]]]));
      await a.until(() => a.count('connected') === 2);
      const tookMs = performance.now() - startedMs;
      stressTimeLimit(tookMs, 500);
      assert.deepEqual(
        a.events.map((event) => event.type),
        ['connected', 'disconnected', 'connected'],
      );
    });
  });

  it('notices a peer that accepts and then says nothing, without calling it dead', async () => {
    const limits = { pingMs: 20, silenceMs: 100 };
    const frozen = await freeze();
    const a = await Station.open(1n, { limits });
    await withStations([a], async () => {
      a.transport.setPeers(new Map([[2n, [frozen.url]]]));
      await a.event((event) => event.type === 'connected');
      process.kill(frozen.child.pid as number, 'SIGSTOP');
      assert.deepEqual(await a.event(isDown), { type: 'disconnected', peer: 2n, reset: false });
    });
    frozen.child.kill('SIGKILL');
    await once(frozen.child, 'exit');
  });

  it('sees a peer killed without waiting for any timer', async () => {
    // Elapsed time would measure how soon the kernel closes the victim's sockets, so the test stops the timers instead.
    let stopped = false;
    const clock: Clock = {
      ...realClock,
      schedule: (ms, run) => realClock.schedule(ms, () => stopped || run()),
    };
    const a = await Station.open(1n, { clock });
    await withStations([a], async () => {
      const { child, url } = await freeze(`1=${a.url}`);
      a.transport.setPeers(new Map([[2n, [url]]]));
      await a.event((event) => event.type === 'connected');
      stopped = true;
      child.kill('SIGKILL');
      try {
        assert.deepEqual(await a.event(isDown), { type: 'disconnected', peer: 2n, reset: true });
      } finally {
        stopped = false;
      }
    });
  });

  it('takes the end of the connection that a dying peer had dialled for its death', async () => {
    const a = await Station.open(1n);
    await withStations([a, await Station.open(2n)], async (_, b) => {
      await introduce(a, b as Station);
      // Somebody with the other's id replaces its connection and dies: the closest to half a death from outside.
      const socket = connect(a.port, '127.0.0.1');
      socket.write(encodeHelloOf(2n, 1n));
      await once(socket, 'data');
      socket.destroy();
      assert.deepEqual(await a.event(isDown), { type: 'disconnected', peer: 2n, reset: true });
      await a.until(() => a.count('connected') === 2);
    });
  });

  it('answers pings, and measures the round trip', async () => {
    const startedMs = performance.now();
    const roundTrips: number[] = [];
    const onRoundTrip = (_: bigint, ms: number) => roundTrips.push(ms);
    const stations = [
      await Station.open(1n, { limits: { pingMs: 10 }, onRoundTrip }),
      await Station.open(2n),
    ];
    await withStations(stations, async (a, b) => {
      await introduce(a as Station, b as Station);
      const roundTripMs = await until(() => roundTrips[0] ?? false);
      assert.ok(roundTripMs >= 0 && roundTripMs <= performance.now() - startedMs, `${roundTripMs} ms`);
      assert.equal(a?.count('disconnected'), 0);
    });
  });

  it('forgets a peer that is no longer one, and refuses its dials', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      await introduce(a as Station, b as Station);
      a?.transport.setPeers(new Map());
      assert.equal(a?.transport.send(2n, heartbeat(1n, 2n, 0)), false);
      assert.deepEqual(await b?.event(isDown), { type: 'disconnected', peer: 1n, reset: false });
      while (!b?.logged.some((line) => /not in this member's cluster/.test(String(line.fields.reason)))) {
        await new Promise((resolve) => setImmediate(resolve));
      }
    });
  });

  it('tells a removed member that it is one, and anyone who asks who the members are', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      assert.ok(a && b);
      await introduce(a, b);
      const member = (id: bigint, isLearner: boolean) => ({
        id,
        name: `m${id}`,
        peerUrls: [`http://h${id}:2380`, 'https://other:1'],
        clientUrls: ['http://c:2379'],
        isLearner,
      });
      const members = [member(1n, false), member(2n ** 63n + 5n, true)];
      a.transport.setPeers(new Map(), { members, removed: new Set([2n]) });
      assert.deepEqual(await b.event((event) => event.type === 'removed'), { type: 'removed', by: 1n });
      const info = await fetchClusterInfo(a.url, { clock: realClock, tls: undefined });
      assert.deepEqual(info, {
        clusterId: 7n,
        versionMin: 2,
        versionMax: 3,
        serverVersion: '0.1.0',
        members,
        removed: [2n],
      });
      assert.ok(speaksWith(info));
      assert.ok(!speaksWith({ versionMin: 7, versionMax: 9 }));
    });
  });

  it('tells a new member who the members are, however many have been removed', async () => {
    const a = await Station.open(1n);
    await withStations([a], async () => {
      const removed = Array.from({ length: 2000 }, (_, i) => BigInt(i + 2));
      a.transport.setPeers(new Map(), { members: [], removed: new Set(removed) });
      const info = await fetchClusterInfo(a.url, { clock: realClock, tls: undefined });
      assert.deepEqual(info.removed, removed);
    });
  });

  it('hears a member of its cluster that it does not know yet, and answers it', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (old, fresh) => {
      assert.ok(old && fresh);
      const self = { id: 2n, name: '', peerUrls: [fresh.url], clientUrls: [], isLearner: false };
      old.transport.setPeers(new Map());
      fresh.transport.setPeers(new Map([[1n, [old.url]]]), { members: [self], removed: new Set() });
      await old.event((event) => event.type === 'connected');
      assert.ok(fresh.transport.send(1n, heartbeat(2n, 1n, 5)));
      await old.event((event) => event.type === 'message');
      assert.ok(old.transport.send(2n, heartbeat(1n, 2n, 6)));
      await fresh.event((event) => event.type === 'message');
      old.transport.setPeers(new Map());
      assert.notEqual(old.transport.connectedForMs(2n), undefined, 'it stays until it hangs up');
      fresh.transport.setPeers(new Map());
      await until(() => old.transport.peerStats().length === 0);
    });
  });

  it('says why nobody told who the members are', async () => {
    const a = await Station.open(1n);
    const { url } = a;
    await a.close();
    const env = { clock: realClock, tls: undefined };
    await assert.rejects(fetchClusterInfo(url, env), /ECONNREFUSED/);
    await assert.rejects(fetchClusterInfo('https://127.0.0.1:1', env), /has no peer certificate/);
    await assert.rejects(fetchClusterInfo('nonsense', env), /cannot be parsed/);
  });

  it('keeps callers waiting that come before it knows its peers, instead of refusing them', async () => {
    await withStations([await Station.open(1n), await Station.open(2n)], async (a, b) => {
      b?.transport.setPeers(new Map([[1n, [a?.url ?? '']]]));
      await new Promise((resolve) => setTimeout(resolve, 50));
      assert.equal(b?.count('connected'), 0);
      a?.transport.setPeers(new Map([[2n, [b?.url ?? '']]]));
      await Promise.all([a, b].map((station) => station?.event((event) => event.type === 'connected')));
      assert.deepEqual(
        [...(a?.logged ?? []), ...(b?.logged ?? [])].filter((line) => /no connection/.test(line.text)),
        [],
      );
    });
  });

  it('says why it cannot listen', async () => {
    const a = await Station.open(1n);
    await withStations([a], async () => {
      await assert.rejects(Station.open(2n, { port: a.port }), { code: 'EADDRINUSE' });
    });
  });

  it('refuses a frame that does not belong among messages', async () => {
    const a = await Station.open(1n);
    await withStations([a, await Station.open(2n)], async (_, b) => {
      await introduce(a, b as Station);
      const socket = connect(a.port, '127.0.0.1');
      socket.write(encodeHelloOf(2n, 1n));
      socket.write(buildFrame(FRAME.snapshotEnd));
      socket.resume();
      await once(socket, 'end');
      assert.ok(a.logged.some((line) => /frame of type 10 among messages/.test(String(line.fields.reason))));
      socket.destroy();
    });
  });
});

/** A peer 2 in its own process. */
async function freeze(...peers: string[]): Promise<{ child: ChildProcess; url: string }> {
  const script = fileURLToPath(new URL('../test/victim.child.ts', import.meta.url));
  const child = fork(script, ['2', '0', ...(peers.length > 0 ? peers : ['1=http://127.0.0.1:1'])]);
  const [{ port }] = (await once(child, 'message')) as [{ port: number }];
  return { child, url: `http://127.0.0.1:${port}` };
}
