import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { ReadPacer } from './read-pacing.ts';

const KIB = 1024;
const RESET = Object.assign(new Error('reset'), { syscall: 'read' });

/** Time passes where work is done. */
class WorkClock extends ManualClock {
  workedMs = 0;

  override nowMs(): number {
    return super.nowMs() + this.workedMs;
  }
}

/** Connections as far as their input goes; `read` is called with each piece. */
function openInputs(
  read: (address: string, piece: Buffer, socket: Socket) => void,
  budget: MemoryBudget = new MemoryBudget(),
) {
  const clock = new WorkClock();
  const inputs = new ReadPacer('input', budget, clock);
  const open = (remoteAddress: string): Socket => {
    const stream = new Duplex({ read() {} });
    const socket = Object.assign(stream, { remoteAddress }) as unknown as Socket;
    inputs.serve(socket, () => socket.on('data', (piece: Buffer) => read(remoteAddress, piece, socket)));
    return socket;
  };
  const settle = async (until: () => boolean): Promise<void> => {
    for (let turns = 0; !until(); turns++) {
      assert.ok(turns < 1000, 'it goes on');
      clock.runDeferred();
      await turn();
    }
  };
  return { clock, inputs, open, settle };
}

test('thousands of requests in one packet let what others send come in between', async () => {
  const order: string[] = [];
  const { clock, open, settle } = openInputs((address, piece) => {
    order.push(address);
    clock.workedMs += piece.length / KIB;
  });
  open('flood').push(Buffer.alloc(64 * KIB));
  open('other').push(Buffer.alloc(KIB));
  await settle(() => order.length === 17);
  assert.ok(order.indexOf('other') <= 2, `${order}`);
});

test('a short request does not wait for hundreds of long ones from its own address', async () => {
  const order: number[] = [];
  const { clock, open, settle } = openInputs((_, piece) => {
    order.push(piece.length);
    clock.workedMs += piece.length / KIB;
  });
  for (let i = 0; i < 300; i++) open('nat').push(Buffer.alloc(64 * KIB));
  open('nat').push(Buffer.alloc(100));
  await settle(() => order.includes(100));
  const before = order.indexOf(100);
  assert.ok(before < 30, `it came after ${before} others`);
});

test('a large body that costs little is read in a few pieces', async () => {
  let pieces = 0;
  let bytes = 0;
  const { open, settle } = openInputs((_, piece) => {
    pieces++;
    bytes += piece.length;
  });
  open('one').push(Buffer.alloc(64 * KIB));
  await settle(() => bytes === 64 * KIB);
  assert.equal(pieces, 5);
});

test('every byte comes once, in order, before the end, and none while the reader wants none', async () => {
  const sent = Buffer.from(Array.from({ length: 100 * KIB }, (_, i) => (i * 7919) >> 5));
  const read: Buffer[] = [];
  let paused = false;
  let ended = false;
  const { clock, open, settle } = openInputs((_, piece, socket) => {
    assert.equal(paused, false);
    read.push(piece);
    clock.workedMs += read.length % 3;
    if (read.length % 4 > 0) return;
    paused = true;
    socket.pause();
    setImmediate(() => {
      paused = false;
      socket.resume();
    });
  });
  const socket = open('one');
  socket.on('end', () => {
    ended = true;
    assert.ok(Buffer.concat(read).equals(sent));
  });
  socket.push(sent.subarray(0, 10));
  socket.push(sent.subarray(10, 70_000));
  socket.push(sent.subarray(70_000));
  socket.push(null);
  await settle(() => ended);
});

test('requests that are not answered keep those behind them from being read', async () => {
  let pieces = 0;
  const { clock, inputs, open, settle } = openInputs((_, piece, socket) => {
    pieces++;
    clock.workedMs++;
    for (let at = 0; at < piece.length; at += 128) inputs.begin(socket);
  });
  const socket = open('one');
  socket.push(Buffer.alloc(64 * KIB));
  await settle(() => pieces > 0);
  for (let i = 0; i < 10; i++) {
    clock.runDeferred();
    await turn();
  }
  assert.equal(pieces, 1);
  inputs.end(socket);
  await settle(() => pieces === 2);
});

test('who takes a connection over gets what was not read', async () => {
  let head: Buffer | undefined;
  const { clock, inputs, open, settle } = openInputs((_, piece, socket) => {
    clock.workedMs++;
    head ??= inputs.behind(socket, piece.subarray(100));
  });
  const sent = Buffer.from(Array.from({ length: 20 * KIB }, (_, i) => i >> 3));
  open('one').push(sent);
  await settle(() => head !== undefined);
  assert.ok(head?.equals(sent.subarray(100)));
});

test('what waits to be read counts for its client, who goes when it is too much', async () => {
  const budget = new MemoryBudget(100 * KIB);
  const { open, settle } = openInputs(
    (_, piece, socket) => void (piece.length > KIB && socket.pause()),
    budget,
  );
  const flood = open('flood');
  const other = open('other');
  flood.push(Buffer.alloc(64 * KIB));
  other.push(Buffer.alloc(32 * KIB));
  await settle(() => budget.used > 80 * KIB);
  flood.push(Buffer.alloc(64 * KIB));
  flood.read();
  open('third').push(Buffer.alloc(32 * KIB));
  await settle(() => flood.destroyed);
  assert.equal(other.destroyed, false);
  other.destroy();
  await settle(() => budget.used < 32 * KIB);
});

test('connections that close at one moment are cleaned up over several turns, and requests come in between', async () => {
  const order: string[] = [];
  const { clock, open, settle } = openInputs(() => order.push('request'));
  const sockets = Array.from({ length: 200 }, (_, i) =>
    open('proxy')
      .on('error', () => order.push(`error ${i}`))
      .on('close', () => {
        order.push(`close ${i}`);
        clock.workedMs += 1;
      }),
  );
  const staying = open('proxy');
  await turn();
  for (const socket of sockets) socket.destroy(new Error('reset'));
  await turn();
  staying.push(Buffer.alloc(100));
  await settle(() => order.length === 401);
  const closedBefore = order.slice(0, order.indexOf('request')).filter((each) => each.startsWith('close'));
  assert.ok(closedBefore.length < 20, `${closedBefore.length} were cleaned up before the request`);
  for (const i of sockets.keys()) assert.ok(order.indexOf(`error ${i}`) < order.indexOf(`close ${i}`));
});

test('connections that begin at one moment are set up over several turns, unless they are gone by then', async () => {
  const { clock, inputs, settle } = openInputs(() => {});
  const sockets = Array.from({ length: 50 }, () => new Duplex({ read() {} }) as unknown as Socket);
  const begun: Socket[] = [];
  for (const socket of sockets) {
    inputs.open(socket, () => {
      begun.push(socket);
      clock.workedMs += 1;
    });
  }
  assert.equal(begun.length, 3);
  for (const gone of sockets.splice(20, 10)) gone.destroy();
  await settle(() => begun.length === sockets.length);
  assert.deepEqual(
    begun.map((socket) => sockets.indexOf(socket)),
    [...sockets.keys()],
  );
});

test('connections that are reset at one moment are closed over several turns', async () => {
  const { clock, inputs, settle } = openInputs(() => {});
  const destroy = (error: Error | null, done: (error: Error | null) => void): void => {
    clock.workedMs += 1;
    done(error);
  };
  const sockets = Array.from({ length: 50 }, () => new Duplex({ destroy }) as unknown as Socket);
  for (const socket of sockets) inputs.paceResets(socket.on('error', () => {}));
  for (const socket of sockets) socket.destroy(RESET);
  assert.equal(sockets.filter((socket) => socket.destroyed).length, 3);
  assert.ok(sockets.pop()?.destroy().destroyed, "the server's own close does not wait");
  await settle(() => sockets.every((socket) => socket.errored === RESET));
});

/** A port whose turn is used up, so that everything queues. */
function busyPort() {
  const { clock, inputs, settle } = openInputs(() => {});
  // Sockets emit their endings only between real turns of the event loop.
  clock.defer = (work) => void setImmediate(work);
  const accept = (): Socket => {
    const socket = Object.assign(new Duplex({ read() {} }), { remoteAddress: 'flood' }) as unknown as Socket;
    inputs.paceResets(socket.on('error', () => {}));
    return socket;
  };
  inputs.open(accept(), () => (clock.workedMs += 10));
  return { inputs, settle, accept };
}

test('nothing is begun for a client that has reset its connection, although its clean-up still waits', async () => {
  const { inputs, settle, accept } = busyPort();
  const begun: string[] = [];
  const [fresh, served] = [accept(), accept()];
  inputs.open(fresh, () => begun.push('connection'));
  inputs.serve(served, () => served.on('data', () => begun.push('request')));
  served.emit('data', Buffer.alloc(100));
  for (const socket of [accept(), accept(), fresh, served]) socket.destroy(RESET);
  await settle(() => fresh.closed && served.closed);
  assert.deepEqual(begun, []);
});

test('connections that are reset are cleaned up as fast as their address begins new ones', async () => {
  const { inputs, settle, accept } = busyPort();
  let [begun, closed, mostOpen] = [0, 0, 0];
  for (let i = 0; i < 2000; i++) {
    const socket = accept().on('close', () => closed++);
    inputs.open(socket, () => {
      inputs.serve(socket, () => {});
      mostOpen = Math.max(mostOpen, ++begun - closed);
      socket.destroy(RESET);
    });
  }
  await settle(() => closed === 2000);
  assert.ok(mostOpen < 100, `${mostOpen} waited to be cleaned up`);
});

test('input that Node buffers for a paused socket is charged for each of its segments', async () => {
  const budget = new MemoryBudget();
  let received = 0;
  const { open, settle } = openInputs((_, piece) => (received += piece.length), budget);
  const socket = open('a').pause();
  for (let i = 0; i < 1000; i++) socket.push(Buffer.alloc(1));
  assert.ok(budget.used > 200_000, `${budget.used} bytes`);
  socket.resume();
  await settle(() => received === 1000);
  assert.equal(budget.used, 0);
});

for (const ending of ['reads', 'leaves']) {
  test(`tiny writes are charged one by one until their client ${ending}`, async () => {
    const budget = new MemoryBudget();
    const waiting: (() => void)[] = [];
    const socket = new Duplex({ read() {}, writev: (_, done) => waiting.push(done) });
    new ReadPacer('input', budget, new ManualClock()).serve(socket as Socket, () => {});
    for (let i = 0; i < 1000; i++) socket.write('x');
    assert.ok(budget.used > 200_000, `${budget.used} bytes`);
    if (ending === 'leaves') socket.destroy();
    else for (const done of waiting) done();
    await turn();
    assert.equal(budget.used, 0);
  });
}

test('a request that was paused when its client finished is read to its end, and its connection with it', async () => {
  const clock = new ManualClock();
  const server = createServer();
  const socket = new Duplex({ read() {}, write: (_piece, _encoding, done) => done() }) as Socket;
  new ReadPacer('input', undefined, clock).serve(socket, () => server.emit('connection', socket));
  const arrived = once(server, 'request');
  socket.push(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\n${'x'.repeat(1_000_000)}`);
  socket.push(null);
  const pump = async (until: () => boolean): Promise<void> => {
    for (let turns = 0; !until(); turns++) {
      assert.ok(turns < 1000, 'it goes on');
      clock.runDeferred();
      await turn();
    }
  };
  await pump(() => socket.readableEnded && socket.isPaused());
  const [req] = (await arrived) as [IncomingMessage];
  req.on('error', () => {}).resume();
  await pump(() => req.complete && socket.destroyed);
});

test('a reader that takes over with the last piece still gets the end', async () => {
  const events: string[] = [];
  const { clock, open, settle } = openInputs((address, _piece, socket) => {
    if (address === 'costly') return void (clock.workedMs += 50);
    // This is what `node:http` does when the short way passes a connection on.
    socket.on('data', () => {}).resume();
    socket.on('end', () => events.push('end'));
    events.push('data');
  });
  open('costly').push('first');
  const socket = open('one');
  socket.push('last');
  socket.push(null);
  await settle(() => events.length === 2);
  assert.deepEqual(events, ['data', 'end']);
});
