import { spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

/**
 * Returns the path of a program from a Debian package, installing it if permitted. If it is unavailable, this warns and
 * returns `undefined`. In CI it throws instead, so that no check is silently skipped.
 */
export function debianProgram(program: string, pkg: string): string | undefined {
  return ensured(program, pkg, () => which(program));
}

/** Like `debianProgram`, for any file given by its absolute path. */
export function debianFile(path: string, pkg: string): string | undefined {
  return ensured(path, pkg, () => (existsSync(path) ? path : undefined));
}

function ensured(what: string, pkg: string, find: () => string | undefined): string | undefined {
  const found = find();
  if (found !== undefined) return found;
  if (process.getuid?.() === 0) {
    install(pkg);
    const installed = find();
    if (installed !== undefined) return installed;
  }
  const text = `${what} is missing: install Debian's package ${pkg} (apt-get install -y ${pkg})`;
  if (process.env.CI === 'true') throw new Error(text);
  console.error(`SKIPPED: ${text}`);
  return undefined;
}

function which(program: string): string | undefined {
  for (const dir of (process.env.PATH ?? '').split(delimiter)) {
    const path = join(dir, program);
    try {
      accessSync(path, constants.X_OK);
      return path;
    } catch {
      // Not in this directory.
    }
  }
  return undefined;
}

/** How long a machine that could not reach Debian's servers is not asked to try again. */
const OFFLINE_MINUTES = 10;

/**
 * Downloads have a timeout, but the installation has none, so that no package is left half installed. `$1` is the
 * package, and `$2` a file that marks the machine as offline.
 */
const INSTALL = `
apt() { LC_ALL=C apt-get -qq -o DPkg::Lock::Timeout=120 -o Acquire::Retries=1 -o Acquire::http::Timeout=15 "$@"; }
fetch() { apt install -y --no-install-recommends --download-only "$1"; }
export -f apt fetch
test -z "$(find "$2" -mmin -${OFFLINE_MINUTES} 2>/dev/null)" || exit 1
said=$(timeout 60 bash -c 'apt update 2>&1')
case $?$said in
124*) offline=1 ;;
# One source of several may be broken.
0) ;;
*) timeout 60 bash -c 'fetch "$0"' "$1" || offline=1 ;;
esac
if [ -n "$offline" ]; then touch "$2"; exit 1; fi
timeout 600 bash -c 'fetch "$0"' "$1" || exit 1
apt install -y --no-install-recommends "$1"`;

/** Takes a machine-wide lock, because test files run in parallel. */
function install(pkg: string): void {
  const lock = join(tmpdir(), 'muster-apt.lock');
  spawnSync('flock', [lock, 'bash', '-c', INSTALL, 'bash', pkg, join(tmpdir(), 'muster-apt.offline')], {
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    stdio: 'ignore',
  });
}
