/** A member and a proxy for one file of tests, and clients of that proxy in both versions of HTTP. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestListener,
  request as requestHttp1,
} from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { connect as connectTcp, type Server } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, afterEach, before } from 'node:test';
import { promisify } from 'node:util';
import { type Client, connect } from '@muster/sdk';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { addInstance, type ProxyProcess, startProxy } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';

export type Version = 'HTTP/1.1' | 'HTTP/2';
export const VERSIONS: readonly Version[] = ['HTTP/1.1', 'HTTP/2'];

type Options = {
  readonly method?: string;
  readonly path?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string;
  readonly trailers?: OutgoingHttpHeaders;
};
type Response = {
  status: number;
  headers: IncomingHttpHeaders;
  body: Readable;
  trailers: Record<string, unknown>;
};

/** Registers the hooks of a file of tests. No test may end the proxy. */
export function setUpStage(flags: readonly string[] = [], getEnv: () => NodeJS.ProcessEnv = () => ({})) {
  let [cluster, count]: [MusterCluster | undefined, number] = [undefined, 0];
  const stage = {
    endpoint: '',
    muster: undefined as unknown as Client,
    proxy: undefined as unknown as ProxyProcess,
    /** Registers the servers as a new service, and returns its host name. */
    async serve(...servers: readonly Server[]): Promise<string> {
      const name = `service-${++count}`;
      for (const server of servers) await addInstance(stage.muster, name, server);
      return `${name}.muster`;
    },
    open: (version: Version, host: string, options?: Options) =>
      openRequest(version, stage.proxy.port, host, options),
    call: (version: Version, host: string, options?: Options) =>
      call(version, stage.proxy.port, host, options),
  };
  before(async () => {
    cluster = await startMuster(1);
    stage.endpoint = cluster.endpoints[0] as string;
    stage.muster = connect({ endpoints: stage.endpoint });
    stage.proxy = await startProxy(stage.endpoint, flags, getEnv());
  });
  afterEach(() => stage.proxy.checkRunning());
  after(async () => {
    await stage.proxy?.child.stop('SIGKILL');
    await stage.muster?.close();
    await cluster?.close();
  });
  return stage;
}

/** The server speaks only this version. */
export const createInstance = (version: Version, listener: RequestListener): Server =>
  version === 'HTTP/2' ? createHttp2Server(listener as never) : createServer(listener);

/** Responds with what it has received. */
export const echo: RequestListener = (request, response) => {
  const { method, url, headers } = request;
  text(request).then(
    (body) => response.end(JSON.stringify({ method, url, headers, body })),
    () => {},
  );
};

/** Begins a request on a connection of its own. */
export function openRequest(
  version: Version,
  port: number,
  host: string,
  { method = 'GET', path = '/', headers, trailers: sentTrailers }: Options = {},
): { upload: Writable; response: Promise<Response>; cancel(): void } {
  if (version === 'HTTP/1.1') {
    const upload = requestHttp1({
      host: '127.0.0.1',
      port,
      method,
      path,
      headers: { host, connection: 'keep-alive', ...headers },
      agent: false,
    });
    upload
      .on('error', () => {})
      .on('socket', (socket) => socket.unref())
      .flushHeaders();
    upload.addTrailers(sentTrailers ?? {});
    const response = (once(upload, 'response') as Promise<[IncomingMessage]>).then(([body]) => {
      const trailers = {};
      body.on('error', () => {}).on('end', () => Object.assign(trailers, body.trailers));
      return { status: body.statusCode as number, headers: body.headers, body, trailers };
    });
    response.catch(() => {});
    return { upload, response, cancel: () => void upload.destroy() };
  }
  const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => {});
  const cancelled = new AbortController();
  const head = { ':authority': host, ':method': method, ':path': path, ...headers };
  const stream = session.request(head, { signal: cancelled.signal, waitForTrailers: Boolean(sentTrailers) });
  const trailers = {};
  stream
    .on('error', () => {})
    .on('wantTrailers', () => stream.sendTrailers(sentTrailers ?? {}))
    .on('trailers', (fields) => Object.assign(trailers, fields))
    .on('close', () => session.close());
  const response = once(stream, 'response').then(([headers]) => ({
    status: headers[':status'],
    headers,
    body: stream,
    trailers,
  }));
  response.catch(() => {});
  return { upload: stream, response, cancel: () => cancelled.abort() };
}

export async function call(version: Version, port: number, host: string, options: Options = {}) {
  const { body, headers } = options;
  const length = body === undefined ? {} : { 'content-length': body.length };
  const { upload, response, cancel } = openRequest(version, port, host, {
    ...options,
    headers: { ...length, ...headers },
  });
  upload.end(body);
  const answer = await response;
  return { ...answer, body: await text(answer.body).finally(cancel) };
}

/** Opens a plain connection. `receive` resolves with all that has arrived, once that matches. */
export function openSocket(port: number, host = '127.0.0.1') {
  const socket = connectTcp({ port, host, allowHalfOpen: true, noDelay: true }).unref();
  let received = '';
  socket.setEncoding('latin1').on('data', (part) => (received += part));
  const ended = new Promise<string>((resolve) => {
    const end = () => resolve(received);
    socket.on('end', end).on('error', end);
  });
  const receive = async (pattern: RegExp) => {
    await until(() => pattern.test(received) || !socket.readable);
    assert.match(received, pattern);
    return received;
  };
  return { socket, ended, receive };
}

export async function curl(...args: readonly string[]): Promise<string> {
  const env = { PATH: process.env.PATH };
  return (await promisify(execFile)('curl', ['-q', '-sS', ...args], { env })).stdout;
}
