import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { startServer } from '../../test/gateway-harness.ts';
import { probeIfUnanswered } from './liveness-probe.ts';

test('only a client that sends for seconds without getting anything is probed', () => {
  const clock = new ManualClock();
  const socket = { bytesWritten: 0 };
  let probes = 0;
  const receive = probeIfUnanswered(socket, clock, () => probes++);
  const sendAfter = (ms: number): number => {
    clock.advance(ms);
    receive(new Uint8Array(10_000));
    return probes;
  };
  assert.equal(sendAfter(60_000), 0);
  assert.equal(sendAfter(4999), 0);
  socket.bytesWritten++;
  assert.equal(sendAfter(60_000), 0);
  assert.equal(sendAfter(5000), 1);
});

/** A second passes with each reading, so that the test need not wait for the probes. */
class HurriedClock extends RealClock {
  #nowMs = 0;

  override nowMs(): number {
    return (this.#nowMs += 1000);
  }
}

const POST = 'POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n';
const CREATE = '{"create_request":{"key":"YQ=="}}';
const UPGRADE =
  'GET /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
  'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n';
const SPACE_CHUNK = '1\r\n \r\n';
/** Node reads at most 64 KiB at a time, so with each of these two the server looks at its clock 28 times or more. */
const SPACES = `64\r\n${' '.repeat(100)}\r\n`.repeat(18_000);
const MASKED_PONGS = `\x8a\xfd${'\0'.repeat(4 + 125)}`.repeat(14_000);
const PING = '\x89\0';

for (const [name, head, filler, probe] of [
  ['a stream that has no response yet', POST, SPACES, SPACE_CHUNK],
  ['a stream with a watch', `${POST}${CREATE.length.toString(16)}\r\n${CREATE}\r\n`, SPACES, SPACE_CHUNK],
  ['a WebSocket', UPGRADE, MASKED_PONGS, PING],
] as const) {
  test(`input that needs no response cannot hide that its sender has left: ${name}`, async (t) => {
    const server = await startServer({ clock: new HurriedClock() });
    const socket = connect(server.port, '127.0.0.1').setEncoding('latin1');
    t.after(() => {
      socket.destroy();
      return server.stop();
    });
    socket.write(head + filler, 'latin1');
    // The second write to a closed connection fails.
    for (let received = ''; received.split(probe).length <= 2;) received += (await once(socket, 'data'))[0];
  });
}
