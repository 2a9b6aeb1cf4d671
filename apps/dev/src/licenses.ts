/** Collects the licence notices of the packages that a bundle contains. */
import { existsSync, globSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE = /^([^\0]*[\\/]node_modules)[\\/](@[^\\/]+[\\/])?[^\\/]+/;

/**
 * Returns one section of text for each package that owns one of a bundler's input files. Their dependencies count too,
 * because a package may have been published with them inlined. Throws if a package has no licence file, and none
 * is supplied in `apps/dev/licenses`.
 */
export function formatNotices(inputs: readonly string[]): string {
  const folders = new Set(inputs.flatMap((path) => PACKAGE.exec(path)?.[0] ?? []));
  const sections = new Set<string>();
  for (const folder of folders) {
    const manifest = readFileSync(join(folder, 'package.json'), 'utf8');
    const { name, version, dependencies = {} } = JSON.parse(manifest);
    const list = (pattern: string) => globSync(pattern, { cwd: folder }).map((file) => join(folder, file));
    const supplied = join(import.meta.dirname, `../licenses/${name}.md`);
    const files = existsSync(supplied) ? [supplied] : list('{LICEN,Licen,licen,COPYING}*');
    if (files.length === 0)
      throw new Error(`${name} ${version} is bundled without a licence file: put its text into ${supplied}`);
    const texts = [...files, ...list('NOTICE*')].map((file) => readFileSync(file, 'utf8').trim());
    sections.add(`## ${name} ${version}\n\n${texts.join('\n\n')}\n\n`);
    // pnpm links a package's dependencies beside it.
    const beside = Object.keys(dependencies).map((other) => join(PACKAGE.exec(folder)?.[1] ?? '', other));
    for (const path of beside.filter((candidate) => existsSync(candidate))) folders.add(realpathSync(path));
  }
  return [...sections].sort().join('');
}
