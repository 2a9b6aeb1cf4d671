/** HTTP/2 as bytes, for what no client library would send (RFC 9113, section 4.1). */
import type { Socket } from 'node:net';

export const HTTP2_PREFACE: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export function http2Frame(
  type: number,
  flags: number,
  stream = 0,
  payload: Uint8Array = Buffer.alloc(0),
): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** A field block of HPACK literals that no table keeps; names and values of up to 126 bytes. */
export function http2Fields(entries: readonly (readonly [string, string])[]): Buffer {
  return Buffer.concat(
    entries.flatMap(([name, value]) => [
      Buffer.from([0, name.length]),
      Buffer.from(name),
      Buffer.from([value.length]),
      Buffer.from(value),
    ]),
  );
}

export const PING = Buffer.from('a client');

/** Adds the resets, GOAWAYs and pings with `PING` that arrive on a connection of HTTP/2 to `frames`. The other frames carry the messages. */
export function recordFrames(socket: Socket, frames: string[]): void {
  let [bytes, at] = [Buffer.alloc(0), HTTP2_PREFACE.length];
  socket.on('data', (part: Buffer) => {
    bytes = Buffer.concat([bytes, part]);
    while (at + 9 <= bytes.length && at + 9 + bytes.readUIntBE(at, 3) <= bytes.length) {
      const end = at + 9 + bytes.readUIntBE(at, 3);
      const [type, payload] = [bytes[at + 3], bytes.subarray(at + 9, end)];
      if (type === 3) frames.push(`RST_STREAM ${payload.readUInt32BE()}`);
      if (type === 6 && payload.equals(PING)) frames.push('PING');
      if (type === 7 && payload.readUInt32BE(4) !== 0) frames.push('GOAWAY');
      [bytes, at] = [bytes.subarray(end), 0];
    }
  });
}
