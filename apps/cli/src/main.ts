import { readFileSync } from 'node:fs';
import { rawText, SAME_SIGNAL_MS } from '@muster/base';
import type { ConnectSpec, FindLogin } from './client/connect.ts';
import { createDrainWait } from './process/io.ts';
import { type Guard, run } from './run.ts';

/** 128 plus the signal's number: how a shell shows a program that a signal ended. */
const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

/**
 * Runs musterd ctl as a process. The first signal lets the command clean up, for example release a lock; the second ends
 * it at once, unless a child program runs. Child programs inherit the real environment, not `env`.
 */
export async function main(
  env: NodeJS.ProcessEnv = process.env,
  guard?: Guard,
  credentials?: ConnectSpec['credentials'],
  findLogin?: FindLogin,
): Promise<void> {
  const stop = new AbortController();
  let bySignal: number | undefined;
  let signalledMs = Number.NEGATIVE_INFINITY;
  for (const signal of Object.keys(SIGNALS) as (keyof typeof SIGNALS)[]) {
    process.on(signal, () => {
      if (performance.now() - signalledMs < SAME_SIGNAL_MS) return;
      signalledMs = performance.now();
      // `runProgram` is the other listener.
      if (bySignal !== undefined && process.listenerCount(signal) === 1) process.exit(SIGNALS[signal]);
      bySignal = SIGNALS[signal];
      stop.abort();
    });
  }
  // Unless they are ignored, SIGUSR1 opens Node's debugger to every local user, and the others end the process.
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const) process.on(signal, () => {});
  // A reader that went away, as `head` does, ends the output and so the command.
  process.stdout.on('error', (error: NodeJS.ErrnoException) =>
    process.exit(error.code === 'EPIPE' ? 141 : 1),
  );
  const code = await run({
    name: env.MUSTERCTL_NAME || 'musterctl',
    argv: givenArguments(),
    io: {
      out: (chunk) => void process.stdout.write(chunk),
      err: (chunk) => void process.stderr.write(chunk),
      drained: createDrainWait(process.stdout),
      env,
      get stdin() {
        return process.stdin;
      },
      outIsTerminal: process.stdout.isTTY === true,
      errIsTerminal: process.stderr.isTTY === true,
    },
    signal: stop.signal,
    guard,
    credentials,
    findLogin,
  });
  await Promise.all([flushed(process.stdout), flushed(process.stderr)]);
  // Exit explicitly, so that an idle socket cannot keep the process alive.
  process.exit(bySignal !== undefined && code === 0 ? bySignal : code);
}

/** Keys and values may be any bytes, but Node replaces invalid UTF-8 with U+FFFD. On Linux, /proc has the bytes. */
function givenArguments(): string[] {
  const given = process.argv.slice(2);
  if (process.platform !== 'linux' || !given.some((argument) => argument.includes('\ufffd'))) return given;
  const all = readFileSync('/proc/self/cmdline', 'latin1').split('\0').slice(0, -1);
  return all.slice(-given.length).map((argument) => rawText(Buffer.from(argument, 'latin1')));
}

function flushed(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => void stream.write('', () => resolve()));
}
