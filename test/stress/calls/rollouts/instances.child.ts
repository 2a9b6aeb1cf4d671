/** Starts a server of `node:http` or of grpc-js for each `Behaviour` that is posted to it, and responds with that server's port. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';

export type Behaviour = {
  readonly protocol: string;
  /** The server answers with its version. */
  readonly version: string;
  /** What is wrong with `/Shop/pay`. `/Shop/find` always works. */
  readonly defect?: 'hangs' | 'hangs after its first message' | 'is missing' | 'fails';
  /** The server is slow for this long after its start. */
  readonly slowForMs?: number;
  /** The server sends its headers at once, and the rest after its work. */
  readonly beginsEarly?: boolean;
  /** The server works on one call at a time. */
  readonly queues?: boolean;
};

/** An even latency keeps a busy machine from making one version look slower. */
const LATENCY_MS = { usual: 60, slow: 500 };

async function listen(listener: RequestListener): Promise<number> {
  const server = createServer({ keepAliveTimeout: 0 }, listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

function startServer({
  protocol,
  version,
  defect,
  slowForMs = 0,
  queues,
  beginsEarly,
}: Behaviour): Promise<number> {
  const paths = defect === 'is missing' ? ['/Shop/find'] : ['/Shop/find', '/Shop/pay'];
  const fastFromMs = performance.now() + slowForMs;
  let queue = Promise.resolve();
  const isHangingLate = (path: string) => path === '/Shop/pay' && defect === 'hangs after its first message';
  /** Resolves with whether the call has succeeded. */
  const work = async (path: string) => {
    const pause = () => sleep(LATENCY_MS[performance.now() < fastFromMs ? 'slow' : 'usual']);
    await (queue = queues ? queue.then(pause) : pause());
    return path !== '/Shop/pay' || (defect?.startsWith('hangs') ? new Promise(() => {}) : !defect);
  };
  if (protocol === 'http')
    return listen(async ({ url = '' }, response) => {
      if (isHangingLate(url)) return void response.write(version);
      if (beginsEarly) {
        response.write(version);
        await work(url);
        return void response.end('\n');
      }
      response.writeHead(paths.includes(url) ? ((await work(url)) ? 200 : 500) : 404).end(version);
    });
  const server = new grpc.Server();
  const answer: grpc.handleUnaryCall<string, string> = async (call, done) => {
    if (beginsEarly) call.sendMetadata(new grpc.Metadata());
    done((await work(call.getPath())) ? null : { code: grpc.status.INTERNAL }, version);
  };
  const begin: grpc.handleServerStreamingCall<string, string> = (call) => void call.write(version);
  for (const path of paths) {
    const [handler, type] = isHangingLate(path) ? [begin, 'serverStream'] : [answer, 'unary'];
    server.register(path, handler, (text) => Buffer.from(text), String, type);
  }
  return promisify(server.bindAsync).call(server, '127.0.0.1:0', grpc.ServerCredentials.createInsecure());
}

const port = await listen(async (request, response) => {
  response.end(String(await startServer((await json(request)) as Behaviour)));
});
console.log(`listening at ${port}.`);
