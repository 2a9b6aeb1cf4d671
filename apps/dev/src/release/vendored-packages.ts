/**
 * Vendors native packages that have an install script. npm and pnpm warn about such scripts, although none is needed
 * when the binaries come as separate packages. So the package's code is shipped without its script.
 */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, sep } from 'node:path';
import { bundle } from '../bundle.ts';

/** Bundles a dependency of `from` into `dist`. Returns its per-platform binary packages. */
export async function vendorPackage(
  name: string,
  entry: string,
  from: string,
  dist: string,
): Promise<Readonly<Record<string, string>>> {
  const found = createRequire(join(from, 'package.json')).resolve(name);
  const below = join('node_modules', name) + sep;
  const source = found.slice(0, found.lastIndexOf(below) + below.length);
  const outDir = join(dist, name);
  await bundle({
    entries: { index: join(source, entry) },
    outDir,
    platform: 'node',
    dependencies: [],
  });
  cpSync(join(source, 'LICENSE'), join(outDir, 'LICENSE'));
  const { version, optionalDependencies } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  // The package derives the names of its binary packages from this name.
  writeFileSync(join(outDir, 'package.json'), JSON.stringify({ name, version, type: 'module' }));
  for (const file of readdirSync(dist).filter((one) => one.endsWith('.js'))) {
    const code = readFileSync(join(dist, file), 'utf8');
    writeFileSync(join(dist, file), code.replaceAll(`from "${name}";`, `from "./${name}/index.js";`));
  }
  return optionalDependencies;
}
