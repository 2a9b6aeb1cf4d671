/** The repository's source files, each with its imports. */
import { files, read } from '../../../apps/dev/src/repository.ts';

type Source = { readonly path: string; readonly text: string; readonly imports: readonly Import[] };
type Import = { readonly from: string; readonly typeOnly: boolean; readonly names: readonly string[] };

export const sources: Source[] = files
  // Examples are programs of others.
  .filter((path) => /\.(ts|tsx|mjs)$/.test(path) && !/\.d\.ts$|^apps\/examples\//.test(path))
  .map((path) => {
    const text = read(path);
    return { path, text, imports: importsOf(text) };
  });

function importsOf(text: string): Import[] {
  const found: Import[] = [];
  const statement =
    /^\s*(import|export)\s+(type\s+)?([^'";]*?)\s*from\s+'([^']+)'|^\s*import\s+'([^']+)'|import\('([^']+)'\)/gm;
  for (const match of text.matchAll(statement)) {
    const clause = match[3] ?? '';
    const inner = /\{([\s\S]*)\}/.exec(clause)?.[1] ?? '';
    const parts = inner
      .split(',')
      .map((part) => part.trim())
      .filter((part) => part !== '');
    const typeOnly =
      match[2] !== undefined || (parts.length > 0 && parts.every((part) => part.startsWith('type ')));
    found.push({
      from: (match[4] ?? match[5] ?? match[6]) as string,
      typeOnly,
      names: parts.filter((part) => !part.startsWith('type ')).map((part) => part.split(' as ')[0] as string),
    });
  }
  return found;
}

export const isTest = (path: string) =>
  /(\.test|-suite)\.tsx?$/.test(path) || /^(packages|apps)\/[^/]+\/test\//.test(path);
export const workspace = (path: string) => /^(packages|apps)\/[^/]+/.exec(path)?.[0];

export const product = sources.filter(
  ({ path }) => /^(packages|apps)\/[^/]+\/src\//.test(path) && !isTest(path),
);

export function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, (c) => c.replace(/[^\n]/g, ' ')).replace(/(^|\s)\/\/.*$/gm, '$1');
}
