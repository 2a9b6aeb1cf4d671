/** Lanes under real tracers: which headers each passes on, what happens where two meet, and whether traces stay whole. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { type Client, connect } from '@muster/sdk';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { envOf } from '../../../interop/calls/stacks/stack.ts';
import { Child } from '../../../support/child.ts';
import { buildJavaTracers } from '../../../support/java.ts';
import { startMuster } from '../../../support/muster.ts';
import { listen, NO_PROXY_VARIABLES, register, startProxy } from '../../../support/musterd-proxy.ts';
import { projectWith } from '../../../support/npm.ts';
import { packed } from '../../../support/packed.ts';
import { installPythonTracers } from '../../../support/python.ts';
import { countAnswers } from '../../../support/routing.ts';

const PACKAGES = [
  '@grpc/grpc-js@1.14.7',
  '@sentry/node@11.27.0',
  'deno@2.9.11',
  'elastic-apm-node@4.18.0',
  'newrelic@14.5.1',
];
const LANE = 'muster-lane=alice';
const START_TIMEOUT_MS = 180_000;
const CALL_TIMEOUT_MS = 60_000;

/** A relay answers with the answer of the URL in its parameter `next`. */
const PYTHON_RELAY = fileURLToPath(new URL('../../../tools/foreign/tracers/relay.py', import.meta.url));
const DENO_RELAY = `
  const onListen = ({ port }) => console.log('http://127.0.0.1:' + port);
  Deno.serve({ hostname: '127.0.0.1', port: 0, onListen }, (request) => fetch(new URL(request.url).searchParams.get('next')));`;
/** With the parameter `way`, this relay calls by name instead. It adds the id of the trace that its tracer has for the request. */
const NODE_RELAY = `
  const getTraceId = {
    none: () => () => undefined,
    elastic() {
      const apm = require('elastic-apm-node').start();
      return () => apm.currentTraceIds['trace.id'];
    },
    'new-relic'() {
      const newrelic = require('newrelic');
      // The collector would supply these ids.
      Object.assign(newrelic.agent.config, { account_id: '1', trusted_account_key: '1', primary_application_id: '2' });
      return () => newrelic.getTraceMetadata().traceId;
    },
    sentry() {
      require('@sentry/node').init({ tracesSampleRate: 1 });
      return () => undefined;
    },
  }[process.argv[2]]();

  const http = require('node:http');
  const { json } = require('node:stream/consumers');
  const { promisify } = require('node:util');
  const grpc = require('@grpc/grpc-js');
  const muster = require('${NAMES.sdk}').connect();
  require('${NAMES.grpc}').registerResolver(muster);
  const client = new grpc.Client('muster:///echo-grpc', grpc.credentials.createInsecure());

  const origin = 'http://echo.muster';
  const ways = {
    fetch: async () => (await muster.fetch(origin)).json(),
    'fetch over HTTP/2': async () => (await muster.fetch('http://echo-http2.muster')).json(),
    dispatcher: async () => (await muster.dispatcher.request({ origin, path: '/', method: 'GET' })).body.json(),
    agent: () => new Promise((resolve) => http.get(origin, { agent: muster.agent }, resolve)).then(json),
    gRPC: () => promisify(client.makeUnaryRequest).call(client, '/Echo/echo', Buffer.from, JSON.parse, '?'),
  };
  const relay = async (request, response) => {
    const { way, next } = Object.fromEntries(new URL(request.url, origin).searchParams);
    const traceId = getTraceId();
    const echo = await (way ? ways[way]() : (await fetch(next)).json());
    response.end(JSON.stringify({ ...echo, traceId }));
  };
  const server = http.createServer(relay).listen(0, '127.0.0.1');
  const isRegistered = process.argv[3] !== 'unregistered';
  const ready = isRegistered ? muster.services.register({ name: 'relay', server, ttl: '10m' }) : require('node:events').once(server, 'listening');
  ready.then(() => console.log('http://127.0.0.1:' + server.address().port));`;

/** The headers that have reached an instance of `echo`, with several lines joined by commas. */
type Echo = {
  readonly instance: 'copy' | 'usual';
  readonly baggage?: string;
  readonly traceparent?: string;
  readonly tracestate?: string;
  /** The relay in Node adds this. */
  readonly traceId?: string;
};

/** These settings keep the tracers from their makers' collectors, and from asking clouds about the host. */
function confineTracers(collectorPort: number): NodeJS.ProcessEnv {
  const collector = `127.0.0.1:${collectorPort}`;
  const clouds = ['AWS', 'AZURE', 'GCP'].map((name) => [`NEW_RELIC_UTILIZATION_DETECT_${name}`, 'false']);
  return {
    DENO_NO_UPDATE_CHECK: '1',
    ELASTIC_APM_CENTRAL_CONFIG: 'false',
    ELASTIC_APM_CLOUD_PROVIDER: 'none',
    ELASTIC_APM_SERVER_URL: `http://${collector}`,
    ELASTIC_APM_SERVICE_NAME: 'relay',
    NEW_RELIC_APP_NAME: 'relay',
    NEW_RELIC_DEVELOPER_MODE: 'true',
    NEW_RELIC_HOST: '127.0.0.1',
    NEW_RELIC_LICENSE_KEY: '0'.repeat(40),
    NEW_RELIC_PORT: String(collectorPort),
    ...Object.fromEntries(clouds),
    OTEL_DENO: 'true',
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://${collector}`,
    // Sentry for Python adds no headers to calls to its collector's host.
    SENTRY_DSN: `http://key@localhost:${collectorPort}/1`,
  };
}

async function installRelays(cwd: string) {
  const [python, java] = await Promise.all([installPythonTracers(), buildJavaTracers()]);
  writeFileSync(join(cwd, 'relay.cjs'), NODE_RELAY);
  writeFileSync(join(cwd, 'deno.js'), DENO_RELAY);
  return {
    'OpenTelemetry for Python': [python, PYTHON_RELAY, 'opentelemetry'],
    'New Relic for Python': [python, PYTHON_RELAY, 'new-relic'],
    'Elastic APM for Python': [python, PYTHON_RELAY, 'elastic'],
    'Sentry for Python': [python, PYTHON_RELAY, 'sentry'],
    'OpenTelemetry for Java': java.openTelemetry,
    Brave: java.brave,
    'no tracer': [process.execPath, 'relay.cjs', 'none'],
    'New Relic for Node': [process.execPath, 'relay.cjs', 'new-relic'],
    'Elastic APM for Node': [process.execPath, 'relay.cjs', 'elastic'],
    'New Relic in a server that is not registered': [
      process.execPath,
      'relay.cjs',
      'new-relic',
      'unregistered',
    ],
    'Elastic APM in a server that is not registered': [
      process.execPath,
      'relay.cjs',
      'elastic',
      'unregistered',
    ],
    'Sentry for Node': [process.execPath, 'relay.cjs', 'sentry'],
    Deno: [join(cwd, 'node_modules/deno/deno'), 'run', '--allow-net', 'deno.js'],
  };
}

const cwd = await projectWith(...PACKAGES, await packed(NAMES.sdk), await packed(NAMES.grpc));
const commands = await installRelays(cwd);
type Tracer = keyof typeof commands;

const cleanUp = new AsyncDisposableStack();
const relays = new Map<Tracer, Promise<string>>();
let endpoint: string;
let muster: Client;
let env: NodeJS.ProcessEnv;
/** A call to this URL passes nothing of Muster's, which would restore a header that a tracer has dropped. */
let directEcho: string;

/** Registers an instance for each protocol, and returns the URL of the one for HTTP/1.1. */
async function addEchoes(instance: Echo['instance'], fields: { lane?: string }): Promise<string> {
  const format = (headers: object) => JSON.stringify({ ...headers, instance });
  const echo = (request: { headers: IncomingHttpHeaders }, response: { end(body: string): void }) =>
    response.end(format(request.headers));

  const server = cleanUp.adopt(new grpc.Server(), (started) => started.forceShutdown());
  const echoMetadata: grpc.handleUnaryCall<string, string> = ({ metadata }, done) => {
    const headers = Object.keys(metadata.getMap()).map((name) => [name, metadata.get(name).join()]);
    done(null, format(Object.fromEntries(headers)));
  };
  server.register('/Echo/echo', echoMetadata, Buffer.from, String, 'unary');
  const grpcPort = await promisify(server.bindAsync).call(
    server,
    '127.0.0.1:0',
    grpc.ServerCredentials.createInsecure(),
  );

  const urls = {
    echo: `http://127.0.0.1:${(await listen(createServer(echo))).port}`,
    'echo-http2': `http://127.0.0.1:${(await listen(createHttp2Server(echo))).port}`,
    'echo-grpc': `grpc://127.0.0.1:${grpcPort}`,
  };
  for (const [name, url] of Object.entries(urls))
    await muster.services.register({ name, url, ttl: '10m', shutdown: false, ...fields });
  return urls.echo;
}

before(async () => {
  const cluster = cleanUp.adopt(await startMuster(1, { flags: ['--allow-lanes'] }), (started) =>
    started.close(),
  );
  endpoint = cluster.endpoints[0] as string;
  muster = cleanUp.use(connect({ endpoints: cluster.endpoints }));
  directEcho = await addEchoes('usual', {});
  await addEchoes('copy', { lane: 'alice' });

  const collector = await listen(
    createServer((request, response) => request.resume().on('end', () => response.writeHead(202).end())),
  );
  env = { ...envOf(cluster.endpoints), ...NO_PROXY_VARIABLES, ...confineTracers(collector.port) };
});
after(() => cleanUp.disposeAsync());

async function startRelay(tracer: Tracer): Promise<string> {
  const [command = '', ...args] = commands[tracer];
  const child = new Child(command, args, { cwd, env });
  cleanUp.defer(async () => void (await child.stop('SIGKILL')));

  const findUrl = () => /^(http:\S+)\n/m.exec(child.output)?.[1] ?? assert.fail(child.output);
  await child.ready(async () => void findUrl(), START_TIMEOUT_MS);
  return findUrl();
}

/** Returns the URL of a tracer's relay, which starts at its first use. */
function findRelay(tracer: Tracer): Promise<string> {
  const url = relays.get(tracer) ?? startRelay(tracer);
  relays.set(tracer, url);
  return url;
}

/** Starts a proxy, and returns the URL at which it serves `service`. */
async function startUpstream(service: string, ...flags: string[]): Promise<string> {
  const proxy = await startProxy(endpoint, [`--upstream=${service}`, ...flags]);
  cleanUp.defer(async () => void (await proxy.child.stop('SIGKILL')));
  return `http://127.0.0.1:${proxy.findUpstream(service)}`;
}

const chain = (relay: string, next: string) => `${relay}/?next=${encodeURIComponent(next)}`;

async function ask(url: string, headers = {}): Promise<Echo> {
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
  const body = await response.text();
  assert.equal(response.status, 200, body);
  return JSON.parse(body);
}

describe("the guide's table:", () => {
  const CARRIERS: [Tracer, string[]][] = [
    ['OpenTelemetry for Python', ['baggage', 'tracestate']],
    ['OpenTelemetry for Java', ['baggage', 'tracestate']],
    ['Brave', ['baggage']],
    ['Deno', ['baggage']],
    ['Elastic APM for Node', ['tracestate']],
    ['Elastic APM for Python', ['tracestate']],
    ['New Relic for Node', ['tracestate']],
    ['New Relic for Python', ['tracestate']],
    ['Sentry for Node', []],
    ['Sentry for Python', []],
  ];
  for (const [tracer, expected] of CARRIERS)
    test(`${tracer} passes a lane on in ${expected.join(' and ') || 'neither header'}`, async () => {
      const headers = muster.lowLevel.getLaneHeaders(() => undefined, 'alice');
      const echo = await ask(chain(await findRelay(tracer), directEcho), headers);

      assert.ok('traceparent' in echo || 'sentry-trace' in echo, 'the tracer has seen the call');
      const carriers = (['baggage', 'tracestate'] as const).filter((name) => echo[name]?.includes(LANE));
      assert.deepEqual(carriers, expected);
    });
});

for (const tracer of [
  'Elastic APM in a server that is not registered',
  'New Relic in a server that is not registered',
] as const)
  test(`${tracer} leads a call by name into the lane`, async () => {
    const headers = muster.lowLevel.getLaneHeaders(() => undefined, 'alice');
    for (const way of ['fetch', 'dispatcher', 'agent']) {
      const url = `${await findRelay(tracer)}/?way=${way}`;
      assert.equal((await ask(url, headers)).instance, 'copy', way);
      assert.equal((await ask(url)).instance, 'usual', way);
    }
  });

describe('a lane survives where two tracers meet:', () => {
  for (const first of ['OpenTelemetry for Python', 'OpenTelemetry for Java'] as const)
    for (const second of ['Brave', 'New Relic for Python'] as const)
      test(`${first} begins the trace, and ${second} goes on with it`, async () => {
        const caller = await findRelay(first);
        assert.match((await ask(chain(caller, directEcho))).traceparent ?? '', /-03$/);

        await using middle = await register(muster, 'middle', await findRelay(second));
        const [entrance, echo] = await Promise.all([
          startUpstream(middle.name, '--lane=alice'),
          startUpstream('echo'),
        ]);
        const url = chain(caller, chain(entrance, echo));
        assert.deepEqual(await countAnswers(10, async () => (await ask(url)).instance), { copy: 10 });
      });
});

describe('a call in a lane stays in the trace of its request', () => {
  const PARENT_ID = '1'.repeat(16);

  function assertInLaneAndTrace(
    { instance, baggage, traceparent = '', tracestate = '' }: Echo,
    traceId?: string,
  ) {
    assert.equal(instance, 'copy');
    assert.match(traceparent, new RegExp(`^00-${traceId}-\\w{16}-0[01]$`));
    assert.equal(baggage?.split(',')[0], LANE);

    const keys = tracestate.split(',').map((member) => member.trim().split('=')[0]);
    assert.deepEqual(keys, [...new Set(keys)]);
  }

  for (const tracer of [
    'no tracer',
    'Elastic APM for Node',
    'New Relic for Node',
    'Sentry for Node',
  ] as const)
    for (const way of ['fetch', 'fetch over HTTP/2', 'dispatcher', 'agent', 'gRPC'])
      test(`with ${tracer}, through ${way}`, async () => {
        const url = `${await findRelay(tracer)}/?${new URLSearchParams({ way })}`;
        const traceId = randomBytes(16).toString('hex');
        const traceparent = `00-${traceId}-${PARENT_ID}-01`;

        const inLane = await ask(url, { traceparent, tracestate: `${LANE},other=1`, baggage: LANE });
        assertInLaneAndTrace(inLane, traceId);
        assert.match(inLane.tracestate ?? '', /muster-lane=alice.*other=1/);

        const outside = await ask(url, { traceparent });
        assert.equal(outside.instance, 'usual');
        assert.doesNotMatch(JSON.stringify(outside), new RegExp(`muster-lane|${PARENT_ID}`));

        // Sentry has a header of its own.
        const isTraced = tracer === 'Elastic APM for Node' || tracer === 'New Relic for Node';
        assert.equal('traceparent' in outside, isTraced);
        if (!isTraced) return;

        assert.notEqual(inLane.traceparent, traceparent, "the tracer's span is the parent");
        const begunByTracer = await ask(url, { baggage: LANE });
        assertInLaneAndTrace(begunByTracer, begunByTracer.traceId);
      });
});
