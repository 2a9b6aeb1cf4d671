/** Programs in four languages that call `xds:///…` over and over, and the gRPC server that answers them. */
import { execFile } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type handleUnaryCall, Server, ServerCredentials } from '@grpc/grpc-js';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { goProgram } from '../../support/go.ts';
import { javaProgram } from '../../support/java.ts';
import { grpcJsXdsProject } from '../../support/npm.ts';
import { MUSTERD } from '../../support/programs.ts';
import { pythonProgram } from '../../support/python.ts';
import type { Consumer, Served } from './world.ts';

const SOURCES = fileURLToPath(new URL('../../tools/foreign/xds-client/', import.meta.url));
const [go, python] = [goProgram('grpc-xds-1.83.2'), pythonProgram('python')];
const java = javaProgram('XdsCaller');
/** Round robin reaches each of a few instances in this many calls. */
const SAMPLE_CALLS = 8;

export const ORDERS = 'xds:///orders';
export const skip = go === undefined || python === undefined || java === undefined;

let script: Promise<string> | undefined;

async function placeScript(): Promise<string> {
  const path = join(await grpcJsXdsProject(), 'caller.js');
  cpSync(join(SOURCES, 'caller.js'), path);
  return path;
}

const COMMANDS = {
  'grpc-go': async () => [go as string],
  grpcio: async () => [python as string, join(SOURCES, 'caller.py')],
  'grpc-java': async () => java as string[],
  async 'grpc-js'() {
    return [process.execPath, await (script ??= placeScript())];
  },
};

type Library = keyof typeof COMMANDS;

/** One process. An answer is the id of an instance, or `!` with a status code and its text. */
export class Caller implements Consumer {
  readonly name: string;
  readonly child: Child;
  /** Every failed call of `ORDERS` so far, with or without a header. */
  readonly failures: string[] = [];
  readonly #answers = new EventEmitter().setMaxListeners(0);

  constructor(name: string, child: Child) {
    this.name = name;
    this.child = child;
    createInterface(child.process.stdout as Readable).on('line', (line) => {
      const [, target = '', answer = ''] = /^(\S+) (.*)/.exec(line) ?? [];
      if (target.split('#')[0] === ORDERS && answer.startsWith('!')) this.failures.push(answer);
      this.#answers.emit(target, answer);
    });
  }

  /** Resolves with the next answers. */
  async next(count: number, target = ORDERS): Promise<string[]> {
    const answers: string[] = [];
    const { promise, resolve, reject } = Promise.withResolvers<string[]>();
    const timer = setTimeout(
      () => reject(new Error(`${this.name} has gone silent: ${this.child.output.slice(-2000)}`)),
      60_000,
    );
    const take = (answer: string) => {
      timer.refresh();
      if (answers.push(answer) === count) resolve([...answers]);
    };
    this.#answers.on(target, take);
    return promise.finally(() => {
      clearTimeout(timer);
      this.#answers.off(target, take);
    });
  }

  /** Resolves with the next answers of the first target, which is called without pauses meanwhile. */
  burst(count: number): Promise<string[]> {
    this.child.process.stdin?.write(`${count}\n`);
    return this.next(count);
  }

  /** Without instances, every call must fail with UNAVAILABLE. */
  readonly sees = async (target = ORDERS): Promise<string[]> => {
    const answers = await this.next(SAMPLE_CALLS, target);
    return answers.every((answer) => answer.startsWith('! 14 ')) ? [] : [...new Set(answers)].sort();
  };
}

type CallerOptions = {
  readonly targets?: readonly string[];
  readonly libraries?: readonly Library[];
  /** For `musterd init xds`. */
  readonly env?: NodeJS.ProcessEnv;
};

/** Starts callers with the bootstrap file that `musterd init xds URL` writes in a folder named `shop`. */
export async function startCallers(url: string, options: CallerOptions = {}) {
  const { targets = [ORDERS], libraries = Object.keys(COMMANDS) as Library[] } = options;
  // Blocking here would stall the instances of the tests that run beside this one, whose drains then give up.
  const { stdout: said } = await promisify(execFile)(process.execPath, [MUSTERD, 'init', 'xds', url], {
    cwd: temporaryDirectory('shop'),
    env: { ...process.env, ...options.env },
    encoding: 'utf8',
  });
  const [, variable = '', path] = /(\w+)=(.*)$/m.exec(said) ?? [];
  const env = { [variable]: path, no_grpc_proxy: '*', http_proxy: '', https_proxy: '', HTTPS_PROXY: '' };
  const commands = await Promise.all(libraries.map((library) => COMMANDS[library]()));
  const callers = commands.map(
    ([program = '', ...args], i) =>
      new Caller(libraries[i] as string, new Child(program, [...args, ...targets], { env, stdin: 'pipe' })),
  );
  const stop = async () => void (await Promise.all(callers.map(({ child }) => child.stop('SIGKILL'))));
  return Object.assign(callers, { [Symbol.asyncDispose]: stop });
}

/** Answers each call with the id. */
export async function serveGrpc(id: string, host: string): Promise<Served> {
  const text = { to: (value: string) => Buffer.from(value), from: (bytes: Buffer) => bytes };
  const who = {
    path: '/shop.Orders/Who',
    ...{ requestStream: false, requestSerialize: text.to, requestDeserialize: text.from },
    ...{ responseStream: false, responseSerialize: text.to, responseDeserialize: text.from },
  };
  let isStopped = false;
  const answer: handleUnaryCall<Buffer, string> = (_, done) =>
    isStopped ? done({ code: 13, details: `${id} was called after it had stopped` }) : done(null, id);
  const server = new Server();
  server.addService({ who }, { who: answer });
  const port = await promisify(server.bindAsync.bind(server))(
    `${host}:0`,
    ServerCredentials.createInsecure(),
  );
  // After a GOAWAY, gRPC would send its calls elsewhere even if Muster had told it nothing.
  return { port, stop: async () => void (isStopped = true), kill: () => server.forceShutdown() };
}
