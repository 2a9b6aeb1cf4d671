import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from './at-exit.ts';

/** Builds the live page as it is now; returns where, for `--dashboard-dir`. */
export function buildDashboard(): string {
  const dist = temporaryDirectory('dashboard');
  const dashboard = fileURLToPath(new URL('../../apps/dashboard', import.meta.url));
  const installed = createRequire(join(dashboard, 'package.json')).resolve('vite/package.json');
  const vite = join(dirname(installed), 'bin/vite.js');
  const options = ['--outDir', dist, '--emptyOutDir', '--logLevel', 'warn'];
  execFileSync(process.execPath, [vite, 'build', dashboard, ...options]);
  return dist;
}
