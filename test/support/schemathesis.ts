/** Runs schemathesis, which makes valid and invalid requests from the OpenAPI document, against a member of its own. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { base64, post } from './etcd-json.ts';
import { startMuster } from './muster.ts';
import { pythonProgram } from './python.ts';
import { addUser, enableAuth } from './users.ts';

const PROGRAM = pythonProgram('schemathesis');
const HOOKS = fileURLToPath(
  new URL('../interop/store/clients/python/schemathesis_hooks.py', import.meta.url),
);
const CHECKS = [
  'status_code_conformance',
  'content_type_conformance',
  'response_headers_conformance',
  'response_schema_conformance',
  'no_unprovoked_server_error',
];
/** Half of the requests name a service, configuration, instance or key that exists, which random names would hardly ever do. */
const CONFIG = `
[dictionaries]
services = { values = ["orders"] }
ids = { values = ["a", "b"] }
keys = { values = ["json", "text", "bytes"] }
[parameters]
"path.name" = { dictionary = "services", probability = 0.5 }
"path.key" = { dictionary = "keys", probability = 0.5 }
"query.key" = { dictionary = "keys", probability = 0.5 }
[[operations]]
include-path-regex = "/instances/"
parameters = { "path.id" = { dictionary = "ids", probability = 0.5 } }
`;

export const skipSchemathesis = PROGRAM === undefined;

async function fill(url: string): Promise<void> {
  const instance = JSON.stringify({ url: 'http://10.0.0.1', ttl: '1h', metadata: { team: 'red' } });
  const bodies = {
    'kv/json': '{"rate":10}',
    'kv/text': 'hello',
    'kv/bytes': new Uint8Array([0xff, 0]),
    'services/orders/instances/a': instance,
    'services/orders/instances/b': instance,
  };
  for (const rate of [10, 20])
    assert.ok(
      (await fetch(`${url}/v1/configs/orders?format=json`, { method: 'PUT', body: `{"rate":${rate}}` })).ok,
    );
  for (const [path, body] of Object.entries(bodies)) {
    const headers = { 'content-type': path.startsWith('kv') ? 'text/plain' : 'application/json' };
    assert.equal((await fetch(`${url}/v1/${path}`, { method: 'PUT', body, headers })).status, 201);
  }
}

/** Turns authentication on. Resolves with the token of a user who may write every key, but read only some. */
async function restrictedUser(url: string): Promise<string> {
  await addUser(url, 'ann', 'secret', { '': 'WRITE' });
  const perm = { permType: 'READWRITE', key: base64('/'), range_end: base64('k') };
  await post(url, '/v3/auth/role/grant', { name: 'ann', perm });
  await enableAuth(url, 'secret');
  const login = await post(url, '/v3/auth/authenticate', { name: 'ann', password: 'secret' });
  return (login as { token: string }).token;
}

/**
 * Fails for an undocumented status or content type, a response against its schema, or a server error. Only `/v1/watch` is
 * left out, because its response does not end. Long polls are shortened. Resolves with the summary.
 */
export async function schemathesis(
  caller: 'without users' | 'with a login' | 'without a login',
  flags: readonly string[],
): Promise<string> {
  const cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', '--auth-token-ttl=3600'] });
  try {
    const url = cluster.endpoints[0] as string;
    await fill(url);
    const token = caller === 'without users' ? undefined : await restrictedUser(url);
    const cwd = temporaryDirectory('schemathesis');
    writeFileSync(join(cwd, 'schemathesis.toml'), CONFIG);
    const args = [
      'run',
      `${url}/openapi.json`,
      `--checks=${CHECKS.join()}`,
      '--exclude-operation-id=watch',
      '--workers=1',
      '--no-color',
      '--generation-database=none',
      '--generation-with-security-parameters=false',
      '--suppress-health-check=all',
      '--request-timeout=60',
      ...(caller === 'with a login' ? [`--header=Authorization: Bearer ${token}`] : []),
      ...flags,
    ];
    const env = { SCHEMATHESIS_HOOKS: HOOKS, PYTHONDONTWRITEBYTECODE: '1' };
    const run = new Child(PROGRAM as string, args, { cwd, env });
    // The command that repeats a failure can be longer than all the output that `Child` keeps.
    const lines: string[] = [];
    createInterface(run.process.stdout as Readable).on('line', (line) => lines.push(line.slice(0, 1000)));
    assert.equal(await run.exited, 'exit code 0', `${lines.join('\n')}\n${run.output.slice(-1000)}`);
    assert.match(run.output, /[1-9]\d+ generated/);
    return run.output.slice(run.output.lastIndexOf(' SUMMARY '));
  } finally {
    await cluster.close();
  }
}
