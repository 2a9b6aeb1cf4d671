/** A test's path decides its tier. docs/internals/testing.md says what each tier may need. */
import { dirname, join } from 'node:path';
import { files, read } from '../../../apps/dev/src/repository.ts';
import { findRepeatedCases } from './stress-cases.ts';

const TIERS = ['unit', 'system', 'interop', 'stress'] as const;
export type Tier = (typeof TIERS)[number];

/** A slow test lies beside the code that it tests, and runs in the system tier. */
export const isSlowTest = (file: string): boolean => file.endsWith('.slow.test.ts');

function getTier(file: string): Tier {
  if (isSlowTest(file)) return 'system';
  return TIERS.find((tier) => file.startsWith(`test/${tier}/`)) ?? 'unit';
}

/** These limits only end a test that hangs, so they are generous enough for a busy machine. */
const LIMIT_MINUTES: Readonly<Record<Tier, number>> = {
  unit: 1,
  system: 8,
  interop: 8,
  stress: 45 + Number(process.env.SOAK_MINUTES ?? 0),
};

/** Returns how long one test may take in a run of `tier`. Files of a slower tier that are named bring their own limit. */
export function getTestLimitMs(tier: Tier, paths: readonly string[]): number {
  return 60_000 * Math.max(...[tier, ...paths.map(getTier)].map((name) => LIMIT_MINUTES[name]));
}

/** Returns the test files of a tier. */
export function testFiles(tier: Tier): string[] {
  return files.filter((file) => file.endsWith('.test.ts') && getTier(file) === tier);
}

/** Returns the files of other tiers that the stress tier runs again, each with the names of the tests that it leaves out. */
export function findRepeatedFiles(): ReadonlyMap<string, RegExp[]> {
  const importers = findImporters('test/support/stress.ts');
  const paths = files.filter((file) => file.endsWith('.test.ts') && getTier(file) !== 'stress');
  return findRepeatedCases(paths, (path) => (importers.has(path) ? read(path) : undefined));
}

/** Returns one of several parts that together have each path once. `shard` is a text such as `2/8`. */
export function selectShard(paths: readonly string[], shard: string): string[] {
  const [index = 0, total = 0] = /^(\d+)\/(\d+)$/.exec(shard)?.slice(1).map(Number) ?? [];
  if (index < 1 || index > total) throw new Error(`--test-shard: expected a part such as 2/8, got ${shard}`);
  return paths.filter((_, at) => at % total === index - 1);
}

/** Returns `module` and all files that reach it through relative imports of values. */
export function findImporters(module: string): ReadonlySet<string> {
  const imports = files
    .filter((file) => file.endsWith('.ts'))
    .flatMap((from) =>
      [...read(from).matchAll(/^import (?!type )[^;]* from '(\.[^']+)'/gm)].map(([, to = '']) => ({
        from,
        to: join(dirname(from), to),
      })),
    );
  const found = new Set([module]);
  for (const file of found) for (const { from, to } of imports) if (to === file) found.add(from);
  return found;
}
