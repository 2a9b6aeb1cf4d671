/** Adds the files that code refers to with `new URL('…', import.meta.url)` to the bundle. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Rolldown } from 'tsdown';

const BESIDE = /new URL\(\s*'(\.[^']+)',\s*import\.meta\.url\s*\)/g;
const CODE = /\.ts$/;

/**
 * Emits them next to the bundle. TypeScript files are bundled, and folders are copied whole. Without `emit`, it
 * only points the code to where another bundle has put them.
 */
export function bundleAssets({ emit }: { readonly emit: boolean }): Rolldown.Plugin {
  // Several modules may refer to one file.
  const emitted = new Set<string>();
  return {
    name: 'bundle-assets',
    transform(code, id) {
      if (!BESIDE.test(code)) return null;
      return code.replace(BESIDE, (_, beside: string) => {
        const path = fileURLToPath(new URL(beside, pathToFileURL(id)));
        if (!existsSync(path)) throw new Error(`${id} looks for ${path}, which is not there`);
        const name = getAssetName(beside);
        const url = `new URL('./${name}${beside.endsWith('/') ? '/' : ''}', import.meta.url)`;
        if (!emit || emitted.has(`${name} ${path}`)) return url;
        emitted.add(`${name} ${path}`);
        if (CODE.test(path)) {
          this.emitFile({ type: 'chunk', id: path, fileName: name });
        } else if (beside.endsWith('/')) {
          for (const file of filesBelow(path)) {
            this.emitFile({
              type: 'asset',
              fileName: join(name, file),
              source: readFileSync(join(path, file)),
            });
          }
        } else {
          this.emitFile({ type: 'asset', fileName: name, source: readFileSync(path) });
        }
        return url;
      });
    },
  };
}

/** `../../dashboard/dist/` is `dashboard-dist`. */
function getAssetName(beside: string): string {
  return beside
    .replace(/^(\.\.?\/)+|\/$/g, '')
    .replaceAll('/', '-')
    .replace(CODE, '.js');
}

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)));
}
