/** The programs that tests take from conda-forge, because Debian lacks them or has them too old. */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { missing } from './missing.ts';

const HOME = fileURLToPath(new URL('../../node_modules/.cache/muster-test/conda', import.meta.url));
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
const STAMP = join(HOME, 'installed.txt');

const isInstalled = (): boolean => existsSync(STAMP) && readFileSync(STAMP, 'utf8') === PACKAGES.join(' ');

/** Returns the path of a program. If it is not installed, this warns and returns `undefined`, or throws in CI. */
export function condaProgram(name: Program): string | undefined {
  return isInstalled() ? join(HOME, 'bin', name) : missing(name);
}

/** Installs the pinned versions, unless they are there. Rejects if that fails. */
export async function installCondaPrograms(): Promise<void> {
  if (isInstalled()) return;
  const installer = ['micromamba', 'mamba', 'conda'].find(
    (name) => spawnSync(name, ['--version']).status === 0,
  );
  if (installer === undefined)
    throw new Error(
      'actionlint, Caddy, Compose, Consul, Helm, Kubernetes and Traefik come from conda-forge: install micromamba, and try again.',
    );
  console.log(`Installing with ${installer}: ${PACKAGES.join(' ')}`);
  rmSync(HOME, { recursive: true, force: true });
  const options = ['--yes', '--quiet', '--prefix', HOME, '--override-channels', '--channel', 'conda-forge'];
  await promisify(execFile)(installer, ['create', ...options, ...PACKAGES]);
  writeFileSync(STAMP, PACKAGES.join(' '));
}
