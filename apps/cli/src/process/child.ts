import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { CommandFailure } from './failure.ts';
import { aborted } from './pause.ts';
import { ProcessTree, signalAll } from './process-tree.ts';
import { WatchedProgram } from './watchdog.ts';

/** How long processes get to act on one signal before a stronger one follows. */
const GRACE_MS = 2_000;
const LOOK_EVERY_MS = 100;
/** A terminal sends these to the program by itself, so they are passed on only if there is none. */
const OF_TERMINAL = ['SIGINT', 'SIGHUP', 'SIGQUIT'] as const;
const PASSED_ON = ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const;

/** What a program may only run under, such as a lock. */
type Permit = {
  readonly lost: AbortSignal;
  /** If this process is killed, the program must have ended within this time. */
  readonly endWithinMs: number;
};

/**
 * Runs a program with this process's streams and extra variables. Failures are worded as in etcdctl. Meanwhile signals
 * are the program's business and do not end this process. If one was sent to stop the program, or has killed it, this also
 * waits for what the program has started, because a shell that dies leaves its commands running.
 * If this process is killed, a watchdog ends them all.
 */
export async function runProgram(
  [file, ...args]: readonly [string, ...string[]],
  variables: Readonly<Record<string, string>>,
  permit?: Permit,
): Promise<void> {
  const program = new WatchedProgram(Math.min(GRACE_MS, permit?.endWithinMs ?? GRACE_MS));
  const tree = new ProcessTree(program.id);
  let stoppedBy: NodeJS.Signals | undefined;
  const look = () => tree.look(child.exitCode === null && child.signalCode === null ? child.pid : undefined);
  const onSignal = (signal: NodeJS.Signals) => {
    if (!PASSED_ON.some((listed) => listed === signal)) {
      stoppedBy = signal;
      look();
    }
    if (!OF_TERMINAL.some((listed) => listed === signal) || !hasTerminal()) child.kill(signal);
  };
  const signals = ['SIGTERM', ...OF_TERMINAL, ...PASSED_ON] as const;
  const child = program.spawn(file, args, { stdio: 'inherit', env: { ...process.env, ...variables } });
  for (const signal of signals) process.on(signal, onSignal);
  try {
    const ended = waitForFailure(child);
    await Promise.race([ended, ...(permit ? [aborted(permit.lost)] : [])]);
    if (stoppedBy || child.signalCode || permit?.lost.aborted) {
      const isCleaningUp = OF_TERMINAL.some((listed) => listed === (stoppedBy ?? child.signalCode));
      await endAll(look, isCleaningUp ? GRACE_MS : 0, permit?.lost);
    }
    const failure = await ended;
    if (failure) throw failure;
  } finally {
    program.release();
    for (const signal of signals) process.off(signal, onSignal);
  }
}

/** Sends SIGTERM after `patienceMs`, and waits for the end. SIGKILL follows only once the permit is lost. */
async function endAll(
  look: () => number[],
  patienceMs: number,
  lost: AbortSignal | undefined,
): Promise<void> {
  const waitWhile = async (isPatient: () => boolean) => {
    while (isPatient() && look().length > 0) await sleep(LOOK_EVERY_MS);
  };
  const termAt = performance.now() + patienceMs;
  await waitWhile(() => !lost?.aborted && performance.now() < termAt);
  signalAll(look(), 'SIGTERM');
  await waitWhile(() => !lost?.aborted);
  const killAt = performance.now() + GRACE_MS;
  await waitWhile(() => performance.now() < killAt);
  while (signalAll(look(), 'SIGKILL') > 0) await sleep(LOOK_EVERY_MS);
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

/** Resolves when the program has ended, with `undefined` if it succeeded. */
function waitForFailure(child: ChildProcess): Promise<CommandFailure | undefined> {
  return new Promise((resolve) => {
    child.on('error', (error: NodeJS.ErrnoException) => {
      // A signal that could not be sent is reported here too, and the program runs on.
      if (child.pid !== undefined) return;
      const reason = error.code === 'ENOENT' ? 'executable file not found in $PATH' : error.message;
      resolve(new CommandFailure(`exec: ${JSON.stringify(child.spawnfile)}: ${reason}`));
    });
    child.once('exit', (code, signal) => {
      if (code === null) resolve(new CommandFailure(`signal: ${signal}`));
      else resolve(code === 0 ? undefined : new CommandFailure(`exit status ${code}`, code));
    });
  });
}
