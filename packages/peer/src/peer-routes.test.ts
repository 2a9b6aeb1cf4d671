import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import type { SnapshotMessage } from '@muster/member';
import { introduce, Station } from '../test/harness.ts';

const NOWHERE = 'http://127.0.0.1:1';
const REQUEST = { type: 'request', id: 1, body: Uint8Array.of(1) } as const;
const confState = { voters: [1n, 2n], learners: [] };
const SNAPSHOT: SnapshotMessage = {
  type: 'snapshot',
  from: 1n,
  to: 2n,
  term: 3,
  snapshot: { index: 10, term: 2, confState },
};

async function open(t: TestContext, ...args: Parameters<typeof Station.open>): Promise<Station> {
  const station = await Station.open(...args);
  t.after(() => station.close());
  return station;
}

/** Gives a station another URL, and counts the connections to that. */
async function relayTo(t: TestContext, station: Station): Promise<{ url: string; sockets: Socket[] }> {
  const sockets: Socket[] = [];
  // A dial can arrive after the station has closed.
  const { port } = station;
  const server = createServer((socket) => {
    sockets.push(socket);
    const onward = connect(port, '127.0.0.1');
    for (const each of [socket, onward]) each.on('error', () => {});
    socket.pipe(onward).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, sockets };
}

async function assertReaches(from: Station, to: Station): Promise<void> {
  const before = to.count('message');
  assert.ok(from.transport.send(to.id, REQUEST));
  await to.until(() => to.count('message') > before);
  from.snapshots.snapshots.set('s', Uint8Array.of(1));
  assert.ifError(await new Promise((resolve) => from.transport.sendSnapshot(to.id, SNAPSHOT, 's', resolve)));
}

const warnings = (station: Station) => station.logged.filter(({ text }) => /listed URL/.test(text));

describe('a peer whose URL changes', () => {
  it('is reached by a member that missed the change, also with a snapshot', async (t) => {
    const [stale, moved] = [await open(t, 1n), await open(t, 2n)];
    stale.know(stale.url, [2n, NOWHERE]);
    moved.know(moved.url, [1n, stale.url]);
    await stale.event(({ type }) => type === 'connected');
    await assertReaches(stale, moved);
  });

  it('stays connected if the new URL is mistyped, and the log says so', async (t) => {
    const [a, b] = [await open(t, 1n), await open(t, 2n)];
    await introduce(a, b);
    // Nobody listens at the first, the second is another member's, and the third is malformed.
    for (const [i, wrong] of [NOWHERE, a.url, 'http://999.999.999.999:1'].entries()) {
      a.know(a.url, [2n, wrong]);
      await assertReaches(a, b);
      await a.until(() => warnings(a).length > i);
      const { listed, using } = warnings(a)[i]?.fields ?? {};
      assert.deepEqual([listed, using], [[wrong], b.url]);
    }
    assert.equal(a.count('disconnected'), 0);
  });

  it('is found again where it answered last, if the new URL is mistyped', async (t) => {
    const [a, b] = [await open(t, 1n), await Station.open(2n)];
    await introduce(a, b);
    a.know(a.url, [2n, NOWHERE]);
    const { port } = b;
    await b.close();
    (await open(t, 2n, { port })).know(NOWHERE, [1n, a.url]);
    await a.until(() => a.count('connected') === 2);
  });

  it('is found at the URL that it advertises, if every table has a mistyped one', async (t) => {
    const advertised: string[] = [];
    const [a, b] = [await open(t, 1n), await open(t, 2n, { advertised })];
    advertised.push(b.url);
    a.know(a.url, [2n, NOWHERE]);
    b.know(NOWHERE, [1n, a.url]);
    await a.event(({ type }) => type === 'connected');
    await assertReaches(a, b);
  });

  it('is followed to the first new URL that answers, although the former still does', async (t) => {
    const [a, b] = [await open(t, 1n), await open(t, 2n)];
    await introduce(a, b);
    const relay = await relayTo(t, b);
    a.transport.setPeers(new Map([[2n, [NOWHERE, relay.url]]]));
    await a.until(() => a.count('connected') >= 2);
    await assertReaches(a, b);
    assert.ok(relay.sockets.length >= 2, 'both messages and snapshots take the new URL');
    assert.equal(b.count('disconnected'), 0);
  });

  it('is still answered by a member that does not know it yet, when it replaces its connection', async (t) => {
    const [old, fresh] = [await open(t, 1n), await open(t, 2n)];
    old.transport.setPeers(new Map());
    fresh.know(fresh.url, [1n, old.url]);
    await Promise.all([old, fresh].map((station) => station.event(({ type }) => type === 'connected')));
    fresh.know(fresh.url, [1n, (await relayTo(t, old)).url]);
    await fresh.until(() => fresh.count('connected') >= 2);
    await old.until(() => old.transport.connectedForMs(2n) !== undefined);
    await assertReaches(old, fresh);
  });
});
