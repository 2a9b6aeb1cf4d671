/** Product code uses the project's vocabulary, and its comments can be read without knowing the answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSync, Visitor } from 'rolldown/utils';
import { files, read } from '../../../apps/dev/src/repository.ts';

const RULES: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [/\bdoors?\b/gi, 'say "handler"'],
  [/\btall(y|ies)\b/gi, 'say "counters"'],
  [/\bleader[ -](link|calls)\b/gi, 'say "calls to members"'],
  [
    /\b(takes?|taking) turns\b|\bturns? of the event\b/gi,
    'say "iteration", "time slice", "permit" or "round-robin"',
  ],
  [/\brights\b/gi, 'say "permissions"'],
  [/\bjudg(e[sd]?|ing)\b/gi, 'say "check"'],
  [/\bstrangers?\b/gi, 'say "unknown client"'],
  [/\bshort way\b/gi, 'say "fast path"'],
  [/\bupkeep\b/gi, 'say "maintenance"'],
  [/\bsupplement(s|ed)?\b/gi, 'say "overlay"'],
  [/\b(surveys|ask others)\b/gi, 'say "peer queries"'],
  [/\b(witness(es)?|testimony|accus(e[sdr]?|ing))\b/gi, 'say "sample" or "evidence"'],
  [/\bcensus\b/gi, 'say "list of readers"'],
  [/\bdut(y|ies)\b/gi, 'say "desired state"'],
  [/\bprobation\b/gi, 'say "unproven"'],
  [/\bstandings?\b/gi, 'say "status", "liveness" or "membership"'],
  [/\bailments?\b/gi, 'say "health failure"'],
  [/\b(an|one|perform|plan) act\b|\bact (request|result)\b/gi, 'say "lease transaction"'],
  [/\b(take|a) turn\b/gi, 'say "lock", or "first in the queue"'],
  [/\blayers? around\b/gi, 'say "interceptor", because layers are those of configurations'],
  [
    /\b(re ?trial|trial (calls?|requests?))\b/gi,
    'say "recovery call", because trials are those of configurations',
  ],
  [/#look\(/g, 'name what the method does, such as "evaluate"'],
  [
    /(\/\*\*[\s*]+|\/\/ )(Of|Whose|Whom|Who|Whoever|Told|So (many|much|long))\b/g,
    'start the comment with its subject or with a verb',
  ],
];

const isProduct = (path: string) =>
  /^(packages|apps)\/[^/]+\/src\/.*\.(tsx?|mjs)$/.test(path) && !/\.test\.tsx?$|\/gen\//.test(path);

function problemsIn(source: string): string[] {
  // Split identifiers into words, so that the rules apply to names too.
  const text = source.replace(/(?<=[a-z\d])(?=[A-Z])|_/g, ' ');
  return RULES.flatMap(([pattern, advice]) =>
    [...text.matchAll(pattern)].map(({ index }) => `${text.slice(0, index).split('\n').length} ${advice}`),
  );
}

test('product code has no retired words and no comments without a subject', () => {
  const checked = files.filter(isProduct);
  assert.ok(checked.length > 0);
  const wrong = checked.flatMap((path) => problemsIn(read(path)).map((problem) => `${path}:${problem}`));
  assert.deepEqual(wrong, []);
});

/** These words have their one meaning elsewhere in the product. */
const RESERVED: readonly (readonly [folder: RegExp, pattern: RegExp, advice: string])[] = [
  [/^packages\/configs\//, /cohort/i, 'say "reader group", because cohorts are those of visitors'],
  [/^packages\/disk\//, /layer/i, 'say "write set"'],
  [/^packages\/(disk|kv|member)\//, /\btags?\b|(?<!'flushed)Tags?\b/, 'say "applied index"'],
];

test('no package gives a second meaning to a word of the glossary', () => {
  const wrong = RESERVED.flatMap(([folder, pattern, advice]) =>
    files
      .filter((path) => isProduct(path) && folder.test(path) && pattern.test(read(path)))
      .map((path) => `${path} ${advice}`),
  );
  assert.deepEqual(wrong, []);
});

test('documents say musterd ctl, because the package has no musterctl', () => {
  // The word may be part of a path, and the name of the alias that shell completion needs.
  const retired = /(?<![/-]|alias )\bmusterctl\b(?![.-]\w)/;
  assert.deepEqual(
    files.filter((path) => path.endsWith('.md') && retired.test(read(path))),
    [],
  );
});

test('the rules match names and comments, but not parts of other words', () => {
  for (const bad of ['GrpcDoor', 'TALLIES_MAX', 'leaderLink', '// Of it', '/** Who asks', '/**\n * Whose']) {
    assert.equal(problemsIn(bad).length, 1, bad);
  }
  assert.deepEqual(problemsIn('/** Offsets are totally ordered. */ // Whole seconds.'), []);
});

/** Returns the lines on which an identifier is `one`. Parsing is slow, so it is skipped if only comments have the word. */
function findOnes(path: string, source: string): number[] {
  if (!/^(?!\s*(\/\*\*.*\*\/$|\* |\/\/)).*\bone\b/m.test(source)) return [];
  const lines: number[] = [];
  new Visitor({
    Identifier({ name, start }) {
      if (name === 'one') lines.push(source.slice(0, start).split('\n').length);
    },
  }).visit(parseSync(path, source).program);
  return lines;
}

test('product code names a variable for what it holds, and never "one"', () => {
  assert.deepEqual(findOnes('a.ts', "// one\nconst text = 'one';\nlist.map(([, one]) => 1);"), [3]);
  const wrong = files
    .filter(isProduct)
    .flatMap((path) => findOnes(path, read(path)).map((line) => `${path}:${line}`));
  assert.deepEqual(wrong, []);
});
