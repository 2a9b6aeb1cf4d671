/** Makes a registered server measure its load, and answer the probes of callers. */
import { Server as HttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { formatAnswer, LOAD_PROBE, LoadMeter, LoopMeter } from '@muster/calls';
import { interceptRequests } from '../process/private-names.ts';

/** Callers close an idle connection sooner. */
const IDLE_MS = 30_000;

/** Copies of the SDK share this, because each may register a name of the same server. */
const shared = globalThis as { [key: symbol]: WeakSet<object> };
const answering = (shared[Symbol.for('muster.load-probes')] ??= new WeakSet());
let loop: LoopMeter | undefined;

/** Returns whether the server now answers probes. Only those of Node's own HTTP/1.1 can. */
export function answerLoadProbes(server: object): boolean {
  const isTls = server instanceof HttpsServer;
  if (!(isTls || server instanceof HttpServer) || process.versions.bun || process.versions.deno) return false;
  if (answering.has(server)) return true;
  answering.add(server);
  const meter = new LoadMeter((loop ??= new LoopMeter()));
  const emit = server.emit as (...values: unknown[]) => boolean;
  server.emit = (event: string | symbol, ...values: unknown[]) => {
    if (event !== 'request') {
      const hasListeners = emit.call(server, event, ...values);
      if (event === (isTls ? 'secureConnection' : 'connection')) answerOn(values[0] as Socket, meter);
      return hasListeners;
    }
    const hasListeners = emit.call(server, event, ...values);
    measure(values[1] as ServerResponse, meter);
    return hasListeners;
  };
  return true;
}

function measure(response: ServerResponse, meter: LoadMeter): void {
  if (response.writableEnded) return meter.count(response.statusCode);
  const request = meter.begin(performance.now());
  response.on('close', () => meter.end(request, response.statusCode, performance.now()));
}

function answerOn(socket: Socket, meter: LoadMeter): void {
  /** The socket's own timeout, while that for probes replaces it. */
  let ownTimeoutMs: number | undefined;
  const answer = (request: IncomingMessage): boolean => {
    if (request.url !== LOAD_PROBE.path || request.method !== LOAD_PROBE.method) {
      // A reverse proxy sends probes and calls over the same connection.
      if (ownTimeoutMs !== undefined) socket.setTimeout(ownTimeoutMs);
      ownTimeoutMs = undefined;
      return false;
    }
    ownTimeoutMs ??= socket.timeout ?? 0;
    // Without a header besides `Host`, there is no body to discard.
    if (request.rawHeaders.length > 2) request.resume();
    // A caller reads each answer before it asks again.
    if (socket.writableLength > 0) socket.destroy();
    else socket.write(formatAnswer(meter.report(performance.now())), 'latin1');
    if (socket.timeout !== IDLE_MS) socket.setTimeout(IDLE_MS);
    return true;
  };
  interceptRequests(socket, answer);
}
