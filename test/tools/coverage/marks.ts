/** The marks in the sources, and the tests that demand them, both found by their text. */
import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const root: string = fileURLToPath(new URL('../../../', import.meta.url));

export const PACKAGES = ['raft', 'kv', 'member', 'disk'] as const;

/** What is measured: the packages' own code, without tests and what these stand on. */
export function sourceFiles(): readonly string[] {
  const all = globSync(`packages/{${PACKAGES.join()}}/src/**/*.ts`, { cwd: root });
  return all.filter((file) => !/(\.test|-suite|\.d)\.ts$|\/testing\//.test(file)).sort();
}

export type MarkPlace = { readonly name: string; readonly file: string; readonly line: number };

/** Every call of `mark`. Throws on one whose name is not a plain string: it could not be found again. */
export function marksInSources(): readonly MarkPlace[] {
  return sourceFiles().flatMap((file) => {
    const lines = readFileSync(`${root}${file}`, 'utf8').split('\n');
    return lines.flatMap((text, i) => {
      const calls = [...text.matchAll(/\bmark\(('([^']+)'\))?/g)];
      return calls.map(([, literal, name]) => {
        if (!literal || !name)
          throw new Error(`${file}:${i + 1}: a mark without a plain name: ${text.trim()}`);
        return { name, file, line: i + 1 };
      });
    });
  });
}

/** Marks by the test files that demand them with `expectMarks`. */
export function marksInTests(): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>();
  const files = globSync(`{packages/{${PACKAGES.join()}}/{src,test},test}/**/*.test.ts`, { cwd: root });
  for (const file of files.filter((each) => !each.includes('node_modules')).sort()) {
    const text = readFileSync(`${root}${file}`, 'utf8');
    for (const [, names = ''] of text.matchAll(/\bexpectMarks\(\s*\w+,([^;]*?)\);/g)) {
      for (const [, name = ''] of names.matchAll(/'([^']+)'/g)) {
        found.set(name, [...(found.get(name) ?? []), file]);
      }
    }
  }
  return found;
}
