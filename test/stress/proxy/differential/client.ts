/** Sends a case one way, and records what the client and the server see. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2, constants } from 'node:http2';
import { connect, type Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { pairHeaders } from '@muster/calls';
import type { RealServer } from '../../../interop/proxy/differential/servers.ts';
import { PING } from '../../../support/http2-frames.ts';
import type { Case, Fields } from './cases.ts';

export type Way = { readonly port: number; readonly host: string; readonly form?: 'url' | 'tunnel' };
/** What both ends have seen, by the names that the reference uses. */
export type Seen = Record<string, string | undefined>;
type Sending = { upload: Writable; response: Promise<Readable | undefined>; cancel(): void };

/** The order and the spelling of these headers are not compared, because the proxy writes them anew or removes them. */
const REWRITTEN =
  /^(?:host|connection|keep-alive|content-length|transfer-encoding|expect|upgrade|via|muster-service|proxy-.*|http2-settings|baggage)$/i;
const WEBSOCKET_FRAME = Buffer.from('\x81\x82\0\0\0\0hi', 'latin1');
let requests = 0;

function recordFields(seen: Seen, part: string, list: readonly string[] = []): void {
  const fields = pairHeaders(list);
  for (const [name, value] of fields) {
    const lower = name.toLowerCase().replace(':authority', 'host');
    const aspect = `${part} ${lower}${lower === 'content-length' && value === '0' ? ': 0' : ''}`;
    const stable = lower === 'date' || lower === 'x-plan' ? 'present' : value;
    seen[aspect] = aspect in seen ? `${seen[aspect]}\n${stable}` : stable;
  }
  seen[`${part} names`] = fields.flatMap(([name]) => (REWRITTEN.test(name) ? [] : name)).join();
}

/** Records the fields of HTTP/2 without their order, which Go's servers choose by chance. */
function recordUnordered(seen: Seen, part: string, list: readonly string[]): void {
  recordFields(seen, part, list);
  delete seen[`${part} names`];
}

function groupFields(fields: Fields): Record<string, string[]> {
  const grouped: Record<string, string[]> = {};
  for (const [name, value] of fields) (grouped[name.toLowerCase()] ??= []).push(value);
  return grouped;
}

/** A client keeps its connection from case to case. */
export class Client {
  readonly #way: Way;
  readonly #server: RealServer;
  readonly #scheme: string;
  readonly #agent = new Agent({ keepAlive: true });
  #session: ClientHttp2Session | undefined;

  constructor(way: Way, server: RealServer, scheme: string) {
    [this.#way, this.#server, this.#scheme] = [way, server, scheme];
    this.#agent.createConnection = (_, done) => void this.#connect().then((socket) => done?.(null, socket));
  }

  close(): void {
    this.#agent.destroy();
    this.#session?.destroy();
  }

  /** Resolves with all that was seen within `limitMs`. */
  async observe(given: Case, limitMs: number): Promise<Seen> {
    const [id, seen] = [String(++requests), {} as Seen];
    const plan = JSON.stringify({ ...given.plan, id }).replace(
      /[\x80-\xff]/g,
      (c) => `\\u00${c.charCodeAt(0).toString(16)}`,
    );
    const headers = [...given.headers, ['x-plan', plan] as const];
    if (given.awaits === 'continue') headers.push(['Expect', '100-continue']);
    if (given.hasLength && !given.isUnframed && (given.size > 0 || given.method !== 'GET'))
      headers.push(['Content-Length', String(given.size)]);
    const sending = await (this.#scheme === 'http'
      ? this.#sendHttp1(given, headers, seen)
      : this.#sendHttp2(given, headers, seen));
    const late = once(AbortSignal.timeout(limitMs), 'abort').then(() => 'out of time');
    const outcome = await Promise.race([this.#converse(given, id, sending, seen), late]);
    if (outcome || !sending.upload.writableEnded) sending.cancel();
    return { ...seen, outcome };
  }

  async #converse(
    given: Case,
    id: string,
    { upload, response, cancel }: Sending,
    seen: Seen,
  ): Promise<undefined> {
    const { awaits, plan, size, halfCloses, listedAs } = given;
    const { awaitReport } = this.#server;
    const body = Buffer.alloc(this.#scheme === 'grpc' ? size + 5 : size, 'abc\r\n\xff\0', 'latin1');
    if (this.#scheme === 'grpc') body.writeUIntBE(size, 0, 5);
    if (awaits === 'arrival') await awaitReport(`${id} head`);
    if (awaits === 'continue') upload.once('continue', () => upload.end(body));
    else if (awaits !== 'response' && !upload.writableEnded) upload.end(body);
    if ((plan.mode === 'silent' && !halfCloses) || plan.mode === 'stream') {
      await (plan.mode === 'silent' ? awaitReport(`${id} body`) : response);
      cancel();
      await awaitReport(`${id} cancel`);
    } else await readBody(await response, seen);
    if (plan.mode === 'late') return;
    if (awaits === 'response' && (listedAs || this.#scheme === 'grpc')) upload.end(listedAs && body);
    const head = await awaitReport<{ method: string; target: string; headers: string[] }>(`${id} head`);
    Object.assign(seen, { method: head.method, target: head.target });
    recordFields(seen, 'request', head.headers);
    seen['request host'] = seen['request host'] === this.#way.host ? 'as sent' : seen['request host'];
    if (plan.mode === 'upgrade' || (plan.mode === 'early' && !listedAs)) return;
    const received = await awaitReport<{ hash: string; trailers?: string[] }>(`${id} body`);
    seen['request body'] = received.hash;
    recordFields(seen, 'request trailer', received.trailers);
  }

  async #connect(): Promise<Socket> {
    const { port, host, form } = this.#way;
    const socket = connect({ port, host: '127.0.0.1', noDelay: true }).setDefaultEncoding('latin1');
    if (form !== 'tunnel') return socket;
    socket.write(`CONNECT ${host} HTTP/1.1\r\n\r\n`);
    await once(socket, 'data');
    return socket;
  }

  #sendHttp1(given: Case, fields: Fields, seen: Seen): Sending {
    const { method, target, hasLength, trailers, halfCloses } = given;
    const { host, form } = this.#way;
    const path = form === 'url' && target !== '*' ? `http://${host}${target}` : target;
    const headers = ['Host', host, ...fields.flat(), ...(hasLength ? [] : ['Transfer-Encoding', 'chunked'])];
    // Node frames a POST at once if its headers are a list.
    const head = given.isUnframed ? Object.fromEntries(pairHeaders(headers)) : headers;
    const upload = request({ method, path, headers: head, agent: this.#agent, maxHeaderSize: 2 ** 17 });
    if (given.isUnframed) upload.useChunkedEncodingByDefault = false;
    const response = Promise.withResolvers<Readable | undefined>();
    upload.addTrailers(trailers as [string, string][]);
    upload.flushHeaders();
    upload.on('error', () => response.resolve(undefined));
    upload.on('finish', () => halfCloses && upload.socket?.end());
    upload.on('information', ({ statusCode, rawHeaders }) => recordFields(seen, `${statusCode}`, rawHeaders));
    upload.on('upgrade', ({ rawHeaders }, socket) => {
      recordFields(seen, '101', rawHeaders);
      socket.write(WEBSOCKET_FRAME);
      response.resolve(socket.once('data', () => socket.end()));
    });
    upload.on('response', (message) => {
      seen.status = String(message.statusCode);
      seen.reason = message.statusMessage;
      recordFields(seen, 'response', message.rawHeaders);
      message
        .on('error', () => {})
        .on('end', () => recordFields(seen, 'response trailer', message.rawTrailers));
      response.resolve(message);
    });
    return { upload, response: response.promise, cancel: () => upload.destroy() };
  }

  async #sendHttp2(given: Case, fields: Fields, seen: Seen): Promise<Sending> {
    if (!this.#session || this.#session.closed || this.#session.destroyed) {
      const socket = await this.#connect();
      this.#session = connectHttp2('http://server', { createConnection: () => socket }).on('error', () => {});
      await once(this.#session, 'remoteSettings');
    }
    const { method, target, trailers, pings, size, hasLength, rstCode = constants.NGHTTP2_CANCEL } = given;
    if (pings)
      seen.pong = await new Promise((resolve) =>
        this.#session?.ping(PING, (_, __, pong) => resolve(`${pong}`)),
      );
    const head = { ':method': method, ':path': target, ':authority': this.#way.host, ...groupFields(fields) };
    const stream = this.#session.request(head, {
      endStream: hasLength && size === 0,
      waitForTrailers: trailers.length > 0,
    });
    const response = Promise.withResolvers<Readable | undefined>();
    const close = () => {
      if (stream.rstCode) seen.reset = String(stream.rstCode);
      response.resolve(undefined);
    };
    stream.on('error', close).on('close', close);
    stream.on('wantTrailers', () => stream.sendTrailers(groupFields(trailers)));
    stream.on('headers', (head, _, raw: string[]) => recordUnordered(seen, `${head[':status']}`, raw));
    stream.on('trailers', (_, __, raw: string[]) => recordUnordered(seen, 'response trailer', raw));
    stream.on('response', (_, flags, raw: string[]) => {
      recordUnordered(seen, 'response', raw);
      if (this.#scheme === 'grpc') seen['only trailers'] = String(flags & constants.NGHTTP2_FLAG_END_STREAM);
      response.resolve(stream);
    });
    const cancel = () =>
      stream
        .off('close', close)
        .off('error', close)
        .on('error', () => {})
        .close(rstCode);
    return { upload: stream, response: response.promise, cancel };
  }
}

async function readBody(body: Readable | undefined, seen: Seen): Promise<void> {
  if (!body) return;
  const parts: Buffer[] = [];
  await new Promise((resolve) =>
    body
      .on('data', (part) => parts.push(part))
      .on('end', resolve)
      .on('close', resolve),
  );
  seen['response body'] = body.readableEnded ? hash('sha256', Buffer.concat(parts)) : 'cut short';
}
