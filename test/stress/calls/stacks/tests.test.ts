/** Test runners and mock libraries, with the packed packages: the example's suites, and every way to call by name. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { envOf, installExample } from '../../../interop/calls/stacks/stack.ts';
import { stressTest } from '../../../support/stress.ts';
import { IN_JEST, MSW, NOCK, UNDER_MOCKS } from './tests-suites.ts';

/** Maps a binding, as `import` writes it, to its module. */
type Imports = Readonly<Record<string, string>>;

const COMMON: Imports = {
  assert: 'node:assert/strict',
  http: 'node:http',
  '{ once }': 'node:events',
  axios: 'axios',
  '{ connect, MusterError }': NAMES.sdk,
  '{ startMuster }': NAMES.test,
};
const GRPC: Imports = { '{ registerResolver }': NAMES.grpc };
const NODE_TEST: Imports = { '{ test, before as beforeAll, after as afterAll }': 'node:test' };
const JEST = ['node_modules/jest/bin/jest.js', '--runInBand', '--no-watchman', '--testTimeout=30000'];
/** Nothing listens there. */
const NO_REGISTRY = ['http://127.0.0.1:1'];

/**
 * msw 3 and nock 15 mock sockets (`src/interceptors/net` of @mswjs/interceptors 0.45). msw 2 and nock 14 replace `fetch`
 * and the agent of each request (`src/interceptors/ClientRequest` of 0.41).
 */
const mswOf = (name: string) => ({ '* as msw': name, '{ setupServer }': `${name}/node` });
const MOCKS = {
  msw: { imports: mswOf('msw'), code: `const replacesAgents = false;${MSW}` },
  'msw-2': { imports: mswOf('msw-2'), code: `const replacesAgents = true;${MSW}` },
  nock: { imports: { nock: 'nock' }, code: `const replacesAgents = false;${NOCK}` },
  'nock-14': { imports: { nock: 'nock-14' }, code: `const replacesAgents = true;${NOCK}` },
};

describe('tests of one’s own', { concurrency: 2 }, () => {
  let cwd: string;
  before(async () => {
    cwd = await installExample('tests', [NAMES.sdk, NAMES.test, NAMES.grpc]);
  });

  function suite(name: string, imports: Imports, code: string): string {
    const head = Object.entries({ ...COMMON, ...imports }).map(([binding, from]) =>
      name.endsWith('.mjs') ? `import ${binding} from '${from}';` : `const ${binding} = require('${from}');`,
    );
    writeFileSync(join(cwd, name), head.join('\n') + code);
    return name;
  }

  /** The program must end by itself. Resolves with its output. */
  async function node(...args: readonly string[]): Promise<string> {
    const options = { cwd, env: { ...envOf(NO_REGISTRY), NO_COLOR: '1' }, timeout: 120_000 };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options).catch((error) =>
      assert.fail(`${error.message}\n${error.stdout}`),
    );
    assert.doesNotMatch(
      stdout + stderr,
      /did not exit|MaxListeners|Muster: |after the Jest environment|Cannot log after/,
    );
    return stdout + stderr;
  }

  test('Jest needs no configuration for CommonJS', async () => {
    const { imports, code } = MOCKS['nock-14'];
    const files = [
      'jest.test.js',
      suite('calls.test.js', GRPC, IN_JEST),
      suite('mocked.test.js', imports, code + UNDER_MOCKS),
    ];
    assert.match(await node(...JEST, '--runTestsByPath', ...files), /Suites: 3 passed/);
  });

  stressTest('Jest runs ES modules', async () => {
    const { imports, code } = MOCKS.msw;
    const files = [
      'jest-esm.test.mjs',
      suite('calls.test.mjs', { ...GRPC, '{ jest }': '@jest/globals' }, IN_JEST),
      suite('mocked.test.mjs', imports, code + UNDER_MOCKS),
    ];
    const output = await node('--experimental-vm-modules', ...JEST, '--runTestsByPath', ...files);
    assert.match(output, /Suites: 3 passed/);
  });

  test('Vitest', async () => {
    assert.match(await node('node_modules/vitest/vitest.mjs', 'run', 'vitest.test.mjs'), /2 passed/);
  });

  for (const [name, { imports, code }] of Object.entries(MOCKS)) {
    test(`${name} mocks a service by its name, and passes other calls on to its instances`, async () => {
      // The example of a library serves its older release too, which is installed under another name.
      const [library] = name.split('-');
      const example = readFileSync(join(cwd, `${library}.test.mjs`), 'utf8');
      writeFileSync(
        join(cwd, `example-${name}.mjs`),
        example.replaceAll(`from '${library}`, `from '${name}`),
      );
      await node(`example-${name}.mjs`);
      await node(suite(`under-${name}.mjs`, { ...NODE_TEST, ...imports }, code + UNDER_MOCKS));
    });
  }
});
