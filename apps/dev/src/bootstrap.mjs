// It must run before anything is installed: plain JavaScript, no dependencies.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onNpmGone } from './npm-gone.mjs';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const PNPM = 'pnpm@10.34.9';
const INSTALL_STAMP = join(ROOT, 'node_modules/.muster-install');
const DASHBOARD = join(ROOT, 'apps/dashboard');
const DASHBOARD_STAMP = join(DASHBOARD, 'dist/.stamp');
/** What the built page is made of. */
const DASHBOARD_SOURCES = [
  'apps/dashboard/index.html',
  'apps/dashboard/vite.config.ts',
  'apps/dashboard/package.json',
  'apps/dashboard/public',
  'apps/dashboard/src',
  'packages/sign-in/src',
  'apps/dev/src/licenses.ts',
  'apps/dev/licenses',
  'packages/admission/src',
  'packages/base/src',
  'packages/contract/src',
  'packages/sdk/src',
  'packages/services/src',
  'pnpm-lock.yaml',
];

const [target, ...extra] = process.argv.slice(2);
/** What the scripts of package.json run, once everything is installed. */
const PROGRAMS = {
  start: 'apps/dev/src/start/main.ts',
  test: 'test/tools/runner/main.ts',
  'setup:interop': 'test/interop/setup/main.ts',
  bench: 'test/tools/bench/main.ts',
  neighbours: 'test/tools/neighbours/main.ts',
  fuzz: 'test/tools/fuzz/main.ts',
  sim: 'test/tools/sim/main.ts',
  'sim:calls': 'test/tools/sim/calls/main.ts',
  'sim:configs': 'test/tools/sim/configs/main.ts',
  'sim:fleet': 'test/tools/sim/fleet/main.ts',
  'sim:supervisor': 'test/tools/sim/supervisor/main.ts',
  'sim:verdicts': 'test/tools/sim/verdicts/main.ts',
  planted: 'test/tools/planted/main.ts',
  chaos: 'test/tools/chaos/main.ts',
  'power-cut': 'test/tools/power-cut/main.ts',
  coverage: 'test/tools/coverage/main.ts',
  release: 'apps/dev/src/release/main.ts',
  prepare: 'apps/dev/src/from-git/main.ts',
};
/**
 * Almost nothing outlives a simulation run. If a whole run fits into the young generation, the garbage collector has
 * little to copy, and parallel scavenging would only add waiting.
 */
const FLAGS = {
  sim: ['--min-semi-space-size=64', '--max-semi-space-size=64', '--no-parallel-scavenge'],
  'sim:verdicts': ['--min-semi-space-size=64', '--max-semi-space-size=64', '--no-parallel-scavenge'],
  'sim:fleet': ['--min-semi-space-size=64', '--max-semi-space-size=64', '--max-old-space-size=8192'],
};
if (!Object.hasOwn(PROGRAMS, target)) {
  console.error(`expected one of ${Object.keys(PROGRAMS).join(', ')}, got ${target ?? 'nothing'}`);
  process.exit(2);
}
if (Number(process.versions.node.split('.')[0]) < 26) {
  console.error(`Muster needs Node 26 or newer; this is ${process.versions.node}.`);
  process.exit(2);
}

// Each installation within a clone runs `prepare` too, but only another project needs what that builds.
const isStartedInClone = join(process.env.INIT_CWD ?? ROOT, sep).startsWith(ROOT);
if (target === 'prepare' && isStartedInClone) process.exit(0);

/** The program that runs now. They run one after another. */
let child;
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child?.kill(signal));
onNpmGone(() => process.kill(process.pid, 'SIGTERM'));

try {
  process.chdir(ROOT);
  await install();
  await buildDashboard();
  process.exitCode = await run(process.execPath, [...(FLAGS[target] ?? []), PROGRAMS[target], ...extra]);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}

/** Files below a directory, relative to the root, without what is generated or installed. */
function walk(path) {
  const absolute = join(ROOT, path);
  if (!existsSync(absolute)) return [];
  if (statSync(absolute).isFile()) return [path];
  return readdirSync(absolute, { withFileTypes: true }).flatMap((entry) => {
    if (entry.name.startsWith('.') || entry.name === 'node_modules' || entry.name === 'dist') return [];
    const below = relative('.', join(path, entry.name));
    return entry.isDirectory() ? walk(below) : [below];
  });
}

/** Installs when there is nothing, or when the lockfile is not the one that was installed from. */
async function install() {
  const wanted = hashFiles(['pnpm-lock.yaml', 'pnpm-workspace.yaml']);
  if (readStamp(INSTALL_STAMP) === wanted) return;
  console.log('Installing dependencies (the first time takes a minute)...');
  // pnpm 10.34 notes the optional packages that it skipped, and goes on skipping one that has become required.
  rmSync(join(ROOT, 'node_modules/.modules.yaml'), { force: true });
  const code = await run('npx', ['-y', PNPM, 'install', '--frozen-lockfile']);
  if (code !== 0)
    throw new Error(`The installation failed (${code}): see above. Is the npm registry reachable?`);
  writeFileSync(INSTALL_STAMP, wanted);
}

async function buildDashboard() {
  const wanted = hashFiles(DASHBOARD_SOURCES.flatMap(walk).filter((file) => !file.endsWith('.test.ts')));
  if (readStamp(DASHBOARD_STAMP) === wanted) return;
  console.log('Building the dashboard...');
  rmSync(join(DASHBOARD, 'dist'), { recursive: true, force: true });
  const vite = join(DASHBOARD, 'node_modules/vite/bin/vite.js');
  const config = join(DASHBOARD, 'vite.config.ts');
  const args = [vite, 'build', DASHBOARD, '--config', config, '--logLevel', 'warn'];
  const code = await run(process.execPath, args);
  if (code !== 0) throw new Error(`Building the dashboard failed (${code}): see above.`);
  mkdirSync(join(DASHBOARD, 'dist'), { recursive: true });
  writeFileSync(DASHBOARD_STAMP, wanted);
}

function readStamp(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

function hashFiles(files) {
  const hash = createHash('sha256');
  for (const file of [...files].sort())
    hash
      .update(`${file}\0`)
      .update(readFileSync(join(ROOT, file)))
      .update('\0');
  return hash.digest('hex');
}

/** Resolves with the program's exit code. */
function run(file, args) {
  child = spawn(file, args, { cwd: ROOT, stdio: 'inherit' });
  return new Promise((resolve) => {
    child.once('error', (error) => {
      console.error(`cannot run ${file}: ${error.message}`);
      resolve(127);
    });
    child.once('close', (code, signal) => resolve(code ?? 128 + constants.signals[signal]));
  });
}
