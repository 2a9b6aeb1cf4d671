/** Runs one tier of tests, or the named files: `main.ts TIER [--test-name-pattern=REGEX] [--test-shard=2/8] [FILE or FOLDER ...]`. */
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { run } from 'node:test';
import { spec, type TestEvent } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { files, ROOT } from '../../../apps/dev/src/repository.ts';
import { groupFiles } from './groups.ts';
import { bundlePrograms } from './programs.ts';
import { Summary } from './summary.ts';
import { findRepeatedFiles, getTestLimitMs, isSlowTest, selectShard, type Tier, testFiles } from './tiers.ts';

/** One file more than there are cores keeps them busy while tests wait. The cap bounds the memory. */
const CONCURRENCY = Math.min(availableParallelism() + 1, 8);
/**
 * Most code of `npm test` runs only briefly. With V8's defaults, much CPU time would go into optimizing such code, and into
 * full collections of a heap that is still growing.
 */
const SHORT_RUN_FLAGS = ['--invocation-count-for-turbofan=30000', '--initial-old-space-size=512'];

const { values, positionals } = readArguments();
const [tier, ...named] = positionals as [Tier, ...string[]];
const summary = new Summary();

process.env.TEST_TIER = tier;
// Without the cache, most tests spend half their time loading code.
process.env.NODE_COMPILE_CACHE ??= join(ROOT, 'node_modules/.muster-compiled');
// Each of thousands of processes would parse these certificates. `plainEnv` gives them to those that download.
process.env.DOWNLOAD_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS ?? '';
delete process.env.NODE_EXTRA_CA_CERTS;
if (tier === 'stress') process.env.SEED ??= String(randomInt(2 ** 31));

if (named.length > 0) await runTests(selectShard(named.flatMap(testFilesAt), values['test-shard']));
else {
  process.env.PROGRAMS_UNDER_TEST = await bundlePrograms();
  const repeated = tier === 'stress' ? findRepeatedFiles() : undefined;
  const paths = selectShard([...testFiles(tier), ...(repeated?.keys() ?? [])], values['test-shard']);
  // A group waits for each of its suites, and a pattern can keep one from running.
  const mayGroup = tier !== 'stress' && values['test-name-pattern'] === undefined;
  const isGrouped = (path: string): boolean => mayGroup && (tier === 'unit' || isSlowTest(path));
  const single = paths.filter((path) => !isGrouped(path));
  await runTests([...groupFiles(paths.filter(isGrouped)), ...single], repeated);
}
console.log(`\n${summary} It took ${Math.round(process.uptime())} s.`);
if (process.env.SEED !== undefined) console.log(`SEED=${process.env.SEED} repeats this run.`);
// A program that a failed test left running must not keep this process alive.
process.stdout.write('', () => process.exit(summary.failures.length > 0 ? 1 : 0));

function readArguments() {
  try {
    return parseArgs({
      options: {
        'test-name-pattern': { type: 'string', multiple: true },
        'test-shard': { type: 'string', default: '1/1' },
      },
      allowPositionals: true,
    });
  } catch {
    console.error('Usage: npm test -- [--test-name-pattern=REGEX] [--test-shard=2/8] [FILE or FOLDER ...]');
    process.exit(2);
  }
}

function testFilesAt(path: string): string[] {
  const prefix = `${resolve(path)}/`;
  const found = files.filter((file) => file.endsWith('.test.ts') && `${resolve(file)}/`.startsWith(prefix));
  if (found.length > 0) return found;
  console.error(
    `${path} has no tests: name a .test.ts file or a folder, by its path from the repository's root.`,
  );
  process.exit(2);
}

/** `leftOut` has the names of the tests that do not run, by file. */
async function runTests(paths: readonly string[], leftOut?: ReadonlyMap<string, RegExp[]>): Promise<void> {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.once(signal, () => {
      // This kills the running files. Those that have not begun are not worth listing as failures.
      stop.abort();
      process.kill(process.pid, signal);
    });
  }
  const flags = tier === 'unit' && named.length === 0 ? SHORT_RUN_FLAGS : [];
  const limitMs = getTestLimitMs(tier, paths);
  process.env.TEST_LIMIT_MS = String(limitMs);
  // The watchdog cannot help if a file has crashed, and a program that the file started holds its output open.
  const silence = setTimeout(() => stop.abort(new Error('a test file did not end')), 3 * limitMs).unref();
  async function* runBatches() {
    // The stress tier runs one file at a time, so that each has the machine for itself.
    for (const batch of tier === 'stress' ? paths.map((path) => [path]) : [paths]) {
      const events = run({
        files: batch,
        concurrency: CONCURRENCY,
        execArgv: [`--import=${new URL('./watchdog.ts', import.meta.url)}`, ...flags],
        testNamePatterns: values['test-name-pattern'],
        testSkipPatterns: batch.flatMap((path) => leftOut?.get(path) ?? []),
        signal: stop.signal,
      });
      for await (const event of events as AsyncIterable<TestEvent>) {
        silence.refresh();
        summary.add(event);
        yield event;
      }
    }
  }
  for await (const text of Readable.from(runBatches()).compose(new spec())) process.stdout.write(text);
}
