/** What an editor shows and accepts in a project that has installed the SDK's tarball. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { promisify } from 'node:util';
import { type Conditions, NAMES } from '../../../apps/dev/src/release/published.ts';
import { ROOT } from '../../../apps/dev/src/repository.ts';
import { projectWith } from '../../support/npm.ts';
import { packed } from '../../support/packed.ts';
import { listMembers, type Member } from './public-options.ts';

const run = promisify(execFile);
const UNDICIS = [6, 7, 8];
/** The ways in which a hover says what a number stands for. */
const UNIT =
  /\b((milli)?seconds|bytes|per cent|number of|in a row|relative to|(mod)?revision|port|index|unit of)\b/i;

let project: string;
let members: Member[];
let options: Member[];

before(async () => {
  const undicis = UNDICIS.map((major) => `undici-${major}@npm:undici@${major}`);
  project = await projectWith(await packed(NAMES.sdk), '@types/node@26', '@types/react@19', ...undicis);

  const sdk = realpathSync(join(project, 'node_modules', NAMES.sdk));
  const { exports } = JSON.parse(readFileSync(join(sdk, 'package.json'), 'utf8'));
  const entries = Object.values<Partial<Conditions>>(exports).flatMap(({ types }) =>
    types ? join(sdk, types.default) : [],
  );
  members = listMembers(sdk, entries);
  options = members.filter(({ kind }) => kind === 'option');
});

function assertNone(found: readonly Member[]): void {
  assert.deepEqual(
    found.map(({ path, hover }) => `${path}: ${hover}`),
    [],
  );
}

/** Resolves with the compiler's complaints about `code`, which can use a client named `muster`. */
async function compile(code: string, environment: { lib: string[]; types: string[] }): Promise<string> {
  const compilerOptions = {
    ...environment,
    module: 'nodenext',
    strict: true,
    noEmit: true,
    skipLibCheck: true,
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['main.ts'] }));
  writeFileSync(
    join(project, 'main.ts'),
    `import { connect } from '${NAMES.sdk}';\nconst muster = connect();\n${code}`,
  );

  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  return run(process.execPath, [compiler, '-p', project], { timeout: 50_000 }).then(
    () => '',
    (error) => error.stdout || error.message,
  );
}

const IN_NODE = { lib: ['es2022'], types: ['node'] };
const IN_BROWSER = { lib: ['es2022', 'dom'], types: [] };

test('the walk reaches nested options, those of returned objects, and those of other entry points', () => {
  const paths = options.map(({ path }) => path).join('\n');
  assert.match(paths, /register\(options\)\.shutdown\.linger$/m);
  assert.match(paths, /register\(\)\.drain\(options\)\.timeout$/m);
  assert.match(paths, /^putRules\(body\)\.routes\.to\.weight$/m);
  assert.match(paths, /^MusterProvider\(\w+\)\.options$/m);
  assert.ok(options.length > 200, `found ${options.length} options`);
});

test('every option and every method has a hover', () => {
  assertNone(members.filter(({ kind, hover }) => kind !== 'result' && hover === ''));
});

test('every option that may be left out names its default', () => {
  assertNone(options.filter(({ isOptional, hover }) => isOptional && !/\bdefaults?\b/i.test(hover)));
});

test('every option that takes a number names its unit', () => {
  // React renders a child that is a number as text.
  const numbers = options.filter(({ isNumber, path }) => isNumber && !path.endsWith('.children'));
  assertNone(numbers.filter(({ hover }) => !UNIT.test(hover)));
});

test("every duration asks for a unit, except a call's timeout", () => {
  const lenient = options.filter(({ isDuration, isNumber }) => isDuration && isNumber);
  assert.deepEqual(
    lenient.map(({ path }) => path.split('.').at(-1)),
    ['timeout'],
  );
});

test("nothing is typed any, even without Node's types", () => {
  assertNone(members.filter(({ isAny }) => isAny));
});

test("the agent and the dispatcher fit the project's own Node and undici, and not each other", async () => {
  const withUndicis = UNDICIS.map(
    (major) => `
      import * as undici${major} from 'undici-${major}';
      await undici${major}.request(url, { dispatcher });
      undici${major}.setGlobalDispatcher(dispatcher.compose(undici${major}.interceptors.retry()));`,
  );
  const code = `
    import http from 'node:http';
    import https from 'node:https';
    const { agent, dispatcher } = muster;
    const url = 'http://orders.muster/';
    http.get(url, { agent });
    agent satisfies https.Agent;
    await fetch(url, { dispatcher });
    ${withUndicis.join('')}
    // @ts-expect-error
    http.get(url, { agent: dispatcher });
    // @ts-expect-error
    await fetch(url, { dispatcher: agent });`;
  assert.equal(await compile(code, IN_NODE), '');
});

test("a project for browsers does not get Node's globals from the SDK", async () => {
  assert.match(await compile('process.exit();', IN_BROWSER), /Cannot find name 'process'/);
});

test('for a misspelt event the compiler names the right one', async () => {
  const code = `(await muster.services.discover('orders')).on('changed', () => {});`;
  assert.match(await compile(code, IN_BROWSER), /"changed".*"change"/);
});
