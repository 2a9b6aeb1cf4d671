/**
 * Vendors native packages that have an install script. npm and pnpm warn about such scripts, although none is needed
 * when the binaries come as separate packages. So the package's code is shipped without its script.
 */
import { readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from '../bundle.ts';

/** Bundles a dependency of `from` into `dist`. Returns its per-platform binary packages, and the bundler's inputs. */
export async function vendorPackage(name: string, entry: string, from: string, dist: string) {
  const source = realpathSync(join(from, 'node_modules', name));
  const outDir = join(dist, name);
  const entries = { index: join(source, entry) };
  const inputs = await bundle({ entries, outDir, platform: 'node', dependencies: [] });
  const { version, optionalDependencies } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  // The package derives the names of its binary packages from this name.
  writeFileSync(join(outDir, 'package.json'), JSON.stringify({ name, version, type: 'module' }));
  for (const file of readdirSync(dist).filter((fileName) => fileName.endsWith('.js'))) {
    const code = readFileSync(join(dist, file), 'utf8');
    writeFileSync(join(dist, file), code.replaceAll(`from "${name}";`, `from "./${name}/index.js";`));
  }
  return { binaries: optionalDependencies as Readonly<Record<string, string>>, inputs };
}
