/** HTTP/2: conversations of frames that are almost right, in random pieces, with gRPC and REST behind them. */
import { connect, type Socket } from 'node:net';
import type { Prng } from '@muster/base';
import { Flag, FrameType, Http2Code, uint32s } from '../../../packages/http2/src/protocol.ts';
import { reset } from '../../support/cut-proxy.ts';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../support/http2-frames.ts';
import { mutateBytes, randomBytes } from './mutate.ts';
import { answered, type Open, Tally, Violation } from './target.ts';

/** A frame that may still be damaged. */
export type Draft = { type: number; flags: number; id: number; payload: Uint8Array };
export type Request = readonly [
  method: string,
  path: string,
  contentType: string,
  body: Buffer,
  authority?: string,
];

const grpc = (...message: number[]) => Buffer.from([0, 0, 0, 0, message.length, ...message]);
const KEY = [0x0a, 1, 0x68];
const REQUESTS = [
  ['POST', '/etcdserverpb.KV/Put', 'application/grpc', grpc(...KEY)],
  ['POST', '/etcdserverpb.KV/Range', 'application/grpc', grpc(...KEY)],
  ['POST', '/etcdserverpb.Watch/Watch', 'application/grpc', grpc(0x0a, 3, ...KEY)],
  [
    'POST',
    '/etcdserverpb.Lease/LeaseKeepAlive',
    'application/grpc',
    Buffer.concat(Array(50).fill(grpc(8, 1))),
  ],
  ['POST', '/v3/kv/put', 'application/json', Buffer.from('{"key":"aA=="}')],
  ['POST', '/v3/watch', 'application/json', Buffer.from('{"create_request":{"key":"aA=="}}')],
  ['PUT', '/v1/kv/h', 'text/plain', Buffer.alloc(3000)],
  ['GET', '/v1/watch?prefix=h', 'text/plain', Buffer.alloc(0)],
  ['GET', '/openapi.json', 'text/plain', Buffer.alloc(0)],
  ['HEAD', '/health', 'text/plain', Buffer.alloc(0)],
] as const;
const NUMBERS = [0, 1, 2, 100, 16_384, 65_535, 2 ** 24, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1];
const LAST_PING = Buffer.from('finished');

export const openHttp2: Open = ({ clientUrl }) => {
  const tally = new Tally();
  const { hostname, port } = new URL(clientUrl);
  return {
    name: 'http2',
    tally,
    async run(prng) {
      tally.add(await converse(prng, connect(Number(port), hostname), REQUESTS));
    },
    close() {},
  };
};

/** Sends some of the requests, awaits `meanwhile`, and closes the socket. Resolves with `served`, or with the code of the server's GOAWAY. */
export async function converse(
  prng: Prng,
  socket: Socket,
  choices: readonly Request[],
  meanwhile?: () => Promise<void>,
): Promise<string> {
  const send = async () => {
    await sendInPieces(prng, socket.setNoDelay(), conversation(prng, choices));
    await meanwhile?.();
    socket.write(http2Frame(FrameType.PING, 0, 0, LAST_PING));
  };
  try {
    const outcome = answered(outcomeOf(socket), 'a ping or a GOAWAY after frames of HTTP/2');
    const [word] = await Promise.all([outcome, send()]);
    return word;
  } finally {
    if (prng.chance(0.5)) reset(socket);
    else socket.end();
  }
}

/** Interleaves several requests with control frames, and then damages a few frames. The framing stays intact. */
function conversation(prng: Prng, choices: readonly Request[]): Buffer {
  const drafts: Draft[] = [];
  const started: Draft[][] = [];
  const requests = prng.int(1, 12);
  for (let count = 0; count < requests || started.length > 0;) {
    if (count < requests && prng.chance(0.4)) {
      const { head, rest } = request(prng, 1 + 2 * count++, prng.pick(choices));
      drafts.push(...head);
      started.push(rest);
    } else if (count > 0 && prng.chance(0.3)) {
      drafts.push(draftControlFrame(prng, 1 + 2 * prng.int(0, count - 1)));
    } else if (started.length > 0) {
      const at = prng.int(0, started.length - 1);
      const next = started[at]?.shift();
      if (next === undefined) started.splice(at, 1);
      else drafts.push(next);
    }
  }
  for (let left = prng.int(0, 2); left > 0; left--) damage(prng, prng.pick(drafts));
  return Buffer.concat([
    HTTP2_PREFACE,
    http2Frame(FrameType.SETTINGS, 0),
    ...drafts.map(({ type, flags, id, payload }) => http2Frame(type, flags, id, payload)),
  ]);
}

function request(
  prng: Prng,
  id: number,
  [method, path, type, body, authority]: Request,
): { head: Draft[]; rest: Draft[] } {
  const entries: [string, string][] = [
    [':method', method],
    [':scheme', 'http'],
    [':path', path],
    ['content-type', type],
  ];
  if (authority) entries.unshift([':authority', authority]);
  if (prng.chance(0.3)) entries.push(['content-length', String(body.length)]);
  if (prng.chance(0.1)) entries.push(['expect', '100-continue']);
  if (prng.chance(0.1)) entries.push(['grpc-timeout', '1m']);
  // A field with a Huffman-coded value enters the dynamic table, and is then referred to.
  const indexed = prng.chance(0.5) ? '5886a8eb10649cbfbe' : '';
  const fields = Buffer.concat([http2Fields(entries), Buffer.from(indexed, 'hex')]);
  const cut = prng.int(0, fields.length - 1);
  const head = prng.chance(0.8)
    ? [{ type: FrameType.HEADERS, flags: Flag.END_HEADERS, id, payload: fields }]
    : [
        { type: FrameType.HEADERS, flags: 0, id, payload: fields.subarray(0, cut) },
        { type: FrameType.CONTINUATION, flags: Flag.END_HEADERS, id, payload: fields.subarray(cut) },
      ];
  const half = prng.int(0, body.length);
  const rest: Draft[] = [
    { type: FrameType.DATA, flags: 0, id, payload: body.subarray(0, half) },
    { type: FrameType.DATA, flags: prng.chance(0.7) ? Flag.END_STREAM : 0, id, payload: body.subarray(half) },
  ];
  const trailers = { type: FrameType.HEADERS, flags: Flag.END_HEADERS | Flag.END_STREAM, id };
  if (rest[1]?.flags === 0 && prng.chance(0.3))
    rest.push({ ...trailers, payload: http2Fields([['a', 'b']]) });
  return { head, rest };
}

export function draftControlFrame(prng: Prng, id: number): Draft {
  const number = prng.pick(prng.chance(0.9) ? NUMBERS.slice(1, 7) : NUMBERS);
  return prng.pick<Draft>([
    { type: FrameType.RST_STREAM, flags: 0, id, payload: uint32s(prng.int(0, 13)) },
    { type: FrameType.WINDOW_UPDATE, flags: 0, id: prng.pick([0, id]), payload: uint32s(number) },
    {
      type: FrameType.SETTINGS,
      flags: 0,
      id: 0,
      payload: uint32s(prng.pick([1, 3, 4, 4]), number).subarray(2),
    },
    { type: FrameType.PING, flags: Flag.ACK, id: 0, payload: uint32s(0, number) },
    { type: FrameType.PRIORITY, flags: 0, id, payload: Buffer.alloc(5) },
    { type: FrameType.GOAWAY, flags: 0, id: 0, payload: uint32s(id, 0) },
  ]);
}

export function damage(prng: Prng, draft: Draft): void {
  const what = prng.int(0, 7);
  if (what === 0) draft.type = prng.int(0, 11);
  else if (what === 1) draft.flags ^= 1 << prng.int(0, 5);
  else if (what === 2) draft.id = prng.int(0, 29);
  else if (what === 3) draft.payload = randomBytes(prng, 40);
  else draft.payload = mutateBytes(prng, draft.payload).subarray(0, 20_000);
}

export async function sendInPieces(prng: Prng, socket: Socket, bytes: Buffer): Promise<void> {
  const pieceMax = prng.pick([200, 2000, bytes.length]);
  for (let at = 0; at < bytes.length && socket.writable;) {
    const piece = bytes.subarray(at, at + prng.int(1, pieceMax));
    at += piece.length;
    await new Promise((resolve) => socket.write(piece, resolve));
  }
}

/** Resolves at the answer to the last ping, or at a GOAWAY. Rejects if the server's own frames break the protocol. */
function outcomeOf(socket: Socket): Promise<string> {
  const states = new Map<number, 'begun' | 'ended'>();
  let rest = Buffer.alloc(0);
  return new Promise((resolve, reject) => {
    socket.on('error', () => {});
    socket.on('close', () => reject(new Violation('a connection of HTTP/2 was closed without a GOAWAY')));
    socket.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
        const end = 9 + rest.readUIntBE(0, 3);
        const frame = {
          type: rest.readUInt8(3),
          flags: rest.readUInt8(4),
          id: rest.readUInt32BE(5),
          payload: rest.subarray(9, end),
        };
        rest = rest.subarray(end);
        if (!isInOrder(frame, states)) reject(new Violation(`a frame of type ${frame.type} is out of order`));
        if (frame.type === FrameType.PING && frame.payload.equals(LAST_PING)) resolve('served');
        if (frame.type !== FrameType.GOAWAY) continue;
        const code = frame.payload.readUInt32BE(4);
        resolve(Object.entries(Http2Code).find(([, value]) => value === code)?.[0] ?? `code ${code}`);
      }
    });
  });
}

/** DATA must follow HEADERS, and neither may follow the end of their stream. */
function isInOrder({ type, flags, id }: Draft, states: Map<number, 'begun' | 'ended'>): boolean {
  const state = states.get(id);
  if (type === FrameType.RST_STREAM) states.set(id, 'ended');
  if (type !== FrameType.DATA && type !== FrameType.HEADERS) return true;
  states.set(id, (flags & Flag.END_STREAM) === 0 ? 'begun' : 'ended');
  return type === FrameType.DATA ? state === 'begun' : state !== 'ended';
}
