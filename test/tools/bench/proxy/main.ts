/**
 * `node test/tools/bench/proxy/main.ts [--write] [--rounds n]`
 *
 * Measures the CPU time that a request costs in the packed `musterd proxy` and in Envoy with one worker. With `--write` the result goes
 * into `docs/benchmarks.md`.
 */
import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { connect } from '@muster/sdk';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { debianProgram } from '../../../support/debian.ts';
import { startMuster } from '../../../support/muster.ts';
import { install } from '../../../support/npm.ts';
import { packed } from '../../../support/packed.ts';
import { freePorts } from '../../../support/ports.ts';
import { findEnvoy } from '../../../support/python.ts';
import { median } from '../median.ts';
import { HEADINGS, writePart } from '../page.ts';
import { machine } from '../report.ts';
import { cpuSeconds, residentBytes } from '../servers.ts';

const { values } = parseArgs({
  options: { write: { type: 'boolean' }, rounds: { type: 'string', default: '15' } },
});
const LOAD = { connections: 32, seconds: 4 };

const cluster = await startMuster(1);
const muster = connect({ endpoints: cluster.endpoints });
const ports: number[] = [];
for (const id of ['a', 'b']) {
  const child = fork(new URL('../calls/server.child.ts', import.meta.url));
  process.on('exit', () => child.kill());
  const [port] = (await once(child, 'message')) as [number];
  ports.push(port);
  await muster.services.register({ name: 'bench', id, url: `http://127.0.0.1:${port}`, shutdown: false });
}

/** This is the least that Envoy needs to balance over two fixed instances. */
function configureEnvoy(port: number): string {
  const locate = (port_value: number) => ({ socket_address: { address: '127.0.0.1', port_value } });
  const type = (name: string) => ({ '@type': `type.googleapis.com/envoy.extensions.filters.${name}` });
  const routes = [{ match: { prefix: '/' }, route: { cluster: 'bench' } }];
  const manager = {
    ...type('network.http_connection_manager.v3.HttpConnectionManager'),
    stat_prefix: 'bench',
    route_config: { virtual_hosts: [{ name: 'bench', domains: ['*'], routes }] },
    http_filters: [{ name: 'router', typed_config: type('http.router.v3.Router') }],
  };
  const listeners = [
    { address: locate(port), filter_chains: [{ filters: [{ name: 'http', typed_config: manager }] }] },
  ];
  const endpoints = [
    { lb_endpoints: ports.map((instancePort) => ({ endpoint: { address: locate(instancePort) } })) },
  ];
  const clusters = [{ name: 'bench', load_assignment: { cluster_name: 'bench', endpoints } }];
  return JSON.stringify({ static_resources: { listeners, clusters } });
}

async function start(port: number, ...how: ConstructorParameters<typeof Child>) {
  const [child, url] = [new Child(...how), `http://127.0.0.1:${port}/`];
  await child.ready(async () => (await fetch(url)).json(), 60_000);
  return { url, pid: child.process.pid as number };
}

const folder = temporaryDirectory('proxy');
await install(folder, [await packed(NAMES.musterd)]);
const [ownPort, envoyPort] = (await freePorts(2)) as [number, number];
const flags = ['proxy', '--listen=0', `--upstream=bench=${ownPort}`];
const env = { MUSTER_ENDPOINTS: cluster.endpoints.join() };
const proxies = [
  await start(ownPort, process.execPath, [join(folder, 'node_modules/.bin/musterd'), ...flags], { env }),
  await start(envoyPort, findEnvoy() as string, [
    '--concurrency',
    '1',
    '--disable-hot-restart',
    '--config-yaml',
    configureEnvoy(envoyPort),
  ]),
];

async function measure({ url, pid }: (typeof proxies)[number]) {
  const before = cpuSeconds(pid);
  const args = ['-t1', `-c${LOAD.connections}`, `-d${LOAD.seconds}s`, url];
  const { stdout } = await promisify(execFile)(debianProgram('wrk') as string, args);
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests to ${url} failed:\n${stdout}`);
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1]);
  return { perSecond: requests / LOAD.seconds, cpuUs: ((cpuSeconds(pid) - before) * 1e6) / requests };
}

const rounds = proxies.map((): Awaited<ReturnType<typeof measure>>[] => []);
// The round before the first warms up the compiler.
for (let round = -1; round < Number(values.rounds); round++)
  for (const i of round % 2 ? [0, 1] : [1, 0]) {
    const measured = await measure(proxies[i] as (typeof proxies)[number]);
    if (round >= 0) rounds[i]?.push(measured);
  }

const [own = [], envoy = []] = rounds;
const ratios = own.map(({ cpuUs }, i) => cpuUs / (envoy[i]?.cpuUs as number));
const rows = ['`musterd proxy`', 'Envoy 1.40.0'].map((name, i) => {
  const summarize = (what: 'perSecond' | 'cpuUs') =>
    median((rounds[i] ?? []).map((round) => round[what])).toFixed(0);
  const megabytes = (residentBytes(proxies[i]?.pid as number).all / 1e6).toFixed(0);
  return `| ${name} | ${summarize('perSecond')} | ${summarize('cpuUs')} | ${megabytes} |`;
});
const text = `${HEADINGS.proxy}

\`wrk\` sends GET requests over ${LOAD.connections} connections to two instances that answer at once. Each proxy serves them on one thread, and its
CPU time includes all its other threads. Written by \`node test/tools/bench/proxy/main.ts --write\` on ${new Date().toISOString().slice(0, 10)}, with Node
${process.versions.node} on ${machine()}.

| proxy | requests/s | CPU for each request, µs | resident afterwards, MB |
| --- | --- | --- | --- |
${rows.join('\n')}

A request costs **${median(ratios).toFixed(2)} x** Envoy's CPU time, as the median of ${values.rounds} paired rounds of ${LOAD.seconds} s, which ranged from ${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}.
`;
console.log(text);
if (values.write) writePart('proxy', text);
await cluster.close();
process.exit(0);
