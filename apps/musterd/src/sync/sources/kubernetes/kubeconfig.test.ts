import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { temporaryDirectory } from '../../../../../../test/support/at-exit.ts';
import { Kubeconfig } from './kubeconfig.ts';

const HOME = temporaryDirectory('kubeconfig');
const { signal } = new AbortController();

function write(name: string, content: string | object): string {
  const file = join(HOME, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, typeof content === 'string' ? content : stringify(content), { mode: 0o700 });
  return file;
}

const makeConfig = (name: string, user: object = {}, server = `https://${name}.invalid`) => ({
  'current-context': name,
  contexts: [{ name, context: { cluster: name, user: name } }],
  clusters: [{ name, cluster: { server } }],
  users: [{ name, user }],
});
const open = (content: string | object, context?: string) =>
  new Kubeconfig({ kubeconfig: write('config', content), context }, process.env);

test('the flag comes before KUBECONFIG, and that before the home folder', async () => {
  write('.kube/config', makeConfig('home'));
  const [kubeconfig, KUBECONFIG] = [
    write('flag', makeConfig('flag')),
    write('variable', makeConfig('variable')),
  ];
  for (const [options, env, name] of [
    [{ kubeconfig }, { KUBECONFIG }, 'flag'],
    [{}, { KUBECONFIG }, 'variable'],
    [{}, {}, 'home'],
  ] as const)
    assert.equal(
      (await new Kubeconfig(options, { HOME, ...env }).load(signal)).server,
      `https://${name}.invalid`,
    );
});

test('several files are merged, and a path is relative to the file that has it', async () => {
  write('second/token', 'of-b\n');
  const KUBECONFIG = [
    join(HOME, 'absent'),
    write('empty', ''),
    write('first/config', makeConfig('a', { token: 'of-a' })),
    write('second/config', makeConfig('b', { tokenFile: 'token' })),
    write('third/config', makeConfig('a', { token: 'hidden' })),
  ].join(delimiter);
  assert.equal((await new Kubeconfig({}, { KUBECONFIG }).load(signal)).token, 'of-a');
  assert.equal((await new Kubeconfig({ context: 'b' }, { KUBECONFIG }).load(signal)).token, 'of-b');
});

test('a renewed token is used, but kubectl config use-context does not move a running importer', async () => {
  const config = open(makeConfig('a', { token: 'old' }));
  write('config', { ...makeConfig('a', { token: 'new' }), 'current-context': 'b' });
  assert.equal((await config.load(signal)).token, 'new');
});

test('no token is sent without TLS', async () => {
  assert.equal(
    (await open(makeConfig('a', { token: 'secret' }, 'http://a.invalid')).load(signal)).token,
    undefined,
  );
});

test('an exec plugin runs once for all requests, and again when its credential expires', async () => {
  write('bin/plugin', '#!/bin/sh\necho "$KUBERNETES_EXEC_INFO" >>"$LOG"; echo "$1"');
  for (const [year, runs] of [
    [2999, 1],
    [2001, 2],
  ]) {
    const log = write('log', '');
    const args = [
      JSON.stringify({ status: { token: 'made', expirationTimestamp: `${year}-01-01T00:00:00Z` } }),
    ];
    const config = open(
      makeConfig('a', {
        exec: { command: 'bin/plugin', args, env: [{ name: 'LOG', value: log }], provideClusterInfo: true },
      }),
    );
    await Promise.all([config.load(signal), config.load(signal)]);
    assert.equal((await config.load(signal)).token, 'made');
    assert.equal(
      readFileSync(log, 'utf8').match(/"interactive":false,"cluster":\{"server":"https:..a.invalid"/g)
        ?.length,
      runs,
    );
  }
});

test('a mistake is explained without showing a secret', async () => {
  assert.throws(() => new Kubeconfig({}, { HOME: join(HOME, 'absent') }), /no kubeconfig at .*--kubeconfig/);
  assert.throws(() => open(makeConfig('a'), 'b'), /no context "b" in .*, which has: a$/);
  const runShell = (script: string) =>
    makeConfig('a', { exec: { command: 'sh', args: ['-c', script, 'secret'] } });
  for (const [content, expected] of [
    ['token: [secret', /is not a kubeconfig/],
    [{}, /no current-context .*--context/],
    [makeConfig('a', { as: 'other' }), /"as" in a kubeconfig is not supported/],
    [makeConfig('a', { 'client-key': 'absent' }), /cannot read .*absent: no such file/],
    [makeConfig('a', { exec: { command: './absent', installHint: 'ask Ada' } }), /ENOENT.*ask Ada/],
    [runShell('echo expired >&2; exit 3'), /failed \(3\): expired$/],
    [runShell('echo secret'), /printed no ExecCredential/],
  ] as const)
    await assert.rejects(
      async () => open(content).load(signal),
      ({ message }: Error) => expected.test(message) && !message.includes('secret'),
    );
});
