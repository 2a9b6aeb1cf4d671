/** Detects how this program was installed, so that `init` can name the same source. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readJson } from './project.ts';

type Lock = { readonly packages?: Readonly<Record<string, { readonly resolved?: string }>> };

/** Whether it came from a package registry, rather than from a tarball or a clone of the repository. */
export function isFromNpm(): boolean {
  const [, modules, name] =
    /^(.*[\\/]node_modules)[\\/]([^\\/]+)[\\/]dist[\\/]/.exec(fileURLToPath(import.meta.url)) ?? [];
  if (modules === undefined) return false;
  const lock = readJson<Lock>(join(modules, '.package-lock.json'));
  // pnpm has the origin in the name of the folder.
  return !/\bfile[:+]/.test(lock?.packages?.[`node_modules/${name}`]?.resolved ?? modules);
}
