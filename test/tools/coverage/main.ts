/**
 * `node test/tools/coverage/main.ts [--seeds N] [--only tests|simulator] [--out FILE] [--html DIRECTORY] [--keep]`: how much of
 * raft, kv, member and disk do their own tests, those against the model and the simulator reach, by lines and branches,
 * and how often each mark? Prints a summary, and writes all of it as Markdown to `--out`.
 */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import libCoverage from 'istanbul-lib-coverage';
import libReport from 'istanbul-lib-report';
import reports from 'istanbul-reports';
import { marksInSources, PACKAGES, root } from './marks.ts';
import { coverageOf, gapsOf } from './measure.ts';
import { fileTable, gapList, markTable, type Part, packageTable } from './report.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '200' },
    from: { type: 'string', default: '1' },
    only: { type: 'string' },
    out: { type: 'string' },
    html: { type: 'string' },
    /** Leave V8's files where they are. */
    keep: { type: 'boolean', default: false },
  },
});

const simulator = fileURLToPath(new URL('../sim/main.ts', import.meta.url));
const listener = new URL('./listen.ts', import.meta.url).href;

/** Whole clusters in one process, held against the model and etcd's rules. */
const IN_PROCESS = [
  'test/suites/conformance/member.test.ts',
  'test/stress/store/conformance/model.test.ts',
  'test/suites/model/member-vs-model.test.ts',
];

/** What is run, and with which arguments for Node. */
const RUNS: Record<string, () => readonly string[]> = {
  tests: () => [
    '--test',
    '--test-reporter=dot',
    ...globSync(`packages/{${PACKAGES.join()}}/{src,test}/**/*.test.ts`, { cwd: root }),
    ...globSync(
      [
        'test/system/store/{disk/*,delete-limit}.test.ts',
        'test/stress/store/{long-commands,memory-returns}.test.ts',
      ],
      { cwd: root },
    ),
    ...IN_PROCESS,
  ],
  simulator: () => [simulator, '--from', values.from, '--seeds', values.seeds],
};

const scratch = mkdtempSync(`${tmpdir()}/muster-coverage-`);
try {
  const parts: Part[] = [];
  for (const name of values.only?.split(',') ?? Object.keys(RUNS)) parts.push(await measured(name));
  if (parts.length > 1) parts.push(together(parts));
  report(parts);
} finally {
  if (values.keep) console.log(`V8's files are in ${scratch}`);
  else rmSync(scratch, { recursive: true });
}

async function measured(name: string): Promise<Part> {
  const run = RUNS[name];
  if (!run) throw new Error(`there is no part ${name}: expected ${Object.keys(RUNS).join(' or ')}`);
  if (name === 'simulator' && !existsSync(simulator)) throw new Error('there is no simulator: --only tests');
  const directory = `${scratch}/${name}`;
  mkdirSync(directory);
  const startedMs = performance.now();
  const env = {
    ...process.env,
    NODE_V8_COVERAGE: directory,
    MUSTER_MARKS: directory,
    // Of code that was compiled before, V8 may count less.
    NODE_DISABLE_COMPILE_CACHE: '1',
  };
  const { status } = spawnSync(process.execPath, ['--import', listener, ...run()], {
    cwd: root,
    env,
    stdio: 'inherit',
  });
  if (status !== 0) {
    console.error(`the ${name} failed (exit code ${status})`);
    process.exitCode = 1;
  }
  console.log(`\n${name}: ${((performance.now() - startedMs) / 1000).toFixed(0)} s`);
  return { name, map: await coverageOf(directory), marks: marksOf(directory) };
}

function marksOf(directory: string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const file of readdirSync(directory).filter((each) => each.startsWith('marks-'))) {
    const found = JSON.parse(readFileSync(`${directory}/${file}`, 'utf8')) as Record<string, number>;
    for (const [name, count] of Object.entries(found)) counts.set(name, (counts.get(name) ?? 0) + count);
  }
  return counts;
}

function together(parts: readonly Part[]): Part {
  const map = libCoverage.createCoverageMap();
  const marks = new Map<string, number>();
  for (const part of parts) {
    map.merge(libCoverage.createCoverageMap(JSON.parse(JSON.stringify(part.map))));
    for (const [name, count] of part.marks) marks.set(name, (marks.get(name) ?? 0) + count);
  }
  return { name: 'together', map, marks };
}

function report(parts: readonly Part[]): void {
  const all = parts.at(-1) as Part;
  const places = marksInSources();
  const summary = packageTable(parts);
  const reached = parts.map(({ name, marks }) => {
    const count = places.filter((place) => marks.has(place.name)).length;
    return `${count} of ${places.length} marks reached by ${name}`;
  });
  console.log(`\n${summary}\n\n${reached.join(', ')}`);
  if (values.out !== undefined) {
    const sections = [
      ['# Coverage', summary],
      ['## Files', fileTable(all)],
      ['## Marks', reached.join(', '), markTable(places, parts)],
      ['## Branches that nothing took', gapList(gapsOf(all.map))],
    ];
    writeFileSync(values.out, `${sections.flat().join('\n\n')}\n`);
  }
  if (values.html !== undefined) {
    const context = libReport.createContext({ dir: values.html, coverageMap: all.map });
    reports.create('html').execute(context);
  }
}
