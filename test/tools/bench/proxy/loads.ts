/** The loads under which a proxy is measured. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { debianProgram } from '../../../support/debian.ts';
import { frameMessage, METHODS, type Method, PREFIX_BYTES } from './grpc-methods.ts';
import type { Ports } from './proxies.ts';

type Load = {
  /** What is counted. */
  readonly title: string;
  /** What is in flight. */
  readonly flow: string;
  /** Resolves with the count. Rejects if a call fails. */
  run(ports: Ports, seconds: number): Promise<number>;
};

export const LOADS = {
  http: { title: 'a request of HTTP/1.1', flow: '32 requests of HTTP/1.1', run: sendRequests },
  unary: {
    title: 'a unary gRPC call',
    flow: '32 unary gRPC calls',
    run: (...how) => sendCalls('unary', ...how),
  },
  small: {
    title: 'a message of 100 B in a gRPC stream',
    flow: '32 streams of small messages',
    run: (...how) => sendCalls('small', ...how),
  },
  large: {
    title: 'a message of 256 KiB in a gRPC stream',
    flow: '32 streams of large messages',
    run: (...how) => sendCalls('large', ...how),
  },
} satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

async function runClient(name: 'wrk' | 'h2load', args: readonly string[], seconds: number): Promise<string> {
  const program = debianProgram(name);
  if (!program) throw new Error(`${name} is not installed`);

  const { stdout } = await promisify(execFile)(program, args, { timeout: (seconds + 30) * 1000 });
  return stdout;
}

async function sendRequests({ http }: Ports, seconds: number): Promise<number> {
  const args = ['-t1', '-c32', `-d${seconds}s`, '--timeout=20s', `http://127.0.0.1:${http}/`];
  const report = await runClient('wrk', args, seconds);
  if (/Non-2xx|Socket errors/.test(report)) throw new Error(`requests failed:\n${report}`);

  return Number(/(\d+) requests in/.exec(report)?.[1]);
}

/** Resolves with the number of messages that have arrived. */
async function sendCalls(method: Method, { grpc }: Ports, seconds: number): Promise<number> {
  const body = join(temporaryDirectory('h2load'), 'body');
  writeFileSync(body, frameMessage(16));
  const headers = ['-H', 'content-type: application/grpc', '-H', 'te: trailers'];
  const url = `http://127.0.0.1:${grpc}/Bench/${method}`;
  const report = await runClient(
    'h2load',
    ['-c4', '-m8', `-D${seconds}`, '-d', body, ...headers, url],
    seconds,
  );

  // A gRPC error has the status 200 too, so only the missing messages show it.
  const { messages, bytes } = METHODS[method];
  const calls = Number(/(\d+) succeeded/.exec(report)?.[1]);
  const received = Number(/\((\d+)\) data/.exec(report)?.[1]) / (PREFIX_BYTES + bytes);
  const isComplete = received > 0 && received >= calls * messages;
  if (!isComplete || !report.includes(' 0 failed')) throw new Error(`calls of ${url} failed:\n${report}`);

  return received;
}
