/** The port of `musterd proxy`. Each request has a token that its instance repeats, and no request may get another's. */
import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Prng } from '@muster/base';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../support/http2-frames.ts';
import { mutateBytes } from './mutate.ts';
import {
  CUTTING_FAULTS,
  createInstances,
  fillBody,
  formatToken,
  SERVICES,
  SURPLUS_FAULTS,
  TOKEN,
} from './proxy-instances.ts';
import { openProxyTarget } from './proxy-target.ts';
import { ANSWER_MS, answered, checkWords, type Open, Violation } from './target.ts';

/** A mutated request may be incomplete, so its connection is left after this much silence. */
const SILENCE_MS = 150;
/** A request that all instances refuse waits this long for them to return (docs/reference/sdk.md), and pipelined requests wait in turn. */
const REFUSED_WAIT_MS = 5_000;
const SIZES = [0, 1, 30, 30, 30, 700, 700, 4096, 4097, 20_000, 65_536, 65_537, 300_000];

type Request = ReturnType<typeof createRequest>;
type Response = { status: number; token: string | undefined; body: string; isWhole: boolean };

function createRequest(prng: Prng, token: string, services: readonly (keyof typeof SERVICES)[]) {
  const service = prng.pick(services);
  const fault = prng.pick<string>(SERVICES[service]);
  const method = prng.pick(['GET', 'GET', 'HEAD', 'POST', 'PUT']);
  const hasSurplus = SURPLUS_FAULTS.includes(fault) || (service === 'faulty' && method === 'HEAD');
  const size = hasSurplus ? prng.int(0, 700) : prng.pick(SIZES);
  const body = method[0] === 'P' ? fillBody(token, prng.pick(SIZES)) : '';
  return { token, service, fault, method, size, body, path: `/${token}/${fault}/${size}` };
}

function formatRequest(prng: Prng, { method, service, path, body, token }: Request, isLast: boolean): string {
  const isChunked = method[0] === 'P' && prng.chance(0.4);
  const hasTrailers = isChunked && prng.chance(0.5);
  // A WebSocket that an instance refuses ends its connection, so only the last request asks for one.
  const upgrade = service === 'http2' || !isLast ? 'h2c' : 'websocket';
  const lines = [
    `${method} ${prng.chance(0.3) ? `http://${service}.muster` : ''}${path} HTTP/1.1`,
    `host: ${service}.muster`,
    isChunked ? 'transfer-encoding: chunked' : `content-length: ${body.length}`,
    ...(prng.chance(0.1)
      ? [prng.pick(['expect: 100-continue', `connection: upgrade\r\nupgrade: ${upgrade}`])]
      : []),
    ...(hasTrailers ? ['trailer: x-token'] : []),
    ...(isLast ? ['connection: close'] : []),
  ];
  const head = `${lines.join('\r\n')}\r\n\r\n`;
  if (!isChunked) return head + body;
  const at = prng.int(0, body.length + 1);
  const trailers = hasTrailers ? `x-token: ${token}\r\n` : '';
  const chunks = [body.slice(0, at), body.slice(at)].filter(Boolean);
  return `${head}${chunks.map((chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`).join('')}0\r\n${trailers}\r\n`;
}

function formatFrames({ method, service, path, body }: Request, index: number): Buffer {
  const fields = { ':method': method, ':scheme': 'http', ':authority': `${service}.muster`, ':path': path };
  return Buffer.concat([
    ...(index === 0 ? [HTTP2_PREFACE, http2Frame(4, 0)] : []),
    http2Frame(1, 4, 2 * index + 1, http2Fields(Object.entries(fields))),
    http2Frame(0, 1, 2 * index + 1, Buffer.from(body.slice(0, 1000))),
  ]);
}

/** Reads one response strictly. Returns nothing if the connection has ended before its head did. */
function takeResponse(input: { text: string }, method: string): Response | undefined {
  const take = (length: number) => {
    const taken = input.text.slice(0, length);
    input.text = input.text.slice(length);
    return taken;
  };
  if (!input.text.includes('\r\n\r\n')) return undefined;
  const head = take(input.text.indexOf('\r\n\r\n') + 4);
  const status = Number(/^HTTP\/1\.1 (\d{3}) /.exec(head)?.[1]);
  if (!status) throw new Violation(`expected a response, got ${JSON.stringify(head.slice(0, 200))}`);
  if (status < 200) return takeResponse(input, method);
  const response = { status, token: /^x-token: (.*)/m.exec(head)?.[1], body: '', isWhole: true };
  if (method === 'HEAD' || status === 204 || status === 304) return response;
  const length = /^content-length: (\d+)/im.exec(head)?.[1];
  if (length) {
    const body = take(Number(length));
    return { ...response, body, isWhole: body.length === Number(length) };
  }
  for (;;) {
    const line = /^([\da-f]+)\r\n/.exec(input.text);
    if (!line && input.text.length > 9) throw new Violation(`expected a chunk, got ${take(200)}`);
    if (!line) return { ...response, isWhole: false };
    const size = Number.parseInt(take(line[0].length), 16);
    response.body += take(size);
    if (take(2) !== '\r\n') return { ...response, isWhole: false };
    if (size === 0) return response;
  }
}

/** Throws unless the response belongs to the request. Returns how the request has ended. */
function judge(request: Request, response: Response | undefined): string {
  if (!response) return 'unanswered';
  const { status, token, body, isWhole } = response;
  const fail = (what: string) => new Violation(`${request.method} ${request.service}${request.path} ${what}`);
  if (token === undefined) {
    checkWords(body, '', request.path);
    // An instance that responds early may reset the connection under the rest of an upload.
    const mayFail = request.service !== 'sound' || request.fault === 'early';
    if ((status !== 502 && status !== 503) || !mayFail) throw fail(`got ${status} ${body}`);
    return `status ${status}`;
  }
  if (token !== request.token) throw fail(`got the response to ${token}`);
  const hasBody = request.method !== 'HEAD' && status === 200;
  const expected = hasBody ? fillBody(token, request.size) : '';
  if (!expected.startsWith(body)) throw fail(`got a foreign body, with ${[...new Set(body.match(TOKEN))]}`);
  if (isWhole && hasBody && (body !== expected || CUTTING_FAULTS.includes(request.fault)))
    throw fail(`got ${body.length} bytes of a broken response as a whole request`);
  return isWhole ? 'whole' : 'cut';
}

/** Writes the bytes in random pieces, and returns all that comes back. */
async function converse(
  prng: Prng,
  socket: Socket,
  bytes: Uint8Array,
  ending: 'close' | 'silence' | 'abort',
) {
  let text = '';
  socket.setEncoding('latin1').on('data', (part) => (text += part));
  const closed = new Promise((resolve) => socket.on('error', () => {}).on('close', resolve));
  const end = ending === 'abort' ? prng.int(0, 2 * bytes.length) : bytes.length;
  for (let [at, pieces] = [0, prng.int(1, 8)]; at < Math.min(end, bytes.length); pieces--) {
    const next = pieces > 1 ? Math.min(end, at + prng.pick([1, 2, 17, 90, 3000, 70_000])) : end;
    socket.write(bytes.subarray(at, next));
    at = next;
    await pause(prng.int(0, 3));
  }
  if (ending === 'silence') socket.setTimeout(SILENCE_MS, () => socket.destroy());
  if (ending === 'abort') socket[prng.pick(['destroy', 'resetAndDestroy'] as const)]();
  // A slow reader makes the proxy pause the instance.
  else if (prng.chance(0.2)) await pause(20, socket.pause()).then(() => socket.resume());
  await closed;
  return text;
}

async function runHttp1(prng: Prng, socket: Socket, requests: readonly Request[]): Promise<string[]> {
  const bytes = requests
    .map((request, i) => formatRequest(prng, request, i === requests.length - 1))
    .join('');
  const ending = prng.chance(0.25) ? 'abort' : 'close';
  const input = { text: await converse(prng, socket, Buffer.from(bytes), ending) };
  const ends = requests.map((request) => judge(request, takeResponse(input, request.method)));
  if (ends.at(-1) === 'whole' && input.text)
    throw new Violation(`surplus bytes: ${input.text.slice(0, 200)}`);
  const isSound = requests.every(({ service, fault }) => service === 'sound' && fault !== 'early');
  if (isSound && ending === 'close' && ends.some((end) => end !== 'whole'))
    throw new Violation(`sound requests ended as ${ends}`);
  return ends.map((end) => `${ending === 'abort' ? 'aborted' : 'HTTP/1.1'} ${end}`);
}

/** Which requests the proxy has seen is unknown here, but the responses must be this connection's, and in order. */
async function runMutated(prng: Prng, socket: Socket, requests: readonly Request[]): Promise<string[]> {
  const isHttp2 = prng.chance(0.3);
  const parts = requests.map((request, i) => {
    const bytes = isHttp2
      ? formatFrames(request, i)
      : Buffer.from(formatRequest(prng, request, i === requests.length - 1));
    return prng.chance(0.6) ? [bytes] : [mutateBytes(prng, bytes.subarray(0, 200)), bytes.subarray(200)];
  });
  const text = await converse(prng, socket, Buffer.concat(parts.flat()), 'silence');
  const own = requests.map(({ token }) => token);
  const foreign = text.match(TOKEN)?.find((token) => !own.includes(token));
  if (foreign) throw new Violation(`the connection of ${own[0]} got ${foreign}`);
  const order = [...text.matchAll(/\nx-token: (.*)/g)].map(([, token]) => own.indexOf(token as string));
  if (order.filter((at) => at >= 0).some((at, i, all) => at <= (all[i - 1] ?? -1)))
    throw new Violation(`the connection of ${own[0]} got its responses in the order ${order}`);
  if (isHttp2) return requests.map(() => 'mutated HTTP/2');
  const statuses = [...text.matchAll(/HTTP\/1\.1 ([2-5]\d\d) /g)];
  return requests.map((_, i) => `mutated ${statuses[i]?.[1] ?? 'unanswered'}`);
}

async function runStream(session: ClientHttp2Session, request: Request, abortMs?: number): Promise<string> {
  const { method, service, path, body } = request;
  const head = { ':method': method, ':path': path, ':authority': `${service}.muster` };
  const signal = abortMs === undefined ? undefined : AbortSignal.timeout(abortMs);
  const stream = session.request(head, { endStream: !body, ...(signal && { signal }) });
  let response: Response | undefined;
  stream.on('response', ({ ':status': status, 'x-token': token }) => {
    response = { status: Number(status), token: token as string, body: '', isWhole: false };
  });
  stream.setEncoding('latin1').on('data', (part) => ((response as Response).body += part));
  stream.on('end', () => response && (response.isWhole = !stream.rstCode));
  if (body) stream.end(body);
  await new Promise((resolve) => stream.on('error', () => {}).on('close', resolve));
  return `${signal ? 'aborted' : 'HTTP/2'} ${judge(request, response)}`;
}

function runHttp2(prng: Prng, socket: Socket, requests: readonly Request[]): Promise<string[]> {
  const session = connectHttp2('http://proxy', { createConnection: () => socket }).on('error', () => {});
  const streams = requests.map((request) =>
    runStream(session, request, prng.chance(0.2) ? prng.int(0, 9) : undefined),
  );
  return Promise.all(streams).finally(() => session.destroy());
}

export const openProxy: Open = (member) => {
  const reports: string[] = [];
  const servers = [1, 2].flatMap(() => Object.entries(createInstances((text) => void reports.push(text))));

  return openProxyTarget(member, 'proxy', servers, async (prng, port) => {
    const id = (2 ** 32 + prng.int(0, 2 ** 32)).toString(16).slice(1);
    const services = prng.chance(0.2) ? (['sound'] as const) : (['sound', 'faulty', 'http2'] as const);
    const requests = Array.from({ length: prng.int(1, 9) }, (_, i) =>
      createRequest(prng, formatToken(id, i), services),
    );
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    try {
      await once(socket, 'connect');
      const ends = prng.pick([runHttp1, runHttp1, runMutated, runHttp2])(prng, socket, requests);
      const what = requests.map((request) => `${request.method} ${request.service}${request.path}`).join();
      const refused = requests.filter(({ fault }) => fault === 'refused');
      const words = await answered(ends, what, ANSWER_MS + refused.length * REFUSED_WAIT_MS);
      if (reports.length > 0) throw new Violation(reports.join());
      return words;
    } finally {
      socket.destroy();
    }
  });
};
