import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { skipWithoutKubernetes } from '../../../interop/registry/sync/workloads.ts';
import { Child } from '../../../support/child.ts';
import { missing } from '../../../support/missing.ts';
import { NO_PROXY_VARIABLES } from '../../../support/musterd-proxy.ts';

const NAMESPACES = [
  '--user',
  '--map-root-user',
  '--net',
  '--mount',
  '--pid',
  '--fork',
  '--kill-child',
  '--mount-proc',
];
const canIsolate =
  spawnSync('unshare', [...NAMESPACES, 'ip', 'link']).status === 0 || missing('ip (with user namespaces)');

test('a caller outside Kubernetes fails no call through a rollout, changed ports, a restart of the API server and a killed importer', {
  skip: skipWithoutKubernetes || !canIsolate,
}, async (t) => {
  const script = fileURLToPath(new URL('rollout.child.ts', import.meta.url));
  const child = new Child('unshare', [...NAMESPACES, process.execPath, script], { env: NO_PROXY_VARIABLES });
  t.after(() => child.stop('SIGKILL'));
  assert.equal(await child.exited, 'exit code 0', child.output);
  t.diagnostic(child.output);
});
