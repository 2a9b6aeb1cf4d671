/**
 * The unit tests of a package share one process, as in Go. With a process for each file, loading and warming up the same
 * code takes a third of the time. The checks in `test/smoke/tidy` share a process too.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const ENTRIES = 'node_modules/.cache/muster-test-groups';

/** Returns the programs that run these test files, the largest groups first. Paths are relative to the working folder. */
export function groupByPackage(files: readonly string[]): string[] {
  mkdirSync(ENTRIES, { recursive: true });
  const suites = JSON.stringify(new URL('./suites.ts', import.meta.url));
  return [
    ...Map.groupBy(
      files,
      (file) => /^((packages|apps)\/[^/]+|test\/smoke(?=\/tidy))/.exec(file)?.[0] ?? file,
    ),
  ]
    .sort(([, a], [, b]) => b.length - a.length)
    .flatMap(([name, group]) => {
      if (group.length === 1) return group;
      const entry = join(ENTRIES, `${name.replace('/', '-')}.mjs`);
      writeFileSync(
        entry,
        `import { runSuites } from ${suites};\nawait runSuites(${JSON.stringify(group)});\n`,
      );
      return entry;
    });
}

/** Returns the package that a program of `groupByPackage` tests. Any other path is returned as it is. */
export function packageOrFile(path: string): string {
  return dirname(path) === ENTRIES ? basename(path, '.mjs').replace('-', '/') : path;
}
