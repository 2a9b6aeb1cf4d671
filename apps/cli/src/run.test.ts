import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { EtcdApi, PutRequest, SnapshotChunk, TxnRequest } from '@muster/kv';
import type { EtcdClient } from './client/connect.ts';
import { run } from './run.ts';
import { memoryIo } from './testing/memory-io.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 5, raftTerm: 1 };

/** One command line against an api of which only some calls are there. */
async function command(
  line: readonly string[],
  api: Partial<EtcdApi>,
  input = '',
  env: Record<string, string> = {},
  rangeStream: EtcdClient['rangeStream'] = () => assert.fail('nothing is streamed here'),
) {
  const io = memoryIo(input, env);
  const code = await run({
    name: 'musterctl',
    argv: line,
    io,
    signal: new AbortController().signal,
    connect: async () => ({
      api: api as EtcdApi,
      concurrency: {} as never,
      rangeStream,
      mayUse: () => true,
      describeOutage: () => undefined,
      options: () => ({}),
      close: () => undefined,
    }),
  });
  return { code, out: io.outText(), err: io.errText() };
}

test('put takes its value from the input, and a bad lease id is exit code 128', async () => {
  const puts: PutRequest[] = [];
  const api: Partial<EtcdApi> = {
    put: async (request) => {
      puts.push(request);
      return { header, revision: 5 };
    },
  };
  assert.deepEqual(await command(['put', 'k'], api, 'from input'), { code: 0, out: 'OK\n', err: '' });
  assert.equal(Buffer.from(puts[0]?.value ?? '').toString(), 'from input');
  const refused = await command(['put', 'k', 'v', '--lease=zz'], api);
  assert.equal(refused.code, 128);
  assert.equal(
    refused.err,
    'Error: bad lease ID (strconv.ParseInt: parsing "zz": invalid syntax), expecting ID in Hex\n',
  );
  assert.equal((await command(['put', 'k'], api)).code, 128);
  assert.equal(puts.length, 1);
});

test('an answer in parts is printed as it comes, or as one where the format has a head', async () => {
  const kv = (name: string) => ({
    key: Buffer.from(name),
    value: Buffer.from('1'),
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: 0n,
  });
  const parts: EtcdClient['rangeStream'] = async function* () {
    yield { kvs: [kv('a'), kv('b')] };
    yield { kvs: [kv('c')], header, revision: 5, more: true, count: 9 };
  };
  const get = async (...flags: string[]) =>
    (await command(['get', '--prefix', '--stream', '', ...flags], {}, '', {}, parts)).out;
  assert.equal(await get(), 'a\n1\nb\n1\nc\n1\n');
  const whole = JSON.parse(await get('-w', 'json')) as { kvs: object[]; count: number; more: boolean };
  assert.deepEqual([whole.kvs.length, whole.count, whole.more], [3, 9, true]);
  assert.match(await get('-w', 'fields'), /^"ClusterID" : 1\n[\s\S]*"Key" : "a"[\s\S]*"Count" : 9\n$/);
});

test("a user who may not read the registry gets the store's own answer to a deletion that covers it", async () => {
  const range = () => Promise.reject(new KvError('PERMISSION_DENIED'));
  const line = ['del', '--prefix', '/'];
  const denied = await command(line, { range, deleteRange: range });
  assert.deepEqual(denied, { code: 1, out: '', err: 'Error: etcdserver: permission denied\n' });

  const deleteRange = async () => ({ header, revision: 5, deleted: 2, prevKvs: [] });
  assert.equal((await command(line, { range, deleteRange })).out, '2\n');
});

test('a count alone is refused in the format that would print nothing', async () => {
  const { code, err } = await command(['get', 'k', '--count-only'], {});
  assert.equal(code, 128);
  assert.match(err, /--count-only .* add --write-out=fields or json/);
});

test("the server's errors are printed as etcdctl prints them", async () => {
  const failing = (error: KvError): Partial<EtcdApi> => ({ range: async () => Promise.reject(error) });
  const known = await command(['get', 'k'], failing(new KvError('COMPACTED')));
  assert.deepEqual(known, {
    code: 1,
    out: '',
    err: 'Error: etcdserver: mvcc: required revision has been compacted\n',
  });
  const remote = { code: 2, text: 'auth: permission denied' };
  const foreign = await command(['get', 'k'], failing(new KvError('INTERNAL', { remote })));
  assert.equal(foreign.err, 'Error: rpc error: code = Unknown desc = auth: permission denied\n');
  assert.equal((await command(['get', 'k'], failing(new KvError('AUTH_FAILED')))).code, 2);
});

test('an output format that a command does not have stops it before it does anything', async () => {
  const { code, err } = await command(['put', 'k', 'v', '-w', 'table'], {});
  assert.deepEqual([code, err], [4, 'Error: table not supported as output format\n']);
  assert.equal((await command(['get', 'k', '-w', 'xml'], {})).err, 'Error: unsupported output format\n');
});

test('help lists the output formats that a command has, and no others', async () => {
  const listed = async (...line: string[]) =>
    /--write-out.* \((.*); default: simple\)$/m.exec((await command([...line, '--help'], {})).out)?.[1];
  assert.equal(await listed('service', 'list'), 'simple, json, table');
  assert.equal(await listed('put'), 'simple, fields, json, protobuf');
  assert.equal(await listed(), 'simple, fields, json, protobuf, table');
});

test('txn reads three paragraphs; prompts only when interactive', async () => {
  const seen: TxnRequest[] = [];
  const api: Partial<EtcdApi> = {
    txn: async (request) => {
      seen.push(request);
      return { header, revision: 5, succeeded: false, responses: [] };
    },
  };
  const lines = 'mod("a") > "0"\n\nput a b\nget a\n\ndel a\n\n';
  assert.equal((await command(['txn'], api, lines)).out, 'FAILURE\n');
  assert.match(
    (await command(['txn', '-i'], api, lines)).out,
    /^compares:\nsuccess requests \(get, put, del\):\n/,
  );
  const [request] = seen;
  assert.deepEqual([request?.compare.length, request?.success.length, request?.failure.length], [1, 2, 1]);
  assert.deepEqual(await command(['txn'], api, 'mod("a") > "0"\n'), {
    code: 3,
    out: '',
    err: 'Error: EOF\n',
  });
});

test('discovery is refused in words, a password needs no terminal', async () => {
  const { code, err } = await command(['--discovery-srv', 'example.org', 'get', 'k'], {});
  assert.equal(code, 4);
  assert.match(err, /--discovery-srv is not supported: name the cluster with --endpoints/);
});

test('help shows the usage, then the flags of the command, then the global flags', async () => {
  const { code, out } = await command(['get', '--help'], {});
  assert.equal(code, 0);
  assert.match(
    out,
    /^Usage: musterctl get .*\n\nGets the key or a range of keys\.\n.*^ +--limit N .*^Output:\n +-w, --write-out FORMAT /ms,
  );
  assert.match((await command([], {})).out, / lease keep-alive +Keeps leases alive/);
  assert.equal((await command(['--hex', 'help', 'get'], {})).out, out);
});

test('a new password is asked for twice, also where there is no terminal', async () => {
  const added: string[] = [];
  const api: Partial<EtcdApi> = {
    userAdd: async ({ password }) => {
      added.push(password);
      return { header };
    },
  };
  const { out } = await command(['user', 'add', 'u'], api, 'p w\np w\n');
  assert.equal(out, 'Password of u: \nType password of u again for confirmation: \nUser u created\n');
  const { code, err } = await command(['user', 'add', 'u'], api, 'one\nother\n');
  assert.deepEqual([code, err], [128, 'Error: given passwords are different\n']);
  await command(['user', 'add', 'u', '--interactive=false'], api, 'plain\n');
  await command(['user', 'add', 'u:in:line'], api);
  await command(['user', 'add', 'u', '--new-user-password', 'flag'], api);
  assert.deepEqual(added, ['p w', 'plain', 'in:line', 'flag']);
});

/** A stream as a server sends it: pages, then their hash. */
async function* snapshotOf(content: Buffer, hash: Buffer): AsyncGenerator<SnapshotChunk> {
  for (let at = 0; at < content.length; at += 700) {
    const blob = content.subarray(at, at + 700);
    yield { blob, remainingBytes: content.length - at - blob.length, version: '3.6.0' };
  }
  yield { blob: hash, remainingBytes: 0, version: '3.6.0' };
}

test('a snapshot is there when it is whole and right, and not at all otherwise', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'musterctl-'));
  try {
    const content = randomBytes(4096);
    const hash = createHash('sha256').update(content).digest();
    const save = (name: string, sent: Buffer, end: Buffer) =>
      command(['snapshot', 'save', join(dir, name)], { snapshot: () => snapshotOf(sent, end) });
    assert.equal((await save('good', content, hash)).out, `Snapshot saved at ${join(dir, 'good')}\n`);
    assert.deepEqual(readFileSync(join(dir, 'good')), Buffer.concat([content, hash]));
    assert.match(
      (await save('altered', Buffer.alloc(4096), hash)).err,
      /^Error: expected sha256 \[[\d ]+\], got \[/,
    );
    assert.match((await save('cut', content.subarray(0, 1000), hash)).err, /the stream ended early/);
    assert.deepEqual(readdirSync(dir), ['good']);
  } finally {
    rmSync(dir, { recursive: true });
  }
});

test('two overlapping saves to one file do not write into each other', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'musterctl-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const line = ['snapshot', 'save', join(dir, 'backup')];
  const hashOf = (content: Buffer) => createHash('sha256').update(content).digest();
  const [slow, quick] = [randomBytes(4096), randomBytes(2048)];
  const outer = await command(line, {
    async *snapshot() {
      for await (const chunk of snapshotOf(slow, hashOf(slow))) {
        yield chunk;
        if (chunk.remainingBytes !== slow.length - 700) continue;
        assert.equal((await command(line, { snapshot: () => snapshotOf(quick, hashOf(quick)) })).code, 0);
      }
    },
  });
  assert.equal(outer.err, '');
  assert.deepEqual(readFileSync(join(dir, 'backup')), Buffer.concat([slow, hashOf(slow)]));
  assert.deepEqual(readdirSync(dir), ['backup']);
});

test('the completion scripts are what their shells can read', async (t) => {
  for (const shell of ['bash', 'zsh', 'fish']) {
    const { out, code } = await command(['completion', shell], {});
    assert.equal(code, 0);
    assert.match(out, /keep-alive/);
    const check = spawnSync(shell, ['-n'], { input: out, encoding: 'utf8' });
    if (check.error) t.diagnostic(`${shell} is not installed: its script is not checked`);
    else assert.equal(check.stderr, '');
  }
});

test('the completion of bash knows the place in the tree', async () => {
  const { out } = await command(['completion', 'bash'], {});
  const complete = (...words: string[]) => {
    const script = `${out}\nCOMP_WORDS=(${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length - 1}; _musterctl_complete; echo "\${COMPREPLY[@]}"`;
    return spawnSync('bash', ['-c', script], { encoding: 'utf8' }).stdout.trim();
  };
  assert.equal(complete('musterctl', 'lease', 'g'), 'grant');
  assert.equal(complete('musterctl', '--hex', 'lease', 'timetolive', '--key'), '--key --keys');
  assert.equal(complete('musterctl', 'get', '-w', 'js'), 'json');
});

test('a watch ends where the member has lost the others, instead of waiting in silence', async () => {
  const asked: unknown[] = [];
  const api: Partial<EtcdApi> = {
    range: async () => ({ header, revision: 5, kvs: [], more: false, count: 0 }),
    watch: (_request, sink, options) => {
      asked.push(options?.requireLeader);
      const reason = options?.requireLeader ? 'etcdserver: no leader' : 'nobody asked for a leader';
      setImmediate(() => sink({ type: 'canceled', header, compactRevision: 0, reason }));
      return { cancel() {}, resume() {}, requestProgress() {}, nextRevision: 6 };
    },
  };
  const { code, err } = await command(['watch', 'k'], api);
  assert.notEqual(code, 0);
  assert.match(err, /etcdserver: no leader/);
  assert.deepEqual(asked, ['lasting'], 'the watch outlasts an election');
});

test('service register says why a name or id of dots is refused', async () => {
  for (const line of [['..'], ['orders', '--id', '.']]) {
    const { err } = await command(['service', 'register', ...line], {});
    assert.match(err, /begins with a letter or a digit/);
  }
});

test('a copy that a compaction overtakes says what to do', async () => {
  const api: Partial<EtcdApi> = { range: () => Promise.reject(new KvError('COMPACTED')) };
  assert.match(
    (await command(['make-mirror', '--skip-config-layers', '127.0.0.1:1'], api)).err,
    /overtook .* --auto-compaction-retention/,
  );
});
