/**
 * Instances behind the proxy whose frames of HTTP/2 are almost right. Every call must end, and must get only what was sent on its own
 * stream. A response may look complete only if it was, and a sound service must be served on the same connection of the client.
 */
import { type IncomingHttpHeaders, request as requestHttp1 } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { createServer, type Socket } from 'node:net';
import { Prng } from '@muster/base';
import { Http2FrameReader } from '../../../packages/http2/src/frame-reader.ts';
import { HpackDecoder } from '../../../packages/http2/src/hpack.ts';
import { Flag, FrameType, Http2Code, uint32s } from '../../../packages/http2/src/protocol.ts';
import { http2Fields, http2Frame } from '../../support/http2-frames.ts';
import { createInstance } from '../../system/proxy/stage.ts';
import { type Draft, damage, draftControlFrame, sendInPieces } from './http2.ts';
import { type Instance, openProxyTarget } from './proxy-target.ts';
import { answered, checkWords, type Open, Violation } from './target.ts';

/** With several services, fewer calls end because another input has broken their connection. */
const SERVICES = Array.from({ length: 16 }, (_, index) => `damaged-${index}`);
/** In a draft, this id stands for the stream of the request. */
const OWN_ID = 1;
/** Other ids are moved out of reach, because a proxy cannot know that a frame on another open stream was not meant for it. */
const UNUSED_IDS = 2 ** 30;

/** The path is also the seed of the response, so the instance and the judge derive the same frames. */
type Call = { readonly host: string; readonly path: string; readonly upload: Buffer };
type Response = { status: number; headers: IncomingHttpHeaders; body: string; isComplete: boolean };

function draftHeaders(prng: Prng, fields: Record<string, string>, flags = 0): Draft[] {
  const payload = http2Fields(Object.entries(fields));
  if (prng.chance(0.8))
    return [{ type: FrameType.HEADERS, flags: flags | Flag.END_HEADERS, id: OWN_ID, payload }];

  const cut = prng.int(0, payload.length);
  return [
    { type: FrameType.HEADERS, flags, id: OWN_ID, payload: payload.subarray(0, cut) },
    { type: FrameType.CONTINUATION, flags: Flag.END_HEADERS, id: OWN_ID, payload: payload.subarray(cut) },
  ];
}

/** Returns a response in groups of frames, between which those of other responses may come. A reset ends whatever is still open. */
function draftResponse(path: string): Draft[][] {
  const prng = new Prng(path);
  const chunks = Array.from({ length: prng.int(0, 7) }, (_, index) =>
    Buffer.alloc(prng.pick([0, 1, 40, 700, 16_384, 16_384]), `${path}:${index}`),
  );
  const length = Buffer.concat(chunks).length + (prng.chance(0.2) ? prng.pick([-1, 1]) : 0);
  const head = {
    ':status': prng.chance(0.9) ? '200' : prng.pick(['101', '204', '304', '503', '999']),
    ...(prng.chance(0.3) && { 'content-length': String(length) }),
  };

  const data = { type: FrameType.DATA, flags: 0, id: OWN_ID };
  const groups: Draft[][] = [
    ...(prng.chance(0.1) ? [draftHeaders(prng, { ':status': prng.pick(['100', '103']) })] : []),
    draftHeaders(prng, head),
    ...chunks.map((payload) => [{ ...data, payload }]),
    prng.chance(0.5)
      ? draftHeaders(prng, { 'grpc-status': '0' }, Flag.END_STREAM)
      : [{ ...data, flags: Flag.END_STREAM, payload: Buffer.alloc(0) }],
  ];
  while (prng.chance(0.3)) groups.splice(prng.int(0, groups.length), 0, [draftControlFrame(prng, OWN_ID)]);
  while (prng.chance(0.3)) damage(prng, prng.pick(groups.flat()));
  if (prng.chance(0.1)) groups.length = prng.int(0, groups.length - 1);

  return [
    ...groups,
    [{ type: FrameType.RST_STREAM, flags: 0, id: OWN_ID, payload: uint32s(Http2Code.NO_ERROR) }],
  ];
}

async function sendResponse(
  socket: Socket,
  streamId: number,
  path: string,
  inTurn: (send: () => Promise<void>) => Promise<void>,
) {
  const prng = new Prng(`${path} pieces`);
  const mapId = (id: number) => (id === OWN_ID ? streamId : id && id + UNUSED_IDS);

  for (const group of draftResponse(path)) {
    const bytes = Buffer.concat(
      group.map(({ type, flags, id, payload }) => http2Frame(type, flags, mapId(id), payload)),
    );
    await inTurn(async () => {
      if (prng.chance(0.005)) socket.end(bytes.subarray(0, prng.int(0, bytes.length)));
      else if (prng.chance(0.2)) await sendInPieces(prng, socket, bytes);
      else socket.write(bytes);
    });
  }
}

/** Responds as soon as a request's headers have arrived, and heeds no window. A malformed frame of the proxy throws. */
function serveDamaged(socket: Socket): void {
  const reader = new Http2FrameReader('server');
  const hpack = new HpackDecoder();
  let sending = Promise.resolve();
  const inTurn = (send: () => Promise<void>) => (sending = sending.then(send));

  socket.setNoDelay().write(http2Frame(FrameType.SETTINGS, 0));
  socket.on('data', (chunk: Buffer) => {
    reader.push(chunk);
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      if (frame.type !== FrameType.HEADERS) continue;
      const path = hpack.decode(frame.payload, 2 ** 16)?.find(({ name }) => name === ':path');
      if (path) void sendResponse(socket, frame.streamId, path.value, inTurn);
    }
  });
  socket.write(http2Frame(FrameType.WINDOW_UPDATE, 0, 0, uint32s(2 ** 30)));
}

/** Returns the body that the frames of a response carry, and whether they end it before any reset. */
function readSentBody(path: string): { body: string; isComplete: boolean } {
  let body = '';
  for (const { type, flags, id, payload } of draftResponse(path).flat()) {
    if (id !== OWN_ID) continue;
    if (type === FrameType.RST_STREAM) break;
    if (type === FrameType.DATA) {
      const data = flags & Flag.PADDED ? payload.subarray(1, payload.length - (payload[0] ?? 0)) : payload;
      body += Buffer.from(data).toString('latin1');
    }
    if (type <= FrameType.HEADERS && flags & Flag.END_STREAM) return { body, isComplete: true };
  }
  return { body, isComplete: false };
}

/** Throws unless the response is one that the call may get. Returns how the call has ended. */
function judge(path: string, { status, headers, body, isComplete }: Response): string {
  if (headers['content-type'] === 'application/problem+json') {
    checkWords(body, '', path);
    return `status ${status}`;
  }

  const sent = readSentBody(path);
  if (!sent.body.startsWith(body)) throw new Violation(`${path} got a foreign body: ${body.slice(0, 100)}`);
  if (!isComplete) return 'cut';

  const declaredLength = status === 204 || status === 304 ? 0 : Number(headers['content-length']);
  if (body.length === declaredLength || (sent.isComplete && body === sent.body)) return 'complete';
  throw new Violation(
    `${path} got ${body.length} of ${sent.body.length} bytes of a broken response as a complete one`,
  );
}

const chooseMethod = ({ upload }: Call) => (upload.length > 0 ? 'POST' : 'GET');

function callOverHttp2(session: ClientHttp2Session, call: Call): Promise<Response> {
  const response: Response = { status: 0, headers: {}, body: '', isComplete: false };
  const stream = session.request({
    ':method': chooseMethod(call),
    ':authority': call.host,
    ':path': call.path,
  });
  if (stream.writable) stream.end(call.upload);

  stream.on('response', (headers) => Object.assign(response, { status: headers[':status'], headers }));
  stream.setEncoding('latin1').on('data', (part) => (response.body += part));
  stream.on('end', () => (response.isComplete = !stream.rstCode));
  return new Promise((resolve) => stream.on('error', () => {}).on('close', () => resolve(response)));
}

function callOverHttp1(port: number, call: Call): Promise<Response> {
  const { host, path, upload } = call;
  const response: Response = { status: 0, headers: {}, body: '', isComplete: false };
  const request = requestHttp1({
    host: '127.0.0.1',
    port,
    method: chooseMethod(call),
    path,
    headers: { host },
    agent: false,
  });

  return new Promise((resolve) => {
    request.end(upload).on('error', () => resolve(response));
    request.on('response', (message) => {
      Object.assign(response, { status: message.statusCode, headers: message.headers });
      message.setEncoding('latin1').on('data', (part) => (response.body += part));
      message.on('end', () => (response.isComplete = true));
      message.on('close', () => resolve(response));
    });
  });
}

async function sendCalls(prng: Prng, port: number): Promise<string[]> {
  // A small window makes the proxy pause the instance's streams.
  const settings = { initialWindowSize: prng.pick([1000, 65_535]) };
  const session = connect(`http://127.0.0.1:${port}`, { settings }).on('error', () => {});
  const host = `${prng.pick(SERVICES)}.muster`;
  const createCall = (): Call => ({
    host,
    path: `/${prng.int(0, 2 ** 31)}`,
    upload: Buffer.alloc(prng.pick([0, 0, 30, 100_000])),
  });

  const ends = Array.from({ length: prng.int(1, 5) }, async () => {
    const call = createCall();
    const response = prng.chance(0.8) ? callOverHttp2(session, call) : callOverHttp1(port, call);
    return judge(call.path, await answered(response, call.path));
  });
  try {
    const words = await Promise.all(ends);
    const sound = { ...createCall(), host: 'intact.muster' };
    const { status, body } = await answered(callOverHttp2(session, sound), 'a call to the sound service');
    if (body !== sound.path) throw new Violation(`a call to the sound service got ${status} ${body}`);
    return words;
  } finally {
    session.destroy();
  }
}

export const openHttp2Instances: Open = (member) => {
  const intact = createInstance('HTTP/2', (request, response) =>
    request.resume().on('end', () => response.end(request.url)),
  );
  const damaged = SERVICES.map((name): Instance => [name, createServer(serveDamaged), 'h2c']);
  return openProxyTarget(member, 'http2-instances', [['intact', intact, 'h2c'], ...damaged], sendCalls);
};
