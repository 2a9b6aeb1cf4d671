import { execFile } from 'node:child_process';
import { MUSTERCTL } from './programs.ts';

export type Ran = { readonly status: number; readonly stdout: string; readonly stderr: string };

/** Runs `access apply` with a file's text, or with an object as JSON. */
export function runAccessApply(endpoint: string, file: string | object, ...flags: string[]): Promise<Ran> {
  return new Promise((resolve) => {
    const args = [
      `--endpoints=${endpoint}`,
      '--command-timeout=60s',
      '--dial-timeout=60s',
      'access',
      'apply',
      '-',
      ...flags,
    ];
    execFile(MUSTERCTL, args, (error, stdout, stderr) =>
      resolve({ status: Number(error?.code ?? 0), stdout, stderr }),
    ).stdin?.end(typeof file === 'string' ? file : JSON.stringify(file));
  });
}

/** Like `runAccessApply`, but rejects unless it succeeds. */
export async function applyAccess(...args: Parameters<typeof runAccessApply>): Promise<Ran> {
  const ran = await runAccessApply(...args);
  if (ran.status !== 0) throw new Error(ran.stderr);
  return ran;
}
