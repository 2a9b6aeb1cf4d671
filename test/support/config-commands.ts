/** Runs `ctl config` as a process, beside instances that read what it writes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Ran } from './access.ts';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { MUSTERCTL } from './programs.ts';
import { until } from './until.ts';

const READER = fileURLToPath(new URL('config-reader.child.ts', import.meta.url));

type RunOptions = { readonly input?: string | Uint8Array; readonly env?: Readonly<Record<string, string>> };

/** `flags` are given to every command, as for a login. */
export function createCommands(endpoints: readonly string[], ...flags: readonly string[]) {
  const common = [`--endpoints=${endpoints}`, '--command-timeout=30s', '--dial-timeout=30s', ...flags];

  const run = (args: readonly string[], { input = '', env }: RunOptions = {}) =>
    new Promise<Ran>((resolve) => {
      const options = { env: { ...process.env, ...env }, timeout: 150_000, maxBuffer: 16_000_000 };
      const child = execFile(MUSTERCTL, [...common, ...args], options, (error, stdout, stderr) =>
        resolve({ status: error ? Number(error.code ?? -1) : 0, stdout, stderr }),
      );
      child.stdin?.on('error', () => {}).end(input);
    });

  /** Rejects unless the verb of `config` succeeds. */
  const succeed = async (args: readonly string[], options?: RunOptions) => {
    const ran = await run(['config', ...args], options);
    assert.equal(ran.status, 0, ran.stderr);
    return ran;
  };

  return {
    run,
    succeed,
    /** Resolves with the standard output of a verb of `config` that succeeds. */
    config: async (...args: string[]) => (await succeed(args)).stdout,
    json: async (...args: string[]) => JSON.parse((await succeed([...args, '-w', 'json'])).stdout),
    /** Resolves with the standard error of a verb of `config` that ends with `status`. */
    async fail(status: number, args: readonly string[], options?: RunOptions) {
      const ran = await run(['config', ...args], options);
      assert.equal(ran.status, status, ran.stderr);
      return ran.stderr;
    },
    start: (...args: string[]) => new Child(MUSTERCTL, [...common, 'config', ...args]),
  };
}

export type Commands = ReturnType<typeof createCommands>;

/** Writes files by their paths, and returns their folder. */
export function writeFiles(
  files: Record<string, string | Uint8Array>,
  folder = temporaryDirectory('config'),
): string {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return folder;
}

/** Starts the instances `NAME-1` and so on of the service `name`, which read the configuration of that name, or else `config`. */
export async function startReaders(
  t: TestContext,
  endpoints: readonly string[],
  {
    name,
    count = 3,
    config = name,
  }: { readonly name: string; readonly count?: number; readonly config?: string },
): Promise<Child[]> {
  const readers = Array.from(
    { length: count },
    (_, i) => new Child(process.execPath, [READER, `${endpoints}`, name, `${name}-${i + 1}`, config]),
  );
  t.after(() => Promise.all(readers.map((reader) => reader.stop('SIGKILL'))));

  await until(() => {
    for (const { output } of readers) assert.match(output, /^has /m);
  });
  return readers;
}

/** Returns the page sizes that a reader has had, in order. */
export const listPageSizes = ({ output }: Child): number[] =>
  [...output.matchAll(/^has (-?\d+)$/gm)].map(([, size]) => Number(size));
