/** Clients at the proxy's port whose frames of HTTP/2 are almost right. A sound client calls the same instances meanwhile. */
import type { RequestListener } from 'node:http';
import { createServer } from 'node:http2';
import { connect } from 'node:net';
import { call, createInstance } from '../../system/proxy/stage.ts';
import { converse, type Request } from './http2.ts';
import { type Instance, openProxyTarget } from './proxy-target.ts';
import { answered, type Open, Violation } from './target.ts';

const HOSTS = ['echo-http2.muster', 'echo-http2.muster', 'echo-http1.muster'];
/** This is several times what the inputs that run at once can open. */
const OPEN_STREAMS_MAX = 300;
const LARGE = Buffer.alloc(150_000);
const REQUESTS = [...HOSTS, 'nobody.muster'].flatMap((host): Request[] => [
  ['POST', '/echo', host.includes('http1') ? 'text/plain' : 'application/grpc', Buffer.alloc(5), host],
  ['PUT', '/echo', 'text/plain', Buffer.alloc(16_000), host],
  ['POST', '/large', 'text/plain', Buffer.alloc(3000), host],
  ['POST', '/silent', 'text/plain', Buffer.alloc(30), host],
  ['GET', '/large', 'text/plain', Buffer.alloc(0), host],
  ['HEAD', '/large', 'text/plain', Buffer.alloc(0), host],
]);

const serve: RequestListener = (request, response) => {
  request.on('error', () => {}).resume();
  response.on('error', () => {});
  if (request.url === '/echo') request.pipe(response);
  else if (request.url !== '/silent') response.end(LARGE);
};

export const openHttp2Clients: Open = (member) => {
  let openStreams = 0;
  // With Node's default, the instance itself would turn sound calls away.
  const http2 = createServer({ maxSessionMemory: 1000 }, serve as never).on('stream', (stream) => {
    openStreams++;
    stream.on('close', () => openStreams--);
  });
  const servers: Instance[] = [
    ['echo-http1', createInstance('HTTP/1.1', serve)],
    ['echo-http2', http2, 'h2c'],
  ];

  return openProxyTarget(member, 'http2-clients', servers, async (prng, port) => {
    if (openStreams > OPEN_STREAMS_MAX)
      throw new Violation(`the proxy has left ${openStreams} streams open at an instance`);

    const host = prng.pick(HOSTS);
    const request = { method: 'POST', path: '/echo', body: `token ${prng.int(0, 2 ** 31)}` };
    const callSoundly = async () => {
      const { status, body } = await answered(call('HTTP/2', port, host, request), `a sound call to ${host}`);
      if (body !== request.body)
        throw new Violation(`a sound call to ${host} got ${status} ${body.slice(0, 300)}`);
    };
    return [await converse(prng, connect(port, '127.0.0.1'), REQUESTS, callSoundly)];
  });
};
