/** `npm run setup:interop` installs the packages of Debian, PyPI and conda-forge, builds the programs in Go and Java, and packs Muster, all for the slower tiers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { PUBLISHED } from '../../../apps/dev/src/release/published.ts';
import { installCondaPrograms } from '../../support/conda.ts';
import { missingPackages } from '../../support/debian.ts';
import { buildGoPrograms } from '../../support/go.ts';
import { buildJavaPrograms } from '../../support/java.ts';
import { grpcJsXdsProject } from '../../support/npm.ts';
import { packed } from '../../support/packed.ts';
import { installPythonPrograms } from '../../support/python.ts';

async function aptGet(...args: readonly string[]): Promise<void> {
  const command = [
    'DEBIAN_FRONTEND=noninteractive',
    'apt-get',
    '-qq',
    '-o',
    'DPkg::Lock::Timeout=120',
    ...args,
  ];
  const child = spawn(process.getuid?.() === 0 ? 'env' : 'sudo', command, { stdio: 'inherit' });
  await once(child, 'exit').catch(() => {});
}

async function installPackages(): Promise<void> {
  const packages = missingPackages();
  if (packages.length === 0) return;
  console.log(`Installing with apt-get: ${packages.join(' ')}`);
  console.log(
    'Debian starts the servers among them as services. The tests start their own, so you can disable those.',
  );
  // One broken source fails the update, so only the result counts.
  await aptGet('update');
  await aptGet('install', '-y', '--no-install-recommends', ...packages);
  const left = missingPackages().join(' ');
  if (left !== '')
    throw new Error(
      `These packages are still missing: ${left}. Install them, or your system's equivalents, as root.`,
    );
}

/** Test files that run side by side would otherwise each pack the same package. */
async function packAll(): Promise<void> {
  for (const { name } of PUBLISHED) await packed(name);
}

function report(error: unknown): void {
  console.error((error as Error).message);
  process.exitCode = 1;
}

// The steps overlap, because most wait for the network or use one core. Maven may come from Debian.
const debian = installPackages().catch(report);
const steps = [
  installPythonPrograms(),
  debian.then(buildJavaPrograms),
  installCondaPrograms(),
  buildGoPrograms(),
  grpcJsXdsProject(),
  packAll(),
];
await Promise.all(steps.map((step) => step.catch(report)));
if (!process.exitCode) console.log('Everything that the tests need is installed.');
