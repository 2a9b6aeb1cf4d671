/** Where a chaos run happens: namespaces of its own for network, mounts and processes, which end with it. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { debianProgram, skipWithout } from '../../support/debian.ts';

const WORLD = fileURLToPath(new URL('world.child.ts', import.meta.url));

/** Debian's own interpreter, whatever else is on the path. */
export const PYTHON = '/usr/bin/python3';
/** Shifts the wall clock of a process, as a file says, while it runs. */
export const FAKETIME = debianProgram('libfaketime') ?? '';

export type WorldOptions = {
  readonly seed: string;
  readonly members: number;
  readonly minutes: number;
  /** Kinds of faults by name; all of them when absent. */
  readonly faults?: readonly string[];
  /** The short scripted run instead of a random one. */
  readonly smoke: boolean;
  /** Holds disks, logs and histories. Made and removed by whoever asks for the run. */
  readonly dir: string;
};

/** Why it cannot run here, or `undefined`. */
export function cannotRun(): string | undefined {
  if (process.getuid?.() !== 0) return refused('namespaces take root');
  const absent = skipWithout('ip', 'strace', 'mkfs.ext4', 'python3', 'libfaketime');
  if (absent) return absent;
  const { status, stderr } = spawnSync('unshare', [...NAMESPACES, 'test', '-c', '/dev/net/tun']);
  return status === 0 ? undefined : refused(`no namespaces, or no /dev/net/tun: ${stderr}`);
}

/** In CI that is an error: a check that silently does not run is none. */
function refused(why: string): string {
  if (process.env.CI === 'true') throw new Error(`the chaos run cannot run: ${why}`);
  return why;
}

const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

/**
 * Starts the run. Everything in it dies with its first process, however that ends, and the kernel then takes its
 * networks, mounts and loop devices away; that process ends when the pipe to it closes, and so when this one is gone.
 */
export function startWorld(options: WorldOptions, output: 'inherit' | 'pipe'): ChildProcess {
  const args = [...NAMESPACES, process.execPath, WORLD, JSON.stringify(options)];
  return spawn('unshare', args, { stdio: ['pipe', output, output] });
}
