/** The programs that tests take from conda-forge, because Debian lacks them or has them too old. */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { missing } from './missing.ts';

const CACHE = fileURLToPath(new URL('../../node_modules/.cache/muster-test', import.meta.url));
const HOME = join(CACHE, 'conda');
const VERSIONS = {
  actionlint: '1.7.12',
  caddy: '2.11.2',
  consul: '1.7.3',
  'docker-compose': '5.5.1',
  'kubernetes-helm': '3.19.0',
  'kubernetes-server': '1.34.3',
  traefik: '3.7.1',
} as const;
/** The other packages have the name of their program. */
type Program =
  | Exclude<keyof typeof VERSIONS, `kubernetes-${string}`>
  | 'helm'
  | 'kube-apiserver'
  | 'kube-controller-manager';
const PACKAGES = Object.entries(VERSIONS).map(([name, version]) => `${name}=${version}`);
const STAMP = 'installed.txt';

function isInstalled(home: string, packages: readonly string[]): boolean {
  const stamp = join(home, STAMP);
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === packages.join(' ');
}

/** Returns the path of a program. If it is not installed, this warns and returns `undefined`, or throws in CI. */
export function condaProgram(name: Program): string | undefined {
  return isInstalled(HOME, PACKAGES) ? join(HOME, 'bin', name) : missing(name);
}

/** Installs the pinned versions, unless they are there. Rejects if that fails. */
export function installCondaPrograms(): Promise<void> {
  return install(HOME, PACKAGES);
}

/** Resolves with the path of CoreDNS, and installs it if needed. Only the stress tier uses it. */
export async function installCoreDns(): Promise<string> {
  const home = join(CACHE, 'coredns');
  await install(home, ['coredns=1.8.4']);
  return join(home, 'bin/coredns');
}

async function install(home: string, packages: readonly string[]): Promise<void> {
  if (isInstalled(home, packages)) return;
  const installer = ['micromamba', 'mamba', 'conda'].find(
    (name) => spawnSync(name, ['--version']).status === 0,
  );
  if (installer === undefined)
    throw new Error(
      `These come from conda-forge, so install micromamba and try again: ${packages.join(' ')}`,
    );
  console.log(`Installing with ${installer}: ${packages.join(' ')}`);
  rmSync(home, { recursive: true, force: true });
  const options = ['--yes', '--quiet', '--prefix', home, '--override-channels', '--channel', 'conda-forge'];
  await promisify(execFile)(installer, ['create', ...options, ...packages]);
  writeFileSync(join(home, STAMP), packages.join(' '));
}
