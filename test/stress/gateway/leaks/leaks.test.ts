/**
 * Whatever a client asks and however it leaves, the server must get back all that it held for that client.
 * `SWEEP=all node --test test/stress/gateway/leaks/leaks.test.ts` tries every combination, which takes minutes.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { Child } from '../../../support/child.ts';
import { makeMember, OWN_WATCHES } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { GATEWAY } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';
import { type Client, exchange, LEAVING, send } from './client.ts';
import { AHEAD, allRequests, BEHIND, http1, type Request, UPGRADE } from './requests.ts';

const ALL = process.env.SWEEP === 'all';
const skip = existsSync('/proc/self/fd') ? false : 'descriptors are counted in /proc';
const CONNECTIONS = 120;
const PLACES = 20;
const LIMITS = [`--max-connections=${CONNECTIONS}`, `--max-sockets=${PLACES}`, `--max-streams=${PLACES}`];
/** Only a leak waits this long. */
const PATIENCE_MS = 30_000;
/** A lock or a long poll sends nothing, so its client leaves after this time. Leaving too early only tests less. */
const QUIET_MS = 100;
const GAUGES =
  /^(muster_client_bytes|muster_gateway_(connections|sockets|streams)|\w+_(watcher_total|watch_stream_total|proposals_pending|open_read_transactions))$/;

type Server = { readonly url: string; readonly pid: number; readonly token?: string | undefined };
type Visit = () => Promise<Client>;

/** Retries, because the short timeouts of these servers can also hit a client on a busy machine. */
async function ask(url: string, line: string, body = '', headers: string[] = []): Promise<string> {
  for (const end = Date.now() + PATIENCE_MS; ; await sleep(20)) {
    const text = await exchange(url, http1(line, headers, body).replace('HTTP/1.1', 'HTTP/1.0'));
    if (text.startsWith('HTTP/1.1 200')) return text.slice(text.indexOf('\r\n\r\n') + 4);
    assert.ok(Date.now() < end, `${line}: ${text}`);
  }
}

async function startMember(t: TestContext, isGuarded: boolean) {
  const [url, peerUrl, metricsUrl] = (await freePorts(3)).map(
    (port, i) => `${isGuarded && i === 0 ? 'https' : 'http'}://127.0.0.1:${port}`,
  ) as [string, string, string];
  const flags = [...LIMITS, '--body-timeout=300ms', '--bcrypt-cost=4', `--listen-metrics-urls=${metricsUrl}`];
  if (isGuarded) {
    const { cert, key } = new CertificateAuthority().issue({ name: 'm' });
    flags.push(`--cert-file=${cert}`, `--key-file=${key}`);
  }
  const dataDir = temporaryDirectory('leaks');
  const member = makeMember({
    name: 'm',
    clientUrl: url,
    peerUrl,
    dataDir,
    initialCluster: `m=${peerUrl}`,
    flags,
    env: {},
  });
  t.after(() => member.stop('SIGKILL'));
  await member.start();
  // The baseline must include these.
  await until(async () => (await ask(url, 'GET /metrics')).includes(`_watcher_total ${OWN_WATCHES}\n`));
  const post = async (path: string, body: object) =>
    JSON.parse(await ask(url, `POST /v3/${path}`, JSON.stringify(body)));
  await post('kv/put', { key: btoa('key'), value: btoa('x') });
  await post('kv/put', { key: btoa('big'), value: btoa('x'.repeat(ALL ? 1_000_000 : 100_000)) });
  await post('lease/grant', { ID: 1, TTL: 9999 });
  await post('lock/lock', { name: btoa('held'), lease: 1 });
  let token: string | undefined;
  if (isGuarded) {
    await post('auth/user/add', { name: 'root', password: 'r' });
    await post('auth/role/add', { name: 'root' });
    await post('auth/user/grant', { user: 'root', role: 'root' });
    await post('auth/enable', {});
    ({ token } = await post('auth/authenticate', { name: 'root', password: 'r' }));
  }
  return { url, peerUrl, metricsUrl, token, pid: member.process?.pid as number };
}

/** What the server holds now, including what this look takes. */
async function holdings({ url, pid }: Server): Promise<Record<string, number>> {
  const held: Record<string, number> = {};
  let calls = 0;
  for (const [, name = '', value] of (await ask(url, 'GET /metrics')).matchAll(
    /^(\w+)(?:\{.*\})? (\S+)$/gm,
  )) {
    if (GAUGES.test(name)) held[name] = Number(value);
    if (name === 'grpc_server_started_total') calls += Number(value);
    if (name === 'grpc_server_handled_total') calls -= Number(value);
  }
  const descriptors = readdirSync(`/proc/${pid}/fd`).length;
  return { ...held, calls, descriptors };
}

/** Counts how many of a limited thing one client gets. */
async function obtainable({ url, token }: Server, line: string, headers: readonly string[]): Promise<number> {
  const request = http1(
    line,
    token === undefined ? headers : [...headers, `Authorization: Bearer ${token}`],
    '',
  );
  const clients = await Promise.all(Array.from({ length: PLACES }, () => send(url, request)));
  const answers = await Promise.all(clients.map(({ answer }) => answer));
  for (const client of clients) LEAVING.closes(client);
  return answers.filter((answer) => /^HTTP\/1.1 (101|200)/.test(answer)).length;
}

/** Returns a function that runs a batch of visits and waits until the server holds no more than at first. */
async function sweeper(server: Server) {
  const baseline = await holdings(server);
  return async (what: string, visits: readonly Visit[], meanwhile = async () => {}): Promise<void> => {
    const clients: Client[] = [];
    const next = visits.values();
    const work = async () => {
      for (const visit of next) clients.push(await visit());
    };
    await Promise.all(Array.from({ length: 12 }, work));
    try {
      for (const end = Date.now() + PATIENCE_MS; ; await sleep(20)) {
        await meanwhile();
        const kept = Object.entries(await holdings(server)).filter(
          ([name, now]) => now > (baseline[name] ?? 0),
        );
        if (kept.length === 0) return;
        assert.ok(
          Date.now() < end,
          `${what}: ${kept.map(([name, now]) => `${name} ${baseline[name]} -> ${now}`)}`,
        );
      }
    } finally {
      for (const client of clients) LEAVING.closes(client);
    }
  };
}

function visit(
  url: string,
  request: Request,
  bytes: Buffer,
  waits: boolean,
  leave: (client: Client) => void,
): Visit {
  return async () => {
    const client = await send(url, bytes, request.isHttp2);
    // The first bytes of HTTP/2 are settings, which say nothing about the request.
    if (waits) await Promise.race([sleep(QUIET_MS), ...(request.isHttp2 ? [] : [client.answer])]);
    leave(client);
    return client;
  };
}

/** Idle connections are kept until their places are needed, so this needs all places for a moment. */
async function crowd(url: string): Promise<void> {
  const plain = url.replace('https', 'http');
  const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => send(plain, '')));
  await ask(url, 'GET /version');
  for (const client of clients) LEAVING.closes(client);
}

async function sweep(
  server: Server,
  behind: readonly string[],
  otherUrls: readonly string[] = [],
): Promise<void> {
  const { url } = server;
  // The catalog keeps one watch from its first read on.
  await ask(url, 'GET /v1/services', '', server.token ? [`Authorization: Bearer ${server.token}`] : []);
  const run = await sweeper(server);
  const requests = allRequests(server.token);
  const quiet = requests.filter(({ name }) => /^a (watch|lock|long poll of a key)$/.test(name));
  const ways = Object.entries(LEAVING);
  for (const [turn, [how, leave]] of ways.entries()) {
    const visits = (some: readonly Request[], cut: (bytes: Buffer) => Buffer, waits: boolean, to = url) =>
      some.map((request) => visit(to, request, cut(request.bytes), waits, leave));
    // The short sweep gives each request only one of the ways in the batches that use this.
    const share = requests.filter((_, i) => ALL || i % ways.length === turn);
    await run(
      `a client ${how} at once`,
      visits(requests, (bytes) => bytes, false),
    );
    await run(
      `a client ${how} later`,
      visits(requests, (bytes) => bytes, true),
    );
    await run(`a client ${how} within its request`, [
      ...visits(share, (bytes) => bytes.subarray(0, -1), ALL),
      ...[0, 2, 20].flatMap((length) => visits(quiet, (bytes) => bytes.subarray(0, length), false)),
    ]);
    for (const other of otherUrls)
      await run(
        `a client of ${other} ${how}`,
        visits(share, (bytes) => bytes, ALL, other),
      );
    const heads = ALL ? requests.filter(({ isHttp2 }) => !isHttp2) : quiet;
    await run(
      `a client ${how} after the last response`,
      AHEAD.flatMap((text) => visits(heads, (bytes) => Buffer.concat([Buffer.from(text), bytes]), true)),
    );
    if (!ALL && how !== 'half-closes') continue;
    const piped = behind.map((text) =>
      visits(heads, (bytes) => Buffer.concat([bytes, Buffer.from(text, 'latin1')]), true),
    );
    for (const batch of ALL ? piped : [piped.flat()]) await run(`a client pipelines and ${how}`, batch);
  }
  const ending = requests.filter(({ lasts }) => !lasts);
  const silent = ending.map((request) =>
    visit(url, request, request.bytes, true, ({ stream }) => stream.resume()),
  );
  await run('a client stays silent', silent, () => crowd(url));
  // One address gets nine tenths of the places.
  assert.equal(await obtainable(server, 'GET /v1/watch?key=key', []), 0.9 * PLACES);
  assert.equal(await obtainable(server, 'GET /v1/watch', UPGRADE), 0.9 * PLACES);
  await run('all places were taken', []);
}

test('a server gets back all that it held for a client', { skip, concurrency: true }, async (t) => {
  const behind = Object.values(BEHIND);
  await Promise.all([
    t.test('a member', async (t) => {
      const member = await startMember(t, false);
      await sweep(member, behind, [member.metricsUrl, member.peerUrl]);
    }),
    t.test('a member with TLS and authentication', async (t) => sweep(await startMember(t, true), behind)),
    t.test('a stand-alone gateway', async (t) => {
      const member = await startMember(t, false);
      const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
      const gateway = new Child(process.execPath, [
        GATEWAY,
        `--endpoints=${member.url}`,
        `--listen-urls=${url}`,
        ...LIMITS,
      ]);
      t.after(() => gateway.stop('SIGKILL'));
      await ask(url, 'GET /health');
      await until(
        async () => ((await holdings(member)).etcd_debugging_mvcc_watcher_total ?? 0) >= 2 * OWN_WATCHES,
      );
      // Long input behind a quiet request takes the body timeout, for which a gateway has no flag.
      await sweep(
        { url, pid: gateway.process.pid as number },
        behind.filter((text) => text.length < 1000),
      );
      assert.equal((await holdings(member)).etcd_debugging_mvcc_watcher_total, 1 + 2 * OWN_WATCHES);
    }),
  ]);
});
