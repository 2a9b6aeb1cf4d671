import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { describe, it, mock } from 'node:test';
import type { SnapshotMessage } from '@muster/member';
import { until } from '../../../test/support/until.ts';
import { encodeHelloOf, introduce, Station } from '../test/harness.ts';
import { buildFrame, FRAME, frameHead } from './frames.ts';
import { encodeSnapshotHead } from './snapshot-receiver.ts';

const message: SnapshotMessage = {
  type: 'snapshot',
  from: 1n,
  to: 2n,
  term: 3,
  snapshot: {
    index: 10,
    term: 2,
    confState: { voters: [1n, 2n], learners: [] },
  },
};

const snapshot = new Uint8Array(3_000_000).map((_, i) => (i * 7) % 253);

async function pair(
  run: (a: Station, b: Station) => Promise<void>,
  snapshotStallMs = 3_600_000,
): Promise<void> {
  const a = await Station.open(1n);
  const b = await Station.open(2n, { limits: { snapshotStallMs } });
  try {
    await introduce(a, b);
    a.snapshots.snapshots.set('s-1.snap', snapshot);
    await run(a, b);
  } finally {
    await Promise.all([a.close(), b.close()]);
  }
}

const send = (a: Station, name = 's-1.snap'): Promise<Error | undefined> =>
  new Promise((resolve) => a.transport.sendSnapshot(2n, message, name, resolve));

/** Greets station 2 as member 1 for a snapshot, announces `size` bytes, and sends `bytes` of them. */
async function halfASnapshot(b: Station, name: string, size: number, bytes: Uint8Array) {
  const socket = connect(b.port, '127.0.0.1');
  socket.on('error', () => {});
  socket.write(encodeHelloOf(1n, 2n, { kind: 'snapshot' }));
  await once(socket, 'data');
  socket.write(encodeSnapshotHead({ name, size, message }));
  socket.write(frameHead(FRAME.snapshotChunk, bytes));
  socket.write(bytes);
  return socket;
}

async function logged(station: Station, line: string): Promise<void> {
  await until(() => station.snapshots.log.includes(line));
}

describe('snapshot transfer', () => {
  it('brings the snapshot over whole, and then the message', async () => {
    await pair(async (a, b) => {
      assert.equal(await send(a), undefined);
      const event = await b.event((one) => one.type === 'snapshotReceived');
      assert.deepEqual(event, { type: 'snapshotReceived', from: 1n, name: 's-1.snap', message });
      assert.deepEqual(b.snapshots.snapshots.get('s-1.snap'), snapshot);
      assert.deepEqual(a.snapshots.log, ['closed s-1.snap']);
      assert.equal(a.count('disconnected') + b.count('disconnected'), 0);
    });
  });

  it('says what is wrong: no such snapshot, not a peer, one already under way', async () => {
    await pair(async (a, b) => {
      assert.match(String(await send(a, 'none')), /no snapshot none/);
      let open = (): void => {};
      b.snapshots.gate = new Promise((resolve) => {
        open = resolve;
      });
      const first = send(a);
      assert.match(String(await send(a)), /a snapshot is already on its way to member 2/);
      open();
      assert.equal(await first, undefined);
      const unknown = new Promise((resolve) => a.transport.sendSnapshot(9n, message, 's-1.snap', resolve));
      assert.match(String(await unknown), /member 9 is not a peer/);
    });
  });

  it('reports what the receiver finds wrong with the snapshot', async () => {
    await pair(async (a, b) => {
      b.snapshots.rejectFinish = 'checksum differs';
      assert.match(String(await send(a)), /the receiver refused the snapshot: checksum differs/);
      assert.deepEqual(b.snapshots.log, ['receiving s-1.snap 3000000']);
      assert.equal(b.count('snapshotReceived'), 0);
    });
  });

  it('reports why the receiver refused, although the connection has ended meanwhile', async () => {
    await pair(async (a, b) => {
      b.snapshots.receive = () => Promise.reject(new Error('the disk is full'));
      const closed = Promise.withResolvers<void>();
      const { end } = Socket.prototype;
      const source = await a.snapshots.openRead('s-1.snap');
      a.snapshots.openRead = async () => ({
        ...source,
        read: (max) => closed.promise.then(() => source.read(max)),
      });
      const ending = mock.method(Socket.prototype, 'end', function (this: Socket, ...rest: []) {
        this.once('close', () => setImmediate(() => setImmediate(closed.resolve)));
        return Reflect.apply(end, this, rest);
      });
      const failure = await send(a);
      ending.mock.restore();
      assert.match(String(failure), /the receiver refused the snapshot: the disk is full/);
    });
  });

  it('cut midway never appears', async () => {
    await pair(async (_, b) => {
      for (const bytes of [1, 1000, 999_999]) {
        const socket = await halfASnapshot(b, 'cut.snap', 1_000_000, snapshot.subarray(0, bytes));
        await logged(b, 'receiving cut.snap 1000000');
        socket.destroy();
        await logged(b, 'aborted cut.snap');
        b.snapshots.log.length = 0;
      }
      assert.equal(b.snapshots.snapshots.size, 0);
      assert.equal(b.count('snapshotReceived'), 0);
    });
  });

  it('is given up when the sender stalls', async () => {
    await pair(async (_, b) => {
      const socket = await halfASnapshot(b, 'slow.snap', 1_000_000, snapshot.subarray(0, 10));
      await once(socket, 'close');
      await logged(b, 'aborted slow.snap');
    }, 300);
  });

  it('is refused when it is longer or shorter than announced, or its name could leave the directory', async () => {
    await pair(async (_, b) => {
      const long = await halfASnapshot(b, 'long.snap', 9, snapshot.subarray(0, 10));
      await once(long, 'end');
      const short = await halfASnapshot(b, 'short.snap', 11, snapshot.subarray(0, 10));
      short.write(buildFrame(FRAME.snapshotEnd));
      await once(short, 'end');
      for (const name of ['../x.snap', '/etc/x', '.hidden', 'a/b', '']) {
        await once(await halfASnapshot(b, name, 10, snapshot.subarray(0, 10)), 'end');
      }
      const reasons = b.logged.map((line) => String(line.fields.reason)).join('\n');
      assert.match(reasons, /more bytes than were announced/);
      assert.match(reasons, /10 bytes came in, 11 were announced/);
      assert.equal(reasons.match(/unsafe snapshot name/g)?.length, 5);
      assert.equal(b.snapshots.snapshots.size, 0);
    });
  });

  it('waits for a slow receiver instead of filling its memory', async () => {
    await pair(async (a, b) => {
      let open = (): void => {};
      b.snapshots.gate = new Promise((resolve) => {
        open = resolve;
      });
      a.snapshots.snapshots.set('big.snap', new Uint8Array(40 << 20));
      const before = process.memoryUsage().arrayBuffers;
      const sent = send(a, 'big.snap');
      await logged(b, 'receiving big.snap 41943040');
      await new Promise((resolve) => setTimeout(resolve, 100));
      const grown = process.memoryUsage().arrayBuffers - before;
      assert.ok(grown < 20 << 20, `${grown} bytes held while the receiver writes nothing`);
      open();
      assert.equal(await sent, undefined);
    });
  });
});
