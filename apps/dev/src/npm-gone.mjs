// This runs before anything is installed, like `bootstrap.mjs`: plain JavaScript, no dependencies.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const LOOK_EVERY_MS = 500;
/** Between npm and a script there are a shell and perhaps a launcher. */
const LEVELS_MAX = 5;
const NPM = /\b(npm|pnpm|yarn|bun)\b/;

/**
 * Calls back when the npm that runs this script, or a shell in between, has exited. A signal sent only to npm never
 * reaches this process, so everything that the script started would otherwise keep running.
 */
export function onNpmGone(callback) {
  if (process.env.npm_lifecycle_event === undefined || process.platform === 'win32') return;
  const above = [];
  for (let pid = process.ppid; ;) {
    const found = above.length < LEVELS_MAX && pid > 1 ? readProcess(pid) : undefined;
    // The script has npm's environment but was not started by npm.
    if (found === undefined) return;
    above.push(pid);
    if (NPM.test(found.command) && !found.command.includes('bootstrap.mjs')) break;
    pid = found.parent;
  }
  const timer = setInterval(() => {
    if (above.every(isAlive)) return;
    clearInterval(timer);
    callback();
  }, LOOK_EVERY_MS);
  timer.unref();
}

function readProcess(pid) {
  try {
    // The name in parentheses may hold anything, also parentheses.
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const parent = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]);
    return { parent, command: readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ') };
  } catch {
    const { stdout } = spawnSync('ps', ['-o', 'ppid=,args=', '-p', String(pid)], { encoding: 'utf8' });
    const [, parent, command] = /^\s*(\d+)\s+(.*)/.exec(stdout ?? '') ?? [];
    return command === undefined ? undefined : { parent: Number(parent), command };
  }
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM means that the process exists and belongs to another user.
    return error.code === 'EPERM';
  }
}
