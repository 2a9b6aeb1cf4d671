// It must run before anything is installed: plain JavaScript, Node 20 or newer, no dependencies.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { setPriority, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onNpmGone } from './npm-gone.mjs';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const NODE = join(ROOT, 'node_modules/node/bin/node');
/** Runs in addition to the usual reporter. */
const REPORTER = new URL('./test-report.mjs', import.meta.url).href;
const PNPM = 'pnpm@10.34.9';
const INSTALL_STAMP = join(ROOT, 'node_modules/.muster-install');
const DASHBOARD = join(ROOT, 'apps/dashboard');
const DASHBOARD_STAMP = join(DASHBOARD, 'dist/.stamp');
/** What the built page is made of. */
const DASHBOARD_SOURCES = [
  'apps/dashboard/index.html',
  'apps/dashboard/vite.config.ts',
  'apps/dashboard/package.json',
  'apps/dashboard/src',
  'packages/base/src',
  'packages/contract/src',
  'packages/sdk/src',
];
const UNIT_CONCURRENCY = 2;
/** Whole systems in one process, and tests of the repository itself: they start nothing and run with the unit tests. */
const IN_PROCESS =
  /^test\/(chaos\/oracles|coverage|linearizability|planted|power-cut\/crash-disk|sim|soak\/(judge|trend|watching)|tidy)/;
/** Third-party programs with short timeouts. They get priority over the unit tests that run alongside. */
const PUNCTUAL = /^test\/acceptance/;
/** A `nice` value. */
const YIELDING = 10;
/** Tests that measure have the processors for themselves ... */
const MEASURING =
  /^test\/(bench|crash\/(calls|gap|starved|stopped-leader)|e2e\/(dashboard|main-job|sdk-registration)|packed\/(musterd|test-kit)|proxies|soak)/;
const MEASURING_CONCURRENCY = 1;
/** ... and the others wait most of the time, for other programs or for leases to end. */
const WHOLE_CONCURRENCY = 3;
const TEST_TIMEOUT_MS = 480_000;
/** The test timeout does not end a file whose process stays alive. This one aborts the whole step. */
const STEP_TIMEOUT_MS = 1_500_000;
/** How many of the slowest files are listed at the end. */
const SLOWEST = 12;
/** The bundled programs for whole-system tests go here, where their unbundled dependencies can be resolved. */
const TEST_PROGRAMS = join(ROOT, 'apps/musterd/dist/programs');
/** The compile cache for tests and their members. Without it, most tests spend half their time loading code. */
const COMPILED = join(ROOT, 'node_modules/.muster-compiled');

const [target, ...extra] = process.argv.slice(2);
/** Longer hunts and measurements, each a program of its own. */
const PROGRAMS = {
  bench: 'test/bench/main.ts',
  neighbours: 'test/neighbours/main.ts',
  fuzz: 'test/fuzz/main.ts',
  sim: 'test/sim/main.ts',
  planted: 'test/planted/main.ts',
  chaos: 'test/chaos/main.ts',
  soak: 'test/soak/main.ts',
  'power-cut': 'test/power-cut/main.ts',
  coverage: 'test/coverage/main.ts',
  release: 'apps/dev/src/release/main.ts',
};
/**
 * Almost nothing outlives a simulation run. If a whole run fits into the young generation, the garbage collector has
 * little to copy, and parallel scavenging would only add waiting.
 */
const FLAGS = {
  sim: ['--min-semi-space-size=64', '--max-semi-space-size=64', '--no-parallel-scavenge'],
};
const programs = Object.fromEntries(
  Object.entries(PROGRAMS).map(([name, file]) => [name, () => program(file, FLAGS[name])]),
);
const targets = { start, test, ...programs };
const run = targets[target];
if (!run) {
  console.error(`expected one of ${Object.keys(targets).join(', ')}, got ${target ?? 'nothing'}`);
  process.exit(2);
}
if (Number(process.versions.node.split('.')[0]) < 20) {
  console.error(`Muster needs Node 20 or newer to start; this is ${process.versions.node}.`);
  process.exit(2);
}

const children = new Set();
const failedSteps = [];
/** A directory with one report of failures and durations per test run. */
let reports;
let reportCount = 0;
process.on('exit', () => reports && rmSync(reports, { recursive: true, force: true }));
let stopping = false;
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => {
    stopping = true;
    for (const child of children) child.kill(signal);
  });
onNpmGone(() => process.kill(process.pid, 'SIGTERM'));

try {
  process.exitCode = await run();
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}

async function start() {
  await prepare();
  return node(['apps/demo/src/main.ts', ...extra]);
}

async function program(file, flags = []) {
  await prepare();
  return node([...flags, file, ...extra]);
}

/** With files among the arguments only those are tested; other arguments go to `node --test`. */
async function test() {
  await prepare();
  process.env.NODE_COMPILE_CACHE ??= COMPILED;
  const files = extra.filter((arg) => /\.test\.ts$/.test(arg));
  const flags = extra.filter((arg) => !files.includes(arg));
  if (files.length > 0) return tests('tests', files, MEASURING_CONCURRENCY, flags);
  const all = testFiles();
  const unit = all.filter((file) => !file.startsWith('test/') || IN_PROCESS.test(file));
  const punctual = all.filter((file) => PUNCTUAL.test(file));
  const whole = all.filter((file) => !unit.includes(file) && !punctual.includes(file));
  const measuring = whole.filter((file) => MEASURING.test(file));
  const others = whole.filter((file) => !measuring.includes(file));
  process.env.PROGRAMS_UNDER_TEST = TEST_PROGRAMS;
  const steps = [
    () => step('programs for whole-system tests', ['apps/dev/src/test-programs/main.ts', TEST_PROGRAMS]),
    () => step('types', ['node_modules/typescript/bin/tsc', '--noEmit']),
    () => step('lint', ['node_modules/@biomejs/biome/bin/biome', 'check', '.']),
    () => unitAndPunctual(unit, punctual, flags),
    // Wait for the build here, so that it does not count against a test's timeout.
    () => step('programs built with Go, beside them', () => built),
    () => tests('whole-system tests', others, WHOLE_CONCURRENCY, flags),
    () => tests('whole-system tests that measure', measuring, MEASURING_CONCURRENCY, flags),
  ];
  const built = command(NODE, ['test/support/go.ts'], YIELDING);
  let worst = 0;
  for (const next of steps) {
    worst = Math.max(worst, await next());
    if (stopping) break;
  }
  const entries = reported();
  const slowest = entries.filter(({ ms }) => ms > 0).sort((a, b) => b.ms - a.ms);
  console.log('\nThe files that took longest:');
  for (const { file, ms } of slowest.slice(0, SLOWEST))
    console.log(`${(ms / 1000).toFixed(0).padStart(5)} s  ${file}`);
  const failed = entries.flatMap(({ file, failed }) => (failed ? [`${file}: ${failed}`] : [])).sort();
  if (worst === 0) console.log('\nEverything passed.');
  else console.log(`\nThis failed; above is why:\n${[...failedSteps, ...failed].join('\n')}`);
  return worst;
}

/** What the reporter of each run of tests has written. */
function reported() {
  const texts = reports ? readdirSync(reports).map((file) => readFileSync(join(reports, file), 'utf8')) : [];
  // A run that was broken off may leave half a line.
  return texts.flatMap((text) => text.split('\n').slice(0, -1)).map((line) => JSON.parse(line));
}

async function unitAndPunctual(unit, punctual, flags) {
  // Their output is buffered until the unit tests have finished.
  const beside = collected(NODE, testArgs(punctual, MEASURING_CONCURRENCY, flags));
  const worst = await tests('unit tests', unit, UNIT_CONCURRENCY, flags, YIELDING);
  return Math.max(
    worst,
    await step(`acceptance checks, beside them: ${punctual.length} files`, async () => {
      const { code, output } = await beside;
      process.stdout.write(output);
      return code;
    }),
  );
}

function tests(name, files, concurrency, flags, niceness = 0) {
  return step(`${name}: ${files.length} files`, testArgs(files, concurrency, flags), niceness);
}

function testArgs(files, concurrency, flags) {
  reports ??= mkdtempSync(join(tmpdir(), 'muster-tests-'));
  return [
    '--test',
    '--test-reporter=spec',
    '--test-reporter-destination=stdout',
    `--test-reporter=${REPORTER}`,
    `--test-reporter-destination=${join(reports, String(reportCount++))}`,
    `--test-concurrency=${concurrency}`,
    // A hanging test must fail instead of blocking the rest.
    `--test-timeout=${TEST_TIMEOUT_MS}`,
    ...flags,
    ...files,
  ];
}

/** `work` is the arguments of Node, or something that resolves with an exit code. */
async function step(name, work, niceness = 0) {
  console.log(`\n── ${name}`);
  const startedAt = Date.now();
  const code =
    typeof work === 'function' ? await work() : await command(NODE, work, niceness, STEP_TIMEOUT_MS);
  if (code !== 0) failedSteps.push(`── ${name}`);
  console.log(
    `── ${name}: ${code === 0 ? 'ok' : `failed (${code})`} in ${((Date.now() - startedAt) / 1000).toFixed(1)} s`,
  );
  return code;
}

function testFiles() {
  return walk('.')
    .filter((file) => file.endsWith('.test.ts'))
    .sort();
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

async function prepare() {
  process.chdir(ROOT);
  await install();
  await buildDashboard();
}

/** Installs when there is nothing, or when the lockfile is not the one that was installed from. */
async function install() {
  const wanted = hashOf(['pnpm-lock.yaml', 'pnpm-workspace.yaml']);
  if (existsSync(NODE) && stampOf(INSTALL_STAMP) === wanted) return;
  console.log('Installing dependencies (the first time takes a minute)...');
  const code = await command('npx', ['-y', PNPM, 'install', '--frozen-lockfile']);
  if (code !== 0)
    throw new Error(`The installation failed (${code}): see above. Is the npm registry reachable?`);
  if (!existsSync(NODE))
    throw new Error(`The installation left no ${relative(ROOT, NODE)}: remove node_modules and try again.`);
  writeFileSync(INSTALL_STAMP, wanted);
}

async function buildDashboard() {
  const wanted = hashOf(DASHBOARD_SOURCES.flatMap(walk).filter((file) => !file.endsWith('.test.ts')));
  if (stampOf(DASHBOARD_STAMP) === wanted) return;
  console.log('Building the dashboard...');
  rmSync(join(DASHBOARD, 'dist'), { recursive: true, force: true });
  const vite = join(DASHBOARD, 'node_modules/vite/bin/vite.js');
  const code = await node([
    vite,
    'build',
    DASHBOARD,
    '--config',
    join(DASHBOARD, 'vite.config.ts'),
    '--logLevel',
    'warn',
  ]);
  if (code !== 0) throw new Error(`Building the dashboard failed (${code}): see above.`);
  mkdirSync(join(DASHBOARD, 'dist'), { recursive: true });
  writeFileSync(DASHBOARD_STAMP, wanted);
}

function stampOf(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

function hashOf(files) {
  const hash = createHash('sha256');
  for (const file of [...files].sort())
    hash
      .update(`${file}\0`)
      .update(readFileSync(join(ROOT, file)))
      .update('\0');
  return hash.digest('hex');
}

/** Runs Node 24, which is one of the dependencies. Resolves with its exit code. */
function node(args) {
  return command(NODE, args);
}

function command(file, args, niceness = 0, timeoutMs = undefined) {
  const child = started(file, args, 'inherit', timeoutMs);
  if (niceness > 0 && child.pid !== undefined) setPriority(child.pid, niceness);
  return exitOf(child, file);
}

/** Runs a program and resolves with its exit code and its buffered output. */
async function collected(file, args) {
  const child = started(file, args, ['ignore', 'pipe', 'pipe'], STEP_TIMEOUT_MS);
  const chunks = [];
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => chunks.push(chunk));
  const code = await exitOf(child, file);
  return { code, output: Buffer.concat(chunks) };
}

function started(file, args, stdio, timeoutMs = undefined) {
  const child = spawn(file, args, { cwd: ROOT, stdio, timeout: timeoutMs });
  children.add(child);
  return child;
}

function exitOf(child, file) {
  return new Promise((resolve) => {
    child.once('error', (error) => {
      console.error(`cannot run ${file}: ${error.message}`);
      resolve(127);
    });
    child.once('close', (code, signal) => {
      children.delete(child);
      resolve(code ?? 128 + ({ SIGHUP: 1, SIGINT: 2, SIGKILL: 9, SIGTERM: 15 }[signal] ?? 0));
    });
  });
}
