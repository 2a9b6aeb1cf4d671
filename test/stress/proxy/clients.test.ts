import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { goProgram } from '../../support/go.ts';
import { javaProgram } from '../../support/java.ts';
import { pythonProgram } from '../../support/python.ts';

const CASES = fileURLToPath(new URL('./clients.child.ts', import.meta.url));
/** There the cases can serve 169.254.169.254 and port 80, and no call can leave the machine. */
const OWN_NETWORK = ['--user', '--map-root-user', '--net'];

const skip =
  skipWithout('curl', 'ip') ||
  !(goProgram('proxy-caller') && javaProgram('ProxyCaller') && pythonProgram('python')) ||
  (spawnSync('unshare', [...OWN_NETWORK, 'true']).status !== 0 && 'it takes user namespaces');

test('real clients reach services and other hosts under musterd run', { skip }, async () => {
  const command = [process.execPath, '--test-force-exit', '--test-reporter=dot', CASES];
  const child = new Child('unshare', [...OWN_NETWORK, ...command], { env: { NODE_TEST_CONTEXT: undefined } });
  assert.equal(await child.exited, 'exit code 0', child.output);
});
