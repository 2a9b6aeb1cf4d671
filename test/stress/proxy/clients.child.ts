/**
 * Clients disagree on proxy variables, and few document what they do. Each rule here was measured with the version that is
 * named, and says what `musterd run --proxy` has to set. `clients.test.ts` runs this file in a network of its own.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Client, connect } from '@muster/sdk';
import { WebSocketServer } from 'ws';
import { serveGrpc } from '../../interop/adapters/xds-callers.ts';
import { atExit, temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { goProgram } from '../../support/go.ts';
import { javaProgram } from '../../support/java.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { pythonProgram } from '../../support/python.ts';
import { until } from '../../support/until.ts';

const SOURCES = fileURLToPath(new URL('../../tools/foreign/proxy-clients/', import.meta.url));
const COMMANDS = {
  python: [pythonProgram('python') as string, join(SOURCES, 'caller.py')],
  go: [goProgram('proxy-caller') as string],
  java: javaProgram('ProxyCaller') as string[],
  node: [process.execPath, join(SOURCES, 'caller.js')],
};

type Language = keyof typeof COMMANDS;
type Row = readonly [
  name: string,
  version: string,
  language: Language,
  speaks: 'http' | 'ws' | 'grpc',
  sends: 'absolute form' | 'CONNECT',
  /** `--proxy` sets all of these but the ones for HTTPS. */
  reads: string,
];

const CLIENTS = (
  [
    ['requests', '2.34.2', 'python', 'http', 'absolute form', 'http_proxy'],
    ['httpx', '0.28.1', 'python', 'http', 'absolute form', 'http_proxy'],
    ['aiohttp', '3.14.5', 'python', 'http', 'absolute form', 'http_proxy, with trust_env=True'],
    ['websockets', '17.4', 'python', 'ws', 'CONNECT', 'ws_proxy before https_proxy'],
    ['grpcio', '1.86.1', 'python', 'grpc', 'CONNECT', 'grpc_proxy before https_proxy'],
    ['net/http', 'of Go 1.27', 'go', 'http', 'absolute form', 'HTTP_PROXY before http_proxy'],
    ['grpc-go', '1.83.2', 'go', 'grpc', 'CONNECT', 'https_proxy'],
    ['HttpClient', 'of Java 25', 'java', 'http', 'absolute form', 'http.proxyHost'],
    ['HttpURLConnection', 'of Java 25', 'java', 'http', 'absolute form', 'http.proxyHost'],
    ['Apache', 'HttpClient 5.6.5', 'java', 'http', 'absolute form', 'http.proxyHost'],
    ['RestClient', 'of Spring 7.1.0', 'java', 'http', 'absolute form', 'http.proxyHost'],
    ['grpc-java', '1.85.1', 'java', 'grpc', 'CONNECT', 'https.proxyHost'],
    ['node:http', 'of Node 26', 'node', 'http', 'absolute form', 'http_proxy, with NODE_USE_ENV_PROXY'],
    ['fetch', 'of Node 26', 'node', 'http', 'absolute form', 'http_proxy, with NODE_USE_ENV_PROXY'],
    ['WebSocket', 'of Node 26', 'node', 'ws', 'absolute form', 'http_proxy, with NODE_USE_ENV_PROXY'],
    ['grpc-js', '1.14.7', 'node', 'grpc', 'CONNECT', 'grpc_proxy before https_proxy'],
    ['curl', '7.88.1', 'node', 'http', 'absolute form', 'http_proxy in lowercase'],
  ] satisfies Row[]
).map(([name, version, language, speaks, sends, reads]) => {
  const title = `${name} ${version}, which reads ${reads}`;
  return { name, title, language, speaks, sends, needsHttps: reads.startsWith('https') };
});
type Library = (typeof CLIENTS)[number];

const METADATA = '169.254.169.254';
/** Hosts that are no services. The second is in the `no_proxy` that the program had. */
const [OTHER, LISTED] = ['192.0.2.1', '192.0.2.2'];
const EARLIER_PORT = 3128;
const XDS_URL = 'http://127.0.0.1:8502';

/** One process of a language, which makes one call at a time. An answer that begins with `!` is an error. */
class Caller {
  readonly process: ChildProcess;
  readonly #answers: AsyncIterator<string>;
  #errors = '';

  constructor(language: Language, env: NodeJS.ProcessEnv) {
    const [program = '', ...args] = COMMANDS[language];
    const child = spawn(program, args, { env });
    atExit(() => child.kill('SIGKILL'));
    child.stderr.on('data', (text) => (this.#errors = (this.#errors + text).slice(-2_000)));
    this.#answers = createInterface(child.stdout)[Symbol.asyncIterator]();
    this.process = child;
  }

  async call(client: string, target: string): Promise<string> {
    this.process.stdin?.write(`${client} ${target}\n`);
    return (await this.#answers.next()).value ?? assert.fail(`${client} has ended: ${this.#errors}`);
  }
}

/** Answers with `name`. A request that the proxy has read, unlike one in a tunnel to another host, has `Via`. */
async function serveHttp(name: string, port: number): Promise<void> {
  const describeRoute = (via: string | undefined) => (via ? `${name} via the proxy` : name);
  const server = createServer(({ headers }, response) => response.end(describeRoute(headers.via)));
  const sockets = new WebSocketServer({ noServer: true });
  server.on('upgrade', (request, socket, head) => {
    const { upgrade, via } = request.headers;
    if (upgrade === 'websocket')
      return sockets.handleUpgrade(request, socket, head, (one) =>
        one.on('error', () => {}).send(describeRoute(via)),
      );
    // Java's HttpClient offers h2c, and Apache's offers TLS. Many servers would take either for a WebSocket.
    const body = via ? `${name} was asked for ${upgrade}` : name;
    socket.end(`HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
  });
  await once(server.listen(port).unref(), 'listening');
}

/** The proxy that a company has set for HTTPS. It notes each tunnel, and refuses all but those to `OTHER`. */
async function serveEarlierProxy(tunnels: string[]): Promise<void> {
  const server = createServer().on('connect', ({ url = '' }, client, head) => {
    tunnels.push(url);
    client.on('error', () => {});
    const [host, port] = url.split(':');
    if (host !== OTHER || port === '443') return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client.unshift(head);
    client.pipe(connectTcp(Number(port), host).on('error', () => client.destroy())).pipe(client);
  });
  await once(server.listen(EARLIER_PORT).unref(), 'listening');
}

const tunnels: string[] = [];
let cluster: MusterCluster;
let muster: Client;
let otherGrpc: Awaited<ReturnType<typeof serveGrpc>>;
let run: Child;
let env: NodeJS.ProcessEnv;
let usual: Record<Language, Caller>;
let withHttps: Partial<Record<Language, Caller>>;

function startCaller(language: Language, more: NodeJS.ProcessEnv = {}): Caller {
  return new Caller(language, { ...env, ...more });
}

/** Starts `musterd run` with a program that prints its environment, and keeps that for the clients. */
async function startRun(url: string): Promise<void> {
  const said = execFileSync(process.execPath, [MUSTERD, 'init', 'xds', XDS_URL], {
    cwd: temporaryDirectory('xds'),
  });
  const [, variable = '', path] = /(\w+)=(.*)$/m.exec(String(said)) ?? [];
  const earlier = [`https_proxy=http://127.0.0.1:${EARLIER_PORT}`, `NO_PROXY=${LISTED},listed`];
  const variables = [
    `PATH=${process.env.PATH}`,
    `MUSTER_ENDPOINTS=${url}`,
    `${variable}=${path}`,
    ...earlier,
  ];
  const print =
    'console.log(JSON.stringify(process.env)); http.createServer((_, out) => out.end()).listen(process.env.PORT)';
  const flags = ['--upstream', 'web', '--upstream', 'rpc', '--proxy'];
  const command = [MUSTERD, 'run', 'clients', ...flags, '--', process.execPath, '-e', print];
  run = new Child('env', ['-i', ...variables, process.execPath, ...command]);
  await run.ready(async () => (env = JSON.parse(/^\{.*/m.exec(run.output)?.[0] ?? '')), 60_000);
}

before(async () => {
  const addresses = [METADATA, OTHER, LISTED].map((address) => `address add ${address} dev lo\n`);
  execFileSync(debianProgram('ip') as string, ['-batch', '-'], {
    input: `link set lo up\n${addresses.join('')}`,
  });
  cluster = await startMuster(1, { flags: [`--listen-xds-urls=${XDS_URL}`] });
  muster = connect({ endpoints: cluster.endpoints });
  await Promise.all([serveHttp('web', 8000), serveHttp('other', 80), serveEarlierProxy(tunnels)]);
  otherGrpc = await serveGrpc('other', '[::]');
  const url = `grpc://127.0.0.1:${(await serveGrpc('rpc', '127.0.0.1')).port}`;
  await muster.services.register({ name: 'web', url: 'http://127.0.0.1:8000', shutdown: false });
  for (const name of ['rpc', 'listed']) await muster.services.register({ name, url, shutdown: false });
  await startRun(cluster.endpoints[0] as string);
  usual = {
    python: startCaller('python'),
    go: startCaller('go'),
    java: startCaller('java'),
    node: startCaller('node'),
  };
  const { hostname, port } = new URL(env.http_proxy as string);
  withHttps = {
    go: startCaller('go', { https_proxy: env.http_proxy }),
    java: startCaller('java', {
      JAVA_TOOL_OPTIONS: `-Dhttps.proxyHost=${hostname} -Dhttps.proxyPort=${port}`,
    }),
  };
});
after(async () => {
  await run?.stop();
  await muster?.close();
  await cluster?.close();
});

/** Calls `host`, which is no service, in the client's own protocol. */
function callHost({ name, language, speaks }: Library, host: string): Promise<string> {
  return usual[language].call(name, speaks === 'grpc' ? `${host}:${otherGrpc.port}` : `${speaks}://${host}/`);
}

/** Declares a test for each of the clients that `applies` accepts. */
function checkEach(
  rule: string,
  applies: (client: Library) => boolean,
  check: (client: Library) => Promise<void>,
) {
  describe(rule, () => {
    for (const client of CLIENTS.filter(applies)) it(client.title, () => check(client));
  });
}

/** These do not match `::1` in `no_proxy`, and httpx cannot create a client if it has `[::1]`. */
const missesIpv6 = ({ name }: Library) => name === 'fetch' || name === 'WebSocket';
const isAny = () => true;
const isProxied = ({ needsHttps }: Library) => !needsHttps;

checkEach(
  '--upstream needs no setting, and one port serves each protocol',
  isAny,
  async ({ name, language, speaks }) => {
    const target = { http: `${env.WEB_URL}/`, ws: `ws://${env.WEB_ADDR}/`, grpc: env.RPC_ADDR as string }[
      speaks
    ];
    assert.equal(await usual[language].call(name, target), speaks === 'grpc' ? 'rpc' : 'web via the proxy');
  },
);

// A target without a port makes gRPC ask for a tunnel to port 443, in which it speaks no TLS.
checkEach(
  '--proxy leads to NAME.muster, despite an earlier https_proxy',
  isProxied,
  async ({ name, language, speaks }) => {
    const answer = await usual[language].call(
      name,
      speaks === 'grpc' ? 'rpc.muster' : `${speaks}://web.muster/`,
    );
    assert.equal(answer, speaks === 'grpc' ? 'rpc' : 'web via the proxy');
  },
);

checkEach(
  'the setting for HTTPS leads the others there',
  ({ needsHttps }) => needsHttps,
  async ({ name, language }) => {
    assert.match(await usual[language].call(name, 'rpc.muster'), /^! /);
    for (const target of ['rpc.muster', 'dns:///rpc.muster:50051'])
      assert.equal(await withHttps[language]?.call(name, target), 'rpc');
  },
);

checkEach('other hosts are relayed, and gRPC through the earlier proxy', isProxied, async (client) => {
  tunnels.length = 0;
  assert.equal(await callHost(client, OTHER), client.sends === 'CONNECT' ? 'other' : 'other via the proxy');
  assert.deepEqual(tunnels, client.speaks === 'grpc' ? [`${OTHER}:${otherGrpc.port}`] : []);
});

checkEach('IPv6 loopback is relayed where it cannot be exempt', missesIpv6, async (client) => {
  assert.equal(await callHost(client, '[::1]'), 'other');
});

describe('xDS', () => {
  it('is skipped by grpcio, which asks the proxy for the name as a host', async () => {
    assert.match(await usual.python.call('grpcio', 'xds:///rpc'), /^! /);
    assert.ok(tunnels.includes('rpc:443'), tunnels.join());
  });
  it('is used by grpcio for a name in no_proxy, or with an empty grpc_proxy', async () => {
    assert.equal(await usual.python.call('grpcio', 'xds:///listed'), 'rpc');
    assert.equal(await startCaller('python', { grpc_proxy: '' }).call('grpcio', 'xds:///rpc'), 'rpc');
  });
  it('is used by grpc-go and grpc-java all the same', async () => {
    assert.equal(await usual.go.call('grpc-go', 'xds:///rpc'), 'rpc');
    assert.equal(await usual.java.call('grpc-java', 'xds:///rpc'), 'rpc');
  });
});

it('curl and grpcio resolve NAME.localhost themselves', async () => {
  const { port } = new URL(env.http_proxy as string);
  assert.equal(await usual.node.call('curl', `http://web.localhost:${port}/`), 'web via the proxy');
  assert.equal(await usual.python.call('grpcio', `rpc.localhost:${port}`), 'rpc');
});

// A tunnel leaves no trace in a request, so only this shows which calls never touch the proxy.
describe('once the proxy is gone', () => {
  before(async () => {
    await run.stop();
    await until(async () => (await fetch(env.http_proxy as string).catch(() => undefined)) === undefined);
  });

  checkEach('other hosts are out of reach', isProxied, async (client) => {
    assert.match(await callHost(client, OTHER), /^! /);
  });

  checkEach(
    'loopback, the address of cloud credentials and an earlier NO_PROXY are exempt',
    // grpc-java has been given no proxy at all.
    ({ name }) => name !== 'grpc-java',
    async (client) => {
      tunnels.length = 0;
      const ipv6 = missesIpv6(client) ? [] : ['[::1]'];
      // Java has never read NO_PROXY, so the proxy applies it in its place.
      const listed = client.language === 'java' ? [] : [LISTED];
      for (const host of ['localhost', '127.0.0.1', METADATA, ...ipv6, ...listed])
        assert.equal(await callHost(client, host), 'other', host);
      assert.deepEqual(tunnels, []);
    },
  );

  const readsHttpsProxy = ({ speaks, language }: Library) => speaks !== 'grpc' && language !== 'java';
  checkEach('HTTPS still goes to the earlier proxy', readsHttpsProxy, async ({ name, language, speaks }) => {
    tunnels.length = 0;
    await usual[language].call(name, `${speaks}s://${OTHER}/`);
    assert.deepEqual([...new Set(tunnels)], [`${OTHER}:443`]);
  });
});
