/** The published packages as a user gets them: packed, and installed by npm in a folder outside of the repository. */
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NAMES, PUBLISHED } from '../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from './at-exit.ts';

const run = promisify(execFile);
const UNREACHABLE = /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ENETUNREACH)\b/;

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** What was packed, by a hash of the sources: several files of tests install the same packages. */
const KEPT = join(ROOT, 'node_modules/.muster-packed');
const SOURCES = [
  'apps',
  ':!apps/examples',
  'packages',
  'openapi',
  'LICENSE',
  'CHANGELOG.md',
  'package.json',
  'pnpm-lock.yaml',
  'tsconfig.json',
];
/** Tells which sources the console was built of, which Git does not know. */
const PAGE = 'apps/dashboard/dist/.stamp';

/** Resolves with the tarball. */
export async function packed(name: string): Promise<string> {
  const what = PUBLISHED.find((one) => one.name === name);
  if (what === undefined) throw new Error(`${name} is not published`);
  const home = join(KEPT, hashOfSources(), name.replace('/', '-'));
  const kept = existsSync(home) ? readdirSync(home)[0] : undefined;
  if (kept !== undefined) return join(home, kept);
  // The bundler is slow to load, and most tests find their tarball packed.
  const { packPackage } = await import('../../apps/dev/src/release/pack.ts');
  const tarball = await packPackage(what, temporaryDirectory('packed'));
  for (const old of existsSync(KEPT) ? readdirSync(KEPT) : []) {
    if (!home.startsWith(join(KEPT, old))) rmSync(join(KEPT, old), { recursive: true });
  }
  mkdirSync(home, { recursive: true });
  // Whole or not there: a test may be killed while it copies.
  const copy = `${home}.${process.pid}`;
  cpSync(tarball, copy);
  renameSync(copy, join(home, basename(tarball)));
  return join(home, basename(tarball));
}

function hashOfSources(): string {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', ...SOURCES];
  const files = execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).split('\0');
  const hash = createHash('sha256');
  for (const file of [...files, PAGE].filter((one) => existsSync(join(ROOT, one)) && one !== '')) {
    hash.update(`${file}\0`).update(readFileSync(join(ROOT, file)));
  }
  return hash.digest('hex').slice(0, 16);
}

/** Installs tarballs as a user would. Resolves with the folder. */
export async function installed(...tarballs: readonly string[]): Promise<string> {
  const cwd = temporaryDirectory('project');
  writeFileSync(join(cwd, 'package.json'), '{ "name": "project", "private": true }');
  try {
    const options = ['--no-audit', '--no-fund', '--prefer-offline'];
    await run('npm', ['install', ...options, ...tarballs], { cwd, env: plainEnv() });
  } catch (error) {
    const { stderr = '' } = error as { stderr?: string };
    if (!UNREACHABLE.test(stderr)) throw error;
    throw new Error(`npm's registry cannot be reached, from which this test installs:\n${stderr}`);
  }
  return cwd;
}

/** Runs a shell script in a stand-in for a clone after `npm run release`, which is created at the path `clone`. */
export async function runInClone(clone: string, script: string, ...args: readonly string[]): Promise<void> {
  for (const tarball of [await packed(NAMES.sdk), await packed(NAMES.musterd)])
    cpSync(tarball, join(clone, 'apps/dev/dist', basename(tarball)));
  const env = { ...plainEnv(), npm_config_audit: 'false', npm_config_prefer_offline: 'true' };
  await run('sh', ['-ec', script, 'sh', ...args], { cwd: clone, env });
}

/** Bytes of everything below a folder's `node_modules`, by package. */
export function sizesOf(project: string): ReadonlyMap<string, number> {
  const modules = join(project, 'node_modules');
  const packages = readdirSync(modules).flatMap((name) =>
    name.startsWith('@') ? readdirSync(join(modules, name)).map((inner) => `${name}/${inner}`) : [name],
  );
  return new Map(
    packages.filter((name) => !name.startsWith('.')).map((name) => [name, bytesBelow(join(modules, name))]),
  );
}

function bytesBelow(path: string): number {
  return readdirSync(path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, entry) => sum + statSync(join(entry.parentPath, entry.name)).size, 0);
}

/** What the npm and the test runner around this test have set, but for how the registry is reached. */
const FOREIGN = /^(npm_(?!config_)|NODE_(OPTIONS|COMPILE_CACHE|TEST_CONTEXT|V8_COVERAGE)|MUSTER|ETCD)/;

/** The environment of somebody's terminal. */
export function plainEnv(): NodeJS.ProcessEnv {
  const foreign = Object.keys(process.env).filter((name) => FOREIGN.test(name));
  const path = machinePath().join(delimiter);
  const NODE_EXTRA_CA_CERTS = process.env.DOWNLOAD_CA_CERTS || process.env.NODE_EXTRA_CA_CERTS;
  // What is undefined is not given on.
  return {
    ...process.env,
    ...Object.fromEntries(foreign.map((name) => [name, undefined])),
    NODE_EXTRA_CA_CERTS,
    PATH: path,
  };
}

function machinePath(): readonly string[] {
  return (process.env.PATH ?? '').split(delimiter).filter((one) => !one.includes('node_modules'));
}
