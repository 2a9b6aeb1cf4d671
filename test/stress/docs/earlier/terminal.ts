/** The shell into which a reader types an example. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { writeFiles } from '../../../support/config-commands.ts';
import { toPattern } from '../../../support/guide.ts';
import { NO_PROXY_VARIABLES } from '../../../support/musterd-proxy.ts';
import { plainEnv } from '../../../support/packed.ts';
import { MUSTERD } from '../../../support/programs.ts';

const TIMEOUT_MS = 180_000;
const BASH_FLAGS = ['-e', '-o', 'pipefail', '-c'];

/** A `server.js` that knows nothing of Muster, and answers with its variables. */
export const PLAIN_SERVER = `process.getBuiltinModule('http')
  .createServer((request, response) => response.end(JSON.stringify(process.env)))
  .listen(process.env.PORT);`;

/** It has an empty folder, and today's `musterd` on its path. Disposing of it kills what still runs. */
export class Terminal {
  readonly cwd: string = temporaryDirectory('earlier');
  readonly env: NodeJS.ProcessEnv;
  readonly #commands = temporaryDirectory('commands');
  readonly #children: Child[] = [];

  constructor(env: NodeJS.ProcessEnv = {}) {
    const plain = plainEnv();
    const PATH = [this.#commands, dirname(process.execPath), plain.PATH, '/usr/sbin'].join(delimiter);
    this.env = { ...plain, ...NO_PROXY_VARIABLES, PATH, ...env };
    this.addCommand('musterd', `'${process.execPath}' '${MUSTERD}'`);
  }

  addCommand(name: string, commandLine: string): void {
    writeFileSync(join(this.#commands, name), `#!/bin/sh\nexec ${commandLine} "$@"\n`, { mode: 0o755 });
  }

  /** Lets programs import the SDK, and the other packages that the tests have. */
  linkPackages(modules: string = join(ROOT, 'test/node_modules')): void {
    symlinkSync(modules, join(this.cwd, 'node_modules'));
  }

  write(files: Record<string, string | Uint8Array>): void {
    writeFiles(files, this.cwd);
  }

  read(file: string): string {
    return readFileSync(join(this.cwd, file), 'utf8');
  }

  /** Resolves with the standard output, and rejects if a command fails. */
  async run(script: string, input = ''): Promise<string> {
    return (await this.#execute(script, input)).stdout.trimEnd();
  }

  #execute(script: string, input = '') {
    const options = { cwd: this.cwd, env: this.env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
    const running = promisify(execFile)('bash', [...BASH_FLAGS, script], options);
    // A script need not read its input.
    running.child.stdin?.on('error', () => {}).end(input);
    return running;
  }

  /** Starts a script that keeps running. */
  start(script: string): Child {
    const child = new Child('bash', [...BASH_FLAGS, script], { cwd: this.cwd, env: this.env });
    this.#children.push(child);
    return child;
  }

  /** Runs the commands of a `console` block, and compares the output where it shows any. Resolves with all outputs. */
  async replay(session: string): Promise<string[]> {
    const outputs: string[] = [];
    for (const step of session.split(/^\$ /m).slice(1)) {
      const [command = '', ...shown] = step.trimEnd().split('\n');
      const { stdout, stderr } = await this.#execute(command);
      const output = stdout.trimEnd();
      // A page shows the standard error only where it matters.
      const isAsShown = [output, (stdout + stderr).trimEnd()].some((text) => toPattern(shown).test(text));
      assert(shown.length === 0 || isAsShown, `${command} printed:\n${stdout}${stderr}`);
      outputs.push(output);
    }
    return outputs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop('SIGKILL')));
  }
}

/** Starts an example's line `musterd FLAGS` with the registry at `port`, and waits until that serves. */
export async function startRegistry(terminal: Terminal, line: string, port: number): Promise<void> {
  const registry = terminal.start(`${line.trimEnd()} --port ${port} --local-proxy 0`);
  await registry.ready(async () => assert.match(registry.output, /To stop:/));
  terminal.env.MUSTER_ENDPOINTS = `http://127.0.0.1:${port}`;
}
