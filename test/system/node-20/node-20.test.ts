/** Runs other test files on the oldest Node that Muster supports. The programs that those start run on it too. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { files, ROOT } from '../../../apps/dev/src/repository.ts';
import { Child } from '../../support/child.ts';
import { nodeOf, projectWith } from '../../support/npm.ts';
import { IS_STRESS } from '../../support/stress.ts';

/** These tests depend most on Node's own HTTP, sockets and asynchronous context. */
const ALWAYS =
  /^(?:test\/system\/(?:proxy\/(?:http|grpc|tcp|drain|[\w-]*logins)\.|sdk\/(?:agent|app-server|calls|http2)\.)|packages\/calls\/src\/(?:attempt|transport)\/)/;
const IN_STRESS =
  /^(?:test\/(?:system\/(?:proxy|sdk)|interop\/proxy\/differential)|packages\/(?:services|probes|calls|sdk|proxy|grpc-resolver))\//;
/** The clients and servers of these tests use `node:http2`, which can abort in Node 20.19.0. So only their proxy runs on Node 20. */
const PROXY_ONLY = new Set(['test/system/proxy/http2-load.test.ts']);
const RUN_FILE = fileURLToPath(new URL('run-file.mjs', import.meta.url));

const node = await nodeOf('20.19.0');
const env = {
  NODE_TEST_CONTEXT: undefined,
  // The time limits of the stress tier do not allow for compiling.
  TEST_TIER: 'system',
  // fast-check 5 needs iterator helpers, and a polyfill would hide the product's use of them.
  FAST_CHECK_PROJECT: await projectWith('fast-check@4'),
  PROGRAMS_UNDER_TEST:
    process.env.PROGRAMS_UNDER_TEST ??
    (await (await import('../../tools/runner/programs.ts')).bundlePrograms()),
};

function startOnOldNode(file: string): Child {
  return new Child(node, ['--experimental-websocket', '--test-reporter=spec', RUN_FILE, file], {
    cwd: ROOT,
    env: { ...env, NODE_OPTIONS: `--import=${new URL('preload.mjs', import.meta.url)}` },
  });
}

function startWithOldProxy(file: string): Child {
  return new Child(process.execPath, ['--test-reporter=spec', file], {
    cwd: ROOT,
    env: { ...env, PROXY_NODE: node },
  });
}

for (const file of files) {
  if (!file.endsWith('.test.ts') || !(ALWAYS.test(file) || (IS_STRESS && IN_STRESS.test(file)))) continue;
  test(`${file} passes on Node 20`, async (t) => {
    const child = PROXY_ONLY.has(file) ? startWithOldProxy(file) : startOnOldNode(file);
    t.after(() => child.stop('SIGKILL'));
    assert.equal(await child.exited, 'exit code 0', child.output);
  });
}
