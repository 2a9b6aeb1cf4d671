/** The repository polices itself: what the core may not touch, dead files and exports, sizes. */
import assert from 'node:assert/strict';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';
import { isTest, product, sources, withoutComments, workspace } from './sources.ts';

test('services does no I/O, and takes the time and chance from its caller', () => {
  const banned =
    /Date\.now|new Date\(\)|Math\.random|\bset(Timeout|Interval)\b|\bperformance\b|\bprocess\.|'node:/;
  const wrong = sources
    .filter(({ path }) => workspace(path) === 'packages/services' && !isTest(path))
    .filter(({ text }) => banned.test(withoutComments(text)));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('the private names of Node and of other libraries are in one file on each side', () => {
  // Subclasses of streams are meant to implement the first ones. The others belong to bundlers and OpenTelemetry's conventions.
  const documented = /\b_(read|write|writev|final|destroy)\b|__PURE__|'_OTHER'/g;
  const isPrivate = /[.'{]\s?_{1,2}[A-Za-z]|Symbol\.for\('(?!muster\.)/;
  const holders = sources
    .filter(
      ({ path }) =>
        /^packages\/(services|probes|calls|sdk|proxy|grpc-resolver|process|http-server|http2|peer|etcd-client)\/src\//.test(
          path,
        ) && !isTest(path),
    )
    .filter(({ text }) => isPrivate.test(withoutComments(text).replace(documented, '')));
  assert.deepEqual(
    holders.map(({ path }) => path),
    [
      'packages/http-server/src/connections/private-names.ts',
      'packages/sdk/src/node/process/private-names.ts',
    ],
  );
});

test('raft, kv, member, the supervisor and the judge know no clock, no randomness, no timers and nothing of Node', () => {
  const banned =
    /\bDate\b|Math\.random|\bset(Timeout|Interval|Immediate)\b|\bqueueMicrotask\b|\bperformance\b|\bprocess\.|\bBuffer\b|['"]node:/;
  const wrong: string[] = [];
  for (const { path, text } of sources) {
    if (!/^packages\/(base|admission|raft|kv|member|supervisor|verdicts)\/src\//.test(path) || isTest(path))
      continue;
    withoutComments(text)
      .split('\n')
      .forEach((line, i) => {
        const allowed = path.endsWith('kv/src/testing/memory-engine.ts') && /queueMicrotask/.test(line);
        if (banned.test(line) && !allowed) wrong.push(`${path}:${i + 1} ${line.trim()}`);
      });
  }
  assert.deepEqual(wrong, []);
});

/** Started by a command or a bundler, not by an import. */
const ENTRY =
  /(^|\/)(index|main|bootstrap|generate|check-gateway-json|bench\/configs\/serving)\.(ts|tsx|mjs)$|\.test\.tsx?$|vite\.config\.ts$|\.(worker|child|fixture)\.ts$/;

/** What a package's own table of exports names. */
function exportedFiles(path: string): string[] {
  if (!/^(packages|apps)\/[^/]+\/package\.json$/.test(path)) return [];
  const table = JSON.stringify((JSON.parse(read(path)) as { exports?: unknown }).exports ?? {});
  return [...table.matchAll(/"(\.\/src\/[^"]+)"/g)].map((match) => join(dirname(path), match[1] as string));
}

test('ids that a client chooses are keys of an IntegerMap, and not of a Map or Set', () => {
  // The ids of members are hashes that the cluster computes.
  const allowed = /^packages\/kv\/src\/state-machine\/cluster-table\.ts$/;
  const wrong = sources
    .filter(({ path }) => workspace(path) !== undefined && !isTest(path) && !allowed.test(path))
    .filter(({ text }) => /\b(Map|Set)<bigint\b/.test(withoutComments(text)));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('what a client sent or stored is read with parseUrl, and not checked with URL.canParse', () => {
  // These read only the settings of their own process.
  const allowed = /\/(project|transport\/endpoints)\.ts$/;
  const wrong = sources
    .filter(({ path }) => workspace(path) !== undefined && !isTest(path) && !allowed.test(path))
    .filter(({ text }) => withoutComments(text).includes('URL.canParse'));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('one file knows how a namespace is joined with its lane', () => {
  const spelling = /~\$\{[\w.]*lane\}|~\(\[\^\./;
  assert.deepEqual(
    product.filter(({ text }) => spelling.test(text)).map(({ path }) => path),
    ['packages/contract/src/lane-scope.ts'],
  );
});

test('a file URL becomes a path with fileURLToPath, because its pathname has %20 for a space', () => {
  const wrong = sources.filter(({ text }) => /import\.meta\.url,?\s*\)\.pathname/.test(text));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('every source file is reached by an import', () => {
  const reached = new Set<string>(files.flatMap(exportedFiles));
  for (const { path, text, imports } of sources) {
    for (const { from } of imports)
      if (from.startsWith('.')) reached.add(normalize(join(dirname(path), from)));
    for (const match of text.matchAll(/new URL\('([^']+)', import\.meta\.url\)/g)) {
      reached.add(normalize(join(dirname(path), match[1] as string)));
    }
  }
  const dead = sources
    .map((source) => source.path)
    .filter((path) => !ENTRY.test(path) && !reached.has(path) && !path.startsWith('.ci/'));
  assert.deepEqual(dead, []);
});

test('every export is used outside its file, or is public', () => {
  const words = new Map<string, Set<string>>();
  for (const { path, text } of sources) {
    for (const word of new Set(withoutComments(text).match(/[A-Za-z_$][\w$]*/g))) {
      let set = words.get(word);
      if (!set) words.set(word, (set = new Set()));
      set.add(path);
    }
  }
  const dead: string[] = [];
  const publicFiles = new Set(
    sources.flatMap(({ path, text }) =>
      [...text.matchAll(/^export type \* from '([^']+)'/gm)].map((m) => join(dirname(path), m[1] as string)),
    ),
  );
  for (const { path, text } of sources) {
    if (/\/gen\//.test(path) || isTest(path) || publicFiles.has(path)) continue;
    for (const match of withoutComments(text).matchAll(
      /^export (?:async )?(?:function\*?|const|let|class|interface|type|abstract class) ([A-Za-z_$][\w$]*)/gm,
    )) {
      const name = match[1] as string;
      if ((words.get(name)?.size ?? 0) < 2) dead.push(`${path} exports ${name}`);
    }
  }
  assert.deepEqual(dead, []);
});

test('no index of the product exports helpers for tests', () => {
  const indexes = product.filter(({ path }) => path.endsWith('/index.ts'));
  const wrong = indexes.filter(({ imports }) => imports.some(({ from }) => from.includes('/testing')));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('no default exports, no star exports of values, no skipped tests', () => {
  const wrong: string[] = [];
  for (const { path, text } of sources) {
    // Vite asks for a default export.
    if (path.endsWith('vite.config.ts')) continue;
    if (path === 'test/smoke/tidy/tidy.test.ts') continue;
    const code = withoutComments(text);
    if (/^export default/m.test(code)) wrong.push(`${path} has a default export`);
    if (/^export \* from/m.test(code)) wrong.push(`${path} re-exports everything`);
    if (/\b(it|test|describe|suite)\.(skip|todo|only)\(/.test(code)) wrong.push(`${path} leaves a test out`);
  }
  assert.deepEqual(wrong, []);
});

test('files stay below 600 lines, tests and generated code aside', () => {
  const long = sources
    .filter(({ path }) => !isTest(path) && !/\/gen\//.test(path) && !path.startsWith('test/'))
    .map(({ path, text }) => ({ path, lines: text.split('\n').length }))
    .filter(({ lines }) => lines > 600);
  assert.deepEqual(long, []);
});

test('no folder has more than 25 product files', () => {
  const folders = [...Map.groupBy(product, ({ path }) => dirname(path))];
  assert.deepEqual(
    folders.filter(([, inside]) => inside.length > 25).map(([folder]) => folder),
    [],
  );
});

test('nothing names a path of one machine', () => {
  const wrong = files
    .filter(
      (path) => !/pnpm-lock|\.(png|ico|woff2|bin)$/.test(path) && path !== 'test/smoke/tidy/tidy.test.ts',
    )
    .filter((path) => /(^|[^A-Za-z0-9_.])\/(work|farm|root)\//.test(read(path)));
  assert.deepEqual(wrong, []);
});

test('every package has a README', () => {
  const wrong: string[] = [];
  for (const name of new Set(files.map((path) => /^packages\/[^/]+/.exec(path)?.[0]))) {
    if (name && !files.includes(`${name}/README.md`)) wrong.push(`${name} has no README.md`);
  }
  assert.deepEqual(wrong, []);
});
