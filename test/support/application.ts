/** `musterd up` in a project of its own. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { orElse } from '@muster/base';
import { PROGRAM } from './application.fixture.ts';
import { atExit, temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { getLocalhost } from './localhost.ts';
import { awaitOutput, NO_PROXY_VARIABLES } from './musterd-proxy.ts';
import { portsInARow } from './ports.ts';
import { MUSTERD } from './programs.ts';

/** The command of the program in `application.fixture.ts`. */
export const COMMAND = `'${process.execPath}' program.cjs`;

export class Project {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** The words that start `musterd`. */
  musterd = [process.execPath, MUSTERD];
  /** The registry of the project has this port and the next, and the proxy the one after those. */
  readonly #port: number;
  readonly #marker = `TEST_PROJECT=${crypto.randomUUID()}`;

  private constructor(cwd: string, port: number, env: NodeJS.ProcessEnv) {
    this.cwd = cwd;
    this.#port = port;
    this.env = {
      ...NO_PROXY_VARIABLES,
      MUSTER_ENDPOINTS: '',
      ...env,
      TEST_PROJECT: this.#marker.split('=')[1],
    };
    writeFileSync(join(cwd, 'program.cjs'), PROGRAM);
    atExit(() => this[Symbol.dispose]());
  }

  static async create(env: NodeJS.ProcessEnv = {}, cwd = temporaryDirectory('up')): Promise<Project> {
    return new Project(cwd, await portsInARow(3), env);
  }

  get registry(): string {
    return this.env.MUSTER_ENDPOINTS || `http://127.0.0.1:${this.#port}`;
  }

  get proxyPort(): number {
    return this.#port + 2;
  }

  /** The flags that keep the registry and the proxy off the usual ports. */
  get portFlags(): string[] {
    return [
      ...(this.env.MUSTER_ENDPOINTS ? [] : [`--port=${this.#port}`]),
      `--local-proxy=${this.proxyPort}`,
    ];
  }

  /** Writes `muster.yaml`. A service without a command runs the fixture. */
  write(services: Readonly<Record<string, object>>): void {
    const entries = Object.entries(services).map(([name, fields]) => [name, { command: COMMAND, ...fields }]);
    writeFileSync(
      join(this.cwd, 'muster.yaml'),
      JSON.stringify({ services: Object.fromEntries(entries) }, null, 1),
    );
  }

  spawn(...args: string[]): Child {
    const [file = '', ...first] = this.musterd;
    return new Child(file, [...first, ...args], { cwd: this.cwd, env: this.env });
  }

  /** Resolves when all services serve. */
  async up(...args: string[]): Promise<Child> {
    const child = this.spawn('up', ...this.portFlags, ...args);
    await awaitOutput(child, /All services are up:[\s\S]*The console: .*\n/);
    return child;
  }

  /** Runs a command to its end. */
  command(...args: string[]): Promise<{ readonly status: number; readonly output: string }> {
    const [file = '', ...first] = this.musterd;
    const options = {
      cwd: this.cwd,
      env: { ...process.env, ...this.env },
      timeout: 150_000,
      killSignal: 'SIGKILL' as const,
    };
    return new Promise((resolve) =>
      execFile(file, [...first, ...args], options, (error, stdout, stderr) =>
        resolve({ status: error ? Number(error.code ?? -1) : 0, output: stdout + stderr }),
      ),
    );
  }

  /** Returns the process ids that `musterd ps` shows for a service's serving instances. */
  async listPids(service: string): Promise<number[]> {
    const { output } = await this.command('ps');
    return [...output.matchAll(new RegExp(`^${service} +\\S+ +(\\d+) +serving`, 'gm'))].map(([, pid]) =>
      Number(pid),
    );
  }

  /** Resolves with the JSON of a successful response through the proxy. */
  async get(host: string, path = '/') {
    const { status, text } = await getLocalhost(`http://${host}.localhost:${this.proxyPort}${path}`);
    assert.equal(status, 200, text);
    return JSON.parse(text || '{}');
  }

  /** Calls at a steady rate until `stop`, which resolves with the failures. */
  keepCalling(call: () => Promise<unknown>, pauseMs = 10) {
    const failures: string[] = [];
    let isCalling = true;
    const calls = new Set<Promise<unknown>>();
    const counts = { calls: 0 };
    const loop = (async () => {
      for (; isCalling; await sleep(pauseMs, undefined, { ref: false })) {
        if (calls.size >= 64) continue;
        const made = call().catch((error) => failures.push(String(error)));
        calls.add(made);
        void made.then(() => calls.delete(made) && counts.calls++);
      }
      await Promise.all(calls);
      return failures;
    })();
    const stop = () => {
      isCalling = false;
      return loop;
    };
    return { counts, stop };
  }

  /** Lists the command lines of all processes that were started for this project, by their ids. */
  listProcesses(): Map<number, string> {
    const read = (pid: string, name: string) =>
      orElse(() => readFileSync(`/proc/${pid}/${name}`, 'latin1'), '');
    const pids = readdirSync('/proc').filter(
      (pid) => /^\d+$/.test(pid) && read(pid, 'environ').includes(this.#marker),
    );
    return new Map(pids.map((pid) => [Number(pid), read(pid, 'cmdline').replaceAll('\0', ' ')]));
  }

  [Symbol.dispose](): void {
    for (const pid of this.listProcesses().keys()) orElse(() => process.kill(pid, 'SIGKILL'), false);
  }
}
