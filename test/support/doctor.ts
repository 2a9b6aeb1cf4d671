import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { MUSTERD } from './programs.ts';

export type Report = {
  readonly findings: readonly { check: string; problem: string; remedy: string }[];
  readonly skipped: readonly { check: string; reason: string }[];
  readonly notes: readonly { check: string; note: string }[];
  readonly passed: readonly string[];
  readonly versions: readonly { member: string; version: string; commit: string }[];
};

/** The flags with which a busy machine is not taken for a slow disk, or for a member that is down. */
export const PATIENT = ['--max-sync-duration=8s', '--dial-timeout=5s', '--command-timeout=30s'];

export function runMusterd(args: readonly string[], env: NodeJS.ProcessEnv, cwd?: string) {
  return new Promise<{ status: unknown; stdout: string; stderr: string }>((resolve) => {
    const options = { env: { ...process.env, ...env }, cwd };
    execFile(process.execPath, [MUSTERD, ...args], options, (error, stdout, stderr) =>
      resolve({ status: error?.code ?? 0, stdout, stderr }),
    );
  });
}

export async function runDoctor(env: NodeJS.ProcessEnv, ...flags: readonly string[]) {
  const { status, stdout, stderr } = await runMusterd(['doctor', '-w', 'json', ...PATIENT, ...flags], env);
  assert.notEqual(stdout, '', stderr);
  return { status, stderr, ...(JSON.parse(stdout) as Report) };
}

/** Runs the command with which a message says to publish a plain key, in a shell. */
export async function runRemedy(message: string, env: NodeJS.ProcessEnv): Promise<void> {
  const command = /publish it with: (.*--format json)/.exec(message)?.[1] ?? assert.fail(message);
  const script = `musterd() { '${process.execPath}' '${MUSTERD}' "$@"; }; ${command}`;
  await promisify(execFile)('sh', ['-c', script], { env: { ...process.env, ...env } });
}

/** Asserts that there are these findings and no others. A pattern is matched against `check: problem remedy`. */
export function assertFindings(report: Report & { status: unknown }, ...expected: readonly RegExp[]): void {
  const found = report.findings.map(({ check, problem, remedy }) => `${check}: ${problem} ${remedy}`);
  assert.equal(found.length, expected.length, JSON.stringify(report, null, 1));
  for (const [i, pattern] of expected.entries()) assert.match(found[i] as string, pattern);
  assert.equal(report.status, expected.length > 0 ? 1 : 0);
}

/** Asserts that a check has given this reason for not being made, and has not passed. */
export function assertSkipped({ skipped, passed }: Report, check: string, reason: RegExp): void {
  assert.match(skipped.flatMap((one) => (one.check === check ? one.reason : [])).join('\n'), reason);
  assert.ok(!passed.includes(check));
}

/** Returns the variables with which the clock of a Node program is ahead. */
export const advanceClock = (days: number) => ({
  NODE_OPTIONS: `--import=data:text/javascript,const{now}=Date;Date.now=()=>now()+${days}*864e5`,
});
