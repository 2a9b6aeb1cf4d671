/** musterctl beside etcdctl: the same command lines against the same server print the same. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { goProgram } from '../../support/go.ts';
import { MUSTERCTL } from '../../support/programs.ts';
import { IS_STRESS, stressTest } from '../../support/stress.ts';
import { canRun, KINDS, type Servers, startServers } from '../store/clients/servers.ts';

const etcdctl = debianProgram('etcdctl');

type Output = { readonly code: number; readonly out: string; readonly err: string };

function runProgram(file: string, args: readonly string[], input = ''): Promise<Output> {
  return new Promise((resolve) => {
    const child = execFile(
      file,
      args,
      { env: { ...process.env, ETCDCTL_API: '3', MUSTERCTL_NAME: 'etcdctl' }, timeout: 30_000 },
      (error, out, err) => resolve({ code: error ? Number(error.code) : 0, out, err: withoutLog(err) }),
    );
    // One that refuses its flags is gone before it reads.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** etcdctl 3.4 logs its retries as JSON. */
function withoutLog(text: string): string {
  return text.replace(/^\{"level".*\n/gm, '');
}

/** What differs from one run to the next: revisions of writes, ids of leases, times, sizes and indexes of the log. */
function masked(text: string): string {
  return (
    text
      .replace(
        /("(?:revision|create_revision|mod_revision|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|compact_revision)":)-?\d+/g,
        '$1#',
      )
      .replace(
        /("(?:Revision|CreateRevision|ModRevision|PrevModRevision|PrevCreateRevision|RaftIndex|RaftAppliedIndex|DBSize|DBSizeInUse)" : )\d+/g,
        '$1#',
      )
      .replace(/("(?:ID|version)":|"(?:ID|Version|PrevVersion)" : |lease )[0-9a-f]+/g, '$1#')
      .replace(/("hash":)\d+/g, '$1#')
      .replace(/\d+ [kM]B/g, '<size>')
      .replace(/\d+%/g, '<percentage>')
      // etcdctl draws its tables with other lines since 3.6.
      .replace(/[│┌┐└┘├┤┬┴┼─]/g, (line) => ({ '│': '|', '─': '-' })[line] ?? '+')
      .replace(/took = [0-9.µm]+s|"took":"[^"]*"|\d[0-9.]*[µm]s/g, '<took>')
      .replace(/ +\|/g, ' |')
      .replace(/\| +/g, '| ')
      .replace(/((?:true|false)(?:, | \| ))(?:\d+(?:, | \| )){3}/g, '$1<term, index, applied> ')
      .replace(/^\+[-+]+\+$/gm, '+-+')
  );
}

/** Lines that both programs are given, in this order. A second element is the input. */
const LINES: readonly (readonly [line: string, input?: string])[] = [
  ['put d/a 1'],
  ['put d/a 2 --prev-kv'],
  ['put d/a 3 --prev-kv -w json'],
  ['put d/b 4 --prev-kv -w fields'],
  ['put d/c', 'from input'],
  ['get d/a'],
  ['get --prefix d/ -w json'],
  ['get --prefix d/ -w fields'],
  ['get --prefix d/ --keys-only'],
  ['get --prefix d/ --sort-by VALUE --order DESCEND --print-value-only'],
  ['get d/a --hex'],
  ['get d/a -w table'],
  ['get nothing -w json'],
  ['get d/a --rev 99999999'],
  ['get d/a --order SIDEWAYS'],
  ['get --from-key --prefix d/'],
  ['txn', 'val("d/a") = "3"\n\nput d/x y\nget d/a\n\nget d/b\n\n'],
  ['txn -w json', 'ver("d/none") > "0"\n\nput d/x y\n\ndel d/x\nget d/b\n\n'],
  ['txn', 'foo("d/a") = "3"\n\n\n\n'],
  ['lease grant 100'],
  ['lease revoke 123'],
  ['lease timetolive 123'],
  ['lease timetolive 123 -w json'],
  ['lease keep-alive --once 123'],
  ['member list'],
  ['member list -w json'],
  ['member list -w table'],
  ['member list -w fields'],
  ['member remove 123'],
  ['member add x --peer-urls=foo'],
  ['endpoint health'],
  ['endpoint health -w table'],
  ['alarm list'],
  ['move-leader 123'],
  ['role add r1'],
  ['role add r1'],
  ['role grant-permission r1 readwrite d/ --prefix=true'],
  ['role grant-permission r1 read a b'],
  ['role grant-permission r1 fly a'],
  ['role get r1'],
  ['role get r1 -w json'],
  ['role revoke-permission r1 a b'],
  ['user add u1:pw'],
  ['user grant-role u1 r1'],
  ['user get u1 --detail'],
  ['user list -w json'],
  ['user delete u1'],
  ['role delete r1'],
  ['auth disable'],
  ['compaction 99999999'],
  ['del --prefix d/ --prev-kv'],
  ['del nothing -w json'],
];
/** Outside the stress tier, only the writes, on which later lines depend, are tried in other formats than the default. */
const TRIED_LINES = LINES.filter(([line]) => IS_STRESS || !line.includes(' -w ') || /^(put|txn) /.test(line));
/** What etcdctl prints since 3.6 or 3.7. */
const NEWER_LINES: readonly (readonly [line: string])[] = [
  ...['simple', 'table', 'json', 'fields'].flatMap((format) => [
    [`endpoint status -w ${format}`] as const,
    [`endpoint hashkv --rev 4 -w ${format}`] as const,
  ]),
  ['get --prefix --stream n/'],
  ['get --prefix --stream n/ -w json'],
  ['get --prefix --stream n/ -w fields'],
  ['get --prefix --stream n/ --limit 2 -w json'],
  ['get --stream nothing -w json'],
  ['mem li'],
  ['lease list'],
];

/** Undone between the two programs, so that both find the same. */
const UNDO: readonly string[] = ['del --prefix d/', 'user delete u1', 'role delete r1'];

for (const kind of KINDS) {
  const skip = etcdctl === undefined || !canRun(kind);
  describe(`musterctl and etcdctl on ${kind}`, { skip }, () => {
    let servers: Servers;
    let endpoint: string;
    const on = (program: string, line: string, input?: string) =>
      runProgram(program, [`--endpoints=${endpoint}`, ...line.split(' ')], input);

    before(async () => {
      servers = await startServers(kind);
      endpoint = servers.addresses[0] as string;
    });
    after(() => servers.stop());

    test('print the same', async () => {
      const printed: string[][] = [];
      for (const program of [etcdctl as string, MUSTERCTL]) {
        const own: string[] = [];
        for (const [line, input] of TRIED_LINES) {
          const { code, out, err } = await on(program, line, input);
          own.push(masked(`$ ${line}\n${out}${err}exit code ${code}\n`));
        }
        for (const line of UNDO) await on(program, line);
        printed.push(own);
      }
      assert.deepEqual(printed[1], printed[0]);
    });

    test('keys and values may be any bytes, as arguments and in lines of a transaction', async () => {
      const script = String.raw`
        at=$1; ctl() { "$0" --endpoints="$at" "$@"; }; key=$(printf 'raw/\377')
        ctl put "$key" "$(printf 'é\303(')"
        printf '\nput "raw/\\xfe" "\\xc3("\nput raw/\375 \200\n\n\n' | ctl txn
        ctl get --prefix raw/ --hex
        ctl del "$key" "$(printf 'raw/\377\377')"
        ctl del --prefix raw/`;
      const printed: string[] = [];
      for (const program of [etcdctl as string, MUSTERCTL])
        printed.push((await runProgram('sh', ['-c', script, program, endpoint])).out);
      assert.match(printed[0] as string, /\\xff\n\\xc3\\xa9\\xc3\\x28\n/);
      assert.deepEqual(printed[1], printed[0]);
    });

    test('a watch prints the same, history and what comes', async () => {
      const first = await on(MUSTERCTL, 'put w/a 1 -w json');
      const revision = /"revision":(\d+)/.exec(first.out)?.[1];
      const args = [
        `--endpoints=${endpoint}`,
        'watch',
        '--prefix',
        'w/',
        `--rev=${revision}`,
        '-w=json',
        '--prev-kv',
      ];
      const env = { ETCDCTL_API: '3' };
      const watchers = [etcdctl as string, MUSTERCTL].map((program) => new Child(program, args, { env }));
      for (const watcher of watchers)
        await watcher.ready(async () => assert.match(watcher.output, /"Events"/));
      await on(MUSTERCTL, 'txn', '\nput w/a 2\nput w/b 3\n\n\n');
      await on(MUSTERCTL, 'del w/a');
      for (const watcher of watchers) {
        await watcher.ready(async () => assert.equal(watcher.output.trim().split('\n').length, 3));
        await watcher.stop('SIGINT');
      }
      assert.equal(watchers[1]?.output, watchers[0]?.output);
    });

    stressTest(
      'a lock is held by one program at a time, and given back at the end of its command',
      async () => {
        const holder = new Child(MUSTERCTL, [`--endpoints=${endpoint}`, 'lock', 'l']);
        await holder.ready(async () => assert.match(holder.output, /^l\/[0-9a-f]+\n$/));
        const waiter = on(etcdctl as string, 'lock l -- echo mine');
        await on(MUSTERCTL, 'put l-other 1');
        assert.equal(await holder.stop('SIGINT'), 'exit code 130');
        const { code, out } = await waiter;
        assert.deepEqual([code, out], [0, 'mine\n']);
        const { code: failed, err } = await on(MUSTERCTL, 'lock l -- false');
        assert.deepEqual([failed, err], [1, 'Error: exit status 1\n']);
        assert.equal((await on(MUSTERCTL, 'get --prefix l/')).out, '');
      },
    );

    stressTest('a snapshot is saved whole, and both programs read the same in it', async () => {
      const dir = temporaryDirectory('musterctl');
      try {
        const path = join(dir, 's.db');
        const saved = await on(MUSTERCTL, `snapshot save ${path}`);
        assert.deepEqual(saved, { code: 0, out: `Snapshot saved at ${path}\n`, err: '' });
        assert.deepEqual(readdirSync(dir), ['s.db']);
        assert.equal(readFileSync(path).length % 512, 32);
        for (const format of ['simple', 'json', 'fields', 'table']) {
          const line = ['snapshot', 'status', path, '-w', format];
          const [theirs, ours] = [
            await runProgram(etcdctl as string, line),
            await runProgram(MUSTERCTL, line),
          ];
          assert.deepEqual(ours, theirs);
        }
      } finally {
        rmSync(dir, { recursive: true });
      }
    });
  });

  describe(`musterctl over TLS on ${kind}`, { skip }, () => {
    test('a certificate opens, none is refused', async () => {
      const servers = await startServers(kind, { tls: true });
      try {
        const { ca, client } = servers.files as NonNullable<Servers['files']>;
        const base = [`--endpoints=${servers.endpoints[0]}`, '--command-timeout=3s', `--cacert=${ca}`];
        const own = [...base, `--cert=${client.cert}`, `--key=${client.key}`];
        assert.equal((await runProgram(MUSTERCTL, [...own, 'put', 'a', 'b'])).out, 'OK\n');
        assert.equal((await runProgram(MUSTERCTL, [...own, 'get', 'a'])).out, 'a\nb\n');
        const { code, err } = await runProgram(MUSTERCTL, [...base, 'get', 'a']);
        assert.equal(code, 1);
        assert.match(err, /^Error: /);
        const half = await runProgram(MUSTERCTL, [...base, `--cert=${client.cert}`, 'get', 'a']);
        assert.equal(half.code, 128);
        assert.match(half.err, /KeyFile and CertFile must both be present/);
      } finally {
        await servers.stop();
      }
    });
  });
}

const newest = goProgram('etcdctl-3.7.5');

describe('musterctl and etcdctl 3.7.5', { skip: newest === undefined }, () => {
  stressTest('print the same of what is new', async () => {
    const servers = await startServers('muster');
    const on = (program: string, line: string) =>
      runProgram(program, [`--endpoints=${servers.addresses[0]}`, ...line.split(' ')]);
    try {
      for (const key of ['a', 'b', 'c']) await on(MUSTERCTL, `put n/${key} 1`);
      for (const ttl of [500, 100]) await on(MUSTERCTL, `lease grant ${ttl}`);
      for (const [line] of NEWER_LINES) {
        const [theirs, ours] = await Promise.all([on(newest as string, line), on(MUSTERCTL, line)]);
        assert.equal(masked(ours.out), masked(theirs.out), line);
        assert.deepEqual([ours.code, theirs.code], [0, 0], line);
      }
      assert.equal((await on(MUSTERCTL, 'compact 4')).out, 'compacted revision 4\n');
    } finally {
      await servers.stop();
    }
  });
});

describe('services', () => {
  test('are listed, shown, drained, and stay drained whatever the owner writes', async () => {
    const servers = await startServers('muster');
    const endpoint = servers.addresses[0] as string;
    const ctl = (...args: string[]) => runProgram(MUSTERCTL, [`--endpoints=${endpoint}`, 'service', ...args]);
    const put = (id: string) =>
      fetch(`${servers.endpoints[0]}/v1/services/orders/instances/${id}`, {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ url: `http://${id}:80/`, ttl: '60s' }),
      });
    try {
      for (const id of ['a', 'b']) assert.ok((await put(id)).ok);
      assert.equal((await ctl('list')).out, 'SERVICE, INSTANCES, UP, DRAINING\norders, 2, 2, 0\n');
      assert.match(
        (await ctl('show', 'orders')).out,
        /^INSTANCE, ADDRESS, STATUS, HEALTH, ZONE, VERSION, LEASE\na, http:\/\/a:80\/, up, unknown, , , [0-9a-f]{16}\nb, /,
      );
      // The registry would refuse it, but not who may write to the store.
      const forged = { url: 'http://10.0.0.1:80/ -o .bashrc', zone: 'x\n\u001b[2K', status: 'up' };
      const key = '/muster/default/services/forged/a';
      await runProgram(MUSTERCTL, [
        `--endpoints=${endpoint}`,
        'put',
        key,
        JSON.stringify(forged).replace('{', '{"weight":1e400,'),
      ]);
      const shown = (await ctl('show', 'forged')).out;
      assert.match(shown, /^INSTANCE.*\na, , down, unknown, x\\u000a\\u001b\[2K, , none\n$/);
      assert.match((await ctl('pick', 'forged')).err, /^Error: no instance of forged is up, /);
      const watcher = new Child(MUSTERCTL, [`--endpoints=${endpoint}`, 'service', 'watch', 'orders']);
      await watcher.ready(async () => assert.match(watcher.output, /added, a,[^\n]*\nadded, b,/));
      const drain = await ctl('drain', 'orders', 'a');
      assert.equal(drain.out, 'Instance a of orders is draining\n');
      assert.ok((await put('a')).ok);
      assert.match((await ctl('show', 'orders')).out, /^a, http:\/\/a:80\/, draining \(override\), /m);
      await watcher.ready(async () =>
        assert.match(watcher.output, /changed, a, [^\n]*, draining \(override\)/),
      );
      await watcher.stop('SIGINT');
      assert.equal(
        (await ctl('drain', '--undo', 'orders', 'a')).out,
        'Instance a of orders is no longer drained\n',
      );
      assert.ok((await put('a')).ok);
      assert.match(
        (await ctl('show', 'orders', '-w', 'json')).out,
        /"id":"a","address":"http:\/\/a:80\/","status":"up"/,
      );
      // What was decided outlives the registration, and can be taken back while there is none.
      const leave = () =>
        fetch(`${servers.endpoints[0]}/v1/services/orders/instances/a`, { method: 'DELETE' });
      await ctl('drain', 'orders', 'a');
      await leave();
      assert.equal((await put('a')).status, 201);
      assert.match((await ctl('show', 'orders')).out, /^a, http:\/\/a:80\/, draining \(override\), /m);
      await leave();
      assert.equal((await ctl('drain', '--undo', 'orders', 'a')).code, 0);
      await put('a');
      assert.match((await ctl('show', 'orders')).out, /^a, http:\/\/a:80\/, up, /m);
      // An override that the owner made up does not become the operator's.
      const stored = `${servers.endpoints[0]}/v1/kv?key=/muster/default/services/orders/b`;
      await fetch(stored, { method: 'PUT', body: '{"override":{"weight":1000}}' });
      await ctl('drain', 'orders', 'b');
      assert.equal(await (await fetch(`${stored}/override`)).text(), '{"status":"draining"}');
      const missing = await ctl('drain', 'orders', 'c');
      assert.deepEqual(
        [missing.code, missing.err],
        [1, 'Error: no instance c of service orders in namespace default\n'],
      );
    } finally {
      await servers.stop();
    }
  });

  test('are explained in the words of the SDK', async () => {
    const servers = await startServers('muster');
    const ctl = (...args: string[]) =>
      runProgram(MUSTERCTL, [`--endpoints=${servers.addresses[0]}`, 'service', 'explain', ...args]);
    const muster = connect({ endpoints: servers.endpoints, zone: 'a' });
    try {
      const register = (id: string, more: object) =>
        muster.services.register({ name: 'orders', id, url: `http://${id}/`, shutdown: false, ...more });
      await register('near', { zone: 'a' });
      await register('far', { zone: 'b', weight: 9 });
      await register('leaving', { zone: 'a', status: 'draining' });
      await register('idle', { weight: 0 });
      const { instances } = (await muster.services.discover('orders')).explain();
      const said = instances.map(({ instance, called, why }) => [instance.id, called, why]);
      const { out } = await ctl('orders', '--zone=a', '-w', 'json');
      const shown = JSON.parse(out).instances as typeof instances;
      assert.deepEqual(
        shown.map(({ instance, called, why }) => [instance.id, called, why]),
        said,
      );
      const text = (await ctl('orders')).out;
      assert.match(text, /^INSTANCE, CALLED, WHY\nfar, yes, serving\nidle, no, its weight is 0\n/);
      assert.match(text, /^leaving, no, draining: called when no other is left$/m);
      const missing = await ctl('nobody');
      assert.deepEqual(
        [missing.code, missing.err],
        [1, 'Error: no instances of service nobody in namespace default\n'],
      );
    } finally {
      await muster.close();
      await servers.stop();
    }
  });

  stressTest('are registered until the command is stopped, picked, and taken out', async () => {
    const servers = await startServers('muster');
    const endpoint = `--endpoints=${servers.addresses[0]}`;
    const ctl = (...args: string[]) => runProgram(MUSTERCTL, [endpoint, 'service', ...args]);
    const asRest = async (id: string) => {
      const answer = await fetch(`${servers.endpoints[0]}/v1/services/orders/instances/${id}`);
      return (await answer.json()) as Record<string, unknown>;
    };
    try {
      const none = await ctl('pick', 'orders');
      assert.deepEqual([none.code, none.out], [1, '']);
      assert.match(none.err, /no instance of orders is up/);
      const options = [
        '--address=10.0.0.7',
        '--port=8080',
        '--id=one',
        '--ttl=3s',
        '--meta=a=1',
        '--meta=b=x=y',
      ];
      const owner = new Child(MUSTERCTL, [endpoint, 'service', 'register', 'orders', ...options]);
      await owner.ready(async () => assert.match(owner.output, /^Instance one of orders is registered$/m));
      assert.equal((await ctl('pick', 'orders')).out, '10.0.0.7:8080\n');
      const { url, metadata, ttl, registeredAt } = await asRest('one');
      assert.ok(Math.abs(Date.now() - Date.parse(String(registeredAt))) < 60_000);
      assert.deepEqual([url, metadata, ttl], ['http://10.0.0.7:8080', { a: '1', b: 'x=y' }, 3]);
      // What an operator decided holds for whoever registers next.
      await ctl('drain', 'orders', 'one');
      assert.equal((await ctl('pick', 'orders')).code, 1);
      assert.equal(
        (await ctl('deregister', 'orders', 'one')).out,
        'Instance one of orders is deregistered\n',
      );
      await owner.ready(async () => assert.match(owner.output, /was lost\n[\s\S]*registered again/));
      assert.equal((await asRest('one')).status, 'draining');
      // Two signals at once count as one, and leave it the time to deregister.
      owner.process.kill('SIGINT');
      assert.match(await owner.stop('SIGTERM'), /exit code (130|143)/);
      assert.match(owner.output, /Instance one of orders is deregistered\n$/);
      assert.equal((await ctl('show', 'orders')).code, 1);
      assert.equal((await ctl('deregister', 'orders', 'one')).code, 1);
      for (const wrong of [
        ['--port=1'],
        ['--address=a', '--port=70000'],
        ['--address=a b/../'],
        ['--address=a', '--meta=x'],
        ['--address=a', '--ttl=1s'],
      ])
        assert.equal((await ctl('register', 'orders', ...wrong)).code, 128, wrong.join(' '));
    } finally {
      await servers.stop();
    }
  });
});

describe('musterctl beside the SDK', () => {
  let servers: Servers;
  let muster: ReturnType<typeof connect>;
  let endpoint: string;
  before(async () => {
    servers = await startServers('muster');
    muster = connect({ endpoints: servers.endpoints });
    endpoint = `--endpoints=${servers.addresses[0]}`;
  });
  after(async () => {
    await muster.close();
    await servers.stop();
  });
  const ctl = (...args: string[]) => runProgram(MUSTERCTL, [endpoint, ...args]);

  test('deregister leaves no suspects', async () => {
    const ids = ['a', 'b', 'c'];
    const body = JSON.stringify({ url: 'http://10.0.0.7:80', ttl: 300 });
    const put = { method: 'PUT', body, headers: { 'content-type': 'application/json' } };
    for (const id of ids) await fetch(`${servers.endpoints[0]}/v1/services/pay/instances/${id}`, put);
    await using view = await muster.services.discover('pay');
    const reasons: string[] = [];
    const gone = Promise.withResolvers<void>();
    view.on('change', ({ removed }) => {
      reasons.push(...removed.map(({ reason }) => reason));
      if (view.all.every(({ suspect }) => suspect)) gone.resolve();
    });
    for (const id of ids) assert.equal((await ctl('service', 'deregister', 'pay', id)).code, 0);
    await gone.promise;
    assert.deepEqual([view.all, reasons[0]], [[], 'deregistered']);
  });

  test('register restores a key that somebody deleted', async (t) => {
    const owner = new Child(MUSTERCTL, [endpoint, 'service', 'register', 'cron', '--address=a', '--id=one']);
    t.after(() => owner.stop('SIGINT'));
    await owner.ready(async () => assert.match(owner.output, /is registered$/m));
    assert.ok(await muster.kv.delete('/muster/default/services/cron/one'));
    await owner.ready(async () => assert.match(owner.output, /was lost\n[\s\S]*registered again/));
    assert.equal((await ctl('service', 'show', 'cron')).code, 0);
  });

  test("a lock's fence lies between those of the holders before and after it", async () => {
    const queued = async (count: number) => {
      const keys = new Set<string>();
      for await (const change of muster.watch('job/'))
        if (change.type === 'put' && keys.add(change.entry.key).size === count) return;
    };
    await using other = connect({ endpoints: servers.endpoints });
    const [first, second, third] = await muster.lock('job', async ({ fence }) => {
      const printed = ctl('lock', 'job', '--', 'sh', '-c', 'echo $MUSTER_LOCK_FENCE');
      await queued(2);
      const last = other.lock('job', (lock) => lock.fence);
      await queued(3);
      return [fence, printed, last] as const;
    });
    const fence = Number((await second).out);
    assert.ok(first < fence && fence < (await third));
  });
});
