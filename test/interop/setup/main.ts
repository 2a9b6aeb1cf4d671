/** `npm run setup:interop` installs the packages of Debian, PyPI and conda-forge, and builds the programs in Go and Java that the slower tiers use. */
import { spawnSync } from 'node:child_process';
import { installCondaPrograms } from '../../support/conda.ts';
import { missingPackages } from '../../support/debian.ts';
import { buildGoPrograms } from '../../support/go.ts';
import { buildJavaPrograms } from '../../support/java.ts';
import { grpcJsXdsProject } from '../../support/npm.ts';
import { installPythonPrograms } from '../../support/python.ts';

function aptGet(...args: readonly string[]): void {
  const command = [
    'DEBIAN_FRONTEND=noninteractive',
    'apt-get',
    '-qq',
    '-o',
    'DPkg::Lock::Timeout=120',
    ...args,
  ];
  spawnSync(process.getuid?.() === 0 ? 'env' : 'sudo', command, { stdio: 'inherit' });
}

function installPackages(): void {
  const packages = missingPackages();
  if (packages.length === 0) return;
  console.log(`Installing with apt-get: ${packages.join(' ')}`);
  console.log(
    'Debian starts the servers among them as services. The tests start their own, so you can disable those.',
  );
  // One broken source fails the update, so only the result counts.
  aptGet('update');
  aptGet('install', '-y', '--no-install-recommends', ...packages);
  const left = missingPackages().join(' ');
  if (left !== '')
    throw new Error(
      `These packages are still missing: ${left}. Install them, or your system's equivalents, as root.`,
    );
}

// Maven mostly waits for the network, so it runs beside Go.
async function buildPrograms(): Promise<void> {
  for (const built of await Promise.allSettled([buildJavaPrograms(), buildGoPrograms()]))
    if (built.status === 'rejected') report(built.reason);
}

function report(error: unknown): void {
  console.error((error as Error).message);
  process.exitCode = 1;
}

// npm mostly waits for the network, so it runs beside the other steps.
const installing = grpcJsXdsProject();
installing.catch(() => {});
for (const step of [
  installPackages,
  installPythonPrograms,
  installCondaPrograms,
  buildPrograms,
  () => installing,
]) {
  try {
    await step();
  } catch (error) {
    report(error);
  }
}
if (!process.exitCode) console.log('Everything that the tests need is installed.');
