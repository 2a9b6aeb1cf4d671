import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const LISTER = new URL('./list-loaded.child.ts', import.meta.url).href;

export type Loaded = {
  readonly stdout: string;
  /** The URLs of the files of code. */
  readonly files: readonly string[];
  /** Node's own modules, such as `tls` and `internal/deps/undici/undici`. */
  readonly builtins: readonly string[];
};

/** Runs Node with `args`, and resolves with what the process has loaded. Rejects if it fails. */
export async function listLoaded(args: readonly string[], env: NodeJS.ProcessEnv): Promise<Loaded> {
  const options = { env: { ...process.env, ...env }, timeout: 60_000 };
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    ['--import', LISTER, ...args],
    options,
  );
  return { stdout, ...JSON.parse(stderr.trimEnd().split('\n').at(-1) as string) };
}
