import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { cpuSeconds, type Node } from './servers.ts';

const run = promisify(execFile);

type GrpcLoad<D extends DescMessage> = {
  readonly h2load: string;
  readonly node: Pick<Node, 'url' | 'pid'>;
  /** `/service/method`. */
  readonly path: string;
  readonly schema: D;
  readonly request: MessageInitShape<D>;
  readonly connections: number;
  /** Calls at a time on each connection. */
  readonly streams: number;
  readonly seconds: number;
};

type GrpcRate = {
  readonly perSecond: number;
  /** The CPU time of all the server's threads. It equals microseconds per call. */
  readonly cpuSecondsPerMillion: number;
};

/** Repeats one call. Rejects if any of them fails. */
export async function grpcLoad<D extends DescMessage>(load: GrpcLoad<D>): Promise<GrpcRate> {
  const { url, pid } = load.node;
  const directory = temporaryDirectory('h2load');
  try {
    const message = toBinary(load.schema, create(load.schema, load.request));
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(message.length, 1);
    const body = join(directory, 'body');
    writeFileSync(body, Buffer.concat([prefix, message]));
    const succeededBefore = await succeeded(url, load.path);
    const cpuBefore = cpuSeconds(pid);
    const { stdout } = await run(load.h2load, [
      ...['-D', String(load.seconds), '-d', body, '-c', String(load.connections), '-m', String(load.streams)],
      ...['-H', 'content-type: application/grpc', '-H', 'te: trailers', `${url}${load.path}`],
    ]);
    const cpu = cpuSeconds(pid) - cpuBefore;
    const calls = Number(/ (\d+) succeeded,/.exec(stdout)?.[1]);
    const rate = Number(/finished in \S+, ([\d.]+) req\/s/.exec(stdout)?.[1]);
    if (!(rate > 0) || !/ 0 failed, 0 errored, 0 timeout/.test(stdout)) {
      throw new Error(`calls of ${load.path} failed:\n${stdout}`);
    }
    const refused = calls - ((await succeeded(url, load.path)) - succeededBefore);
    if (refused > 0) throw new Error(`${refused} of ${calls} calls of ${load.path} ended with a gRPC error`);
    return { perSecond: rate, cpuSecondsPerMillion: (cpu * 1e6) / calls };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Asks the server how many calls ended with OK. h2load sees only HTTP's status, which is 200 for a gRPC error too. */
async function succeeded(url: string, path: string): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  const labels = ['grpc_code="OK"', `grpc_method="${path.split('/').at(-1)}"`];
  const line = metrics
    .split('\n')
    .find(
      (one) => one.startsWith('grpc_server_handled_total') && labels.every((label) => one.includes(label)),
    );
  return Number(line?.split(' ').at(-1) ?? 0);
}
