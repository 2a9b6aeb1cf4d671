/**
 * The real servers. Each answers as the `Plan` in a request's `x-plan` header says, and prints what it sees as lines of JSON with an
 * event and a value. The events are `port`, and for each request `ID head`, `ID body` and `ID cancel`.
 */
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { Child } from '../../../support/child.ts';
import { goProgram } from '../../../support/go.ts';
import { recordFrames } from '../../../support/http2-frames.ts';
import { listen } from '../../../support/musterd-proxy.ts';
import { projectWith } from '../../../support/npm.ts';
import { pythonProgram } from '../../../support/python.ts';

const SOURCES = fileURLToPath(new URL('../../../tools/foreign/proxy-servers/', import.meta.url));
export const SERVERS = {
  express: { scheme: 'http', command: [process.execPath, `${SOURCES}server.js`] },
  fastapi: { scheme: 'http', command: [pythonProgram('python'), `${SOURCES}server.py`] },
  go: { scheme: 'http', command: [goProgram('proxy-server'), 'http'] },
  'go-h2c': { scheme: 'h2c', command: [goProgram('proxy-server'), 'http'] },
  'grpc-js': { scheme: 'grpc', command: [process.execPath, `${SOURCES}server.js`, 'grpc'] },
  'grpc-go': { scheme: 'grpc', command: [goProgram('proxy-server'), 'grpc'] },
} as const;
export type ServerName = keyof typeof SERVERS;
export type RealServer = Awaited<ReturnType<typeof startServer>>;

/** Starts a server behind a relay of TCP, which records frames and can close the connections. */
export async function startServer(name: ServerName) {
  const [program, ...args] = SERVERS[name].command;
  const child = new Child(
    program as string,
    args,
    name === 'express' ? { cwd: await projectWith('express@5.3.0') } : {},
  );
  const [reports, arrivals] = [new Map<string, unknown>(), new EventEmitter().setMaxListeners(0)];
  createInterface(child.process.stdout as Readable).on('line', (line) => {
    const [event, value] = JSON.parse(line);
    reports.set(event, value);
    arrivals.emit(event, value);
  });
  const awaitReport = async <T>(event: string): Promise<T> =>
    reports.get(event) ?? (await once(arrivals, event))[0];
  await child.ready(async () => reports.has('port') || Promise.reject());
  const [frames, sockets] = [[] as string[], new Set<Socket>()];
  const options = { allowHalfOpen: true, noDelay: true };
  const relay = createServer(options, (socket) => {
    const server = connect({ ...options, host: '127.0.0.1', port: reports.get('port') as number }).unref();
    sockets.add(socket.on('close', () => sockets.delete(socket) && server.destroy()));
    socket.pipe(server.on('error', () => socket.resume().end())).pipe(socket);
    if (SERVERS[name].scheme !== 'http') recordFrames(socket, frames);
  });
  const closeConnections = () =>
    Promise.all(
      [...sockets].map(
        (socket) => new Promise((resolve) => socket.unpipe().resume().end().on('close', resolve)),
      ),
    );
  return { child, port: (await listen(relay)).port, frames, awaitReport, closeConnections };
}
