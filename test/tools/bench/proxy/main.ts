/**
 * `node test/tools/bench/proxy/main.ts [--only http,unary,small,large] [--rounds n] [--seconds n] [--envoy path | --against folder]`
 *
 * Measures the CPU time and the memory of the packed `musterd proxy`, beside Envoy or beside the proxy of another installed checkout.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { connect } from '@muster/sdk';
import { ROOT } from '../../../../apps/dev/src/repository.ts';
import { startMuster } from '../../../support/muster.ts';
import { findEnvoy } from '../../../support/python.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { amount, formatRatio } from '../report.ts';
import { cpuSeconds, residentBytes } from '../servers.ts';
import { LOADS, type LoadName } from './loads.ts';
import { type Ports, type RunningProxy, SCHEMES, startEnvoy, startPackedProxy } from './proxies.ts';

type Options = {
  readonly loads: readonly LoadName[];
  /** The rounds that count, for each load and proxy. */
  readonly rounds: number;
  /** The length of a round. */
  readonly seconds: number;
  /** The path of Envoy. Default: the one of `npm run setup:interop`. */
  readonly envoy?: string | undefined;
  /** The installed checkout whose proxy takes Envoy's place. */
  readonly against?: string | undefined;
};

type Cost = { readonly cpuUs: number; readonly peakMegabytes: number };
type Comparison = {
  readonly load: LoadName;
  readonly own: Cost;
  readonly peer: Cost;
  readonly ratios: number[];
};
type ProxyResults = { readonly peerName: string; readonly comparisons: readonly Comparison[] };

const SAMPLE_MS = 100;

async function startInstance(script: string, stack: AsyncDisposableStack): Promise<number> {
  const child = fork(new URL(script, import.meta.url));
  stack.defer(() => void child.kill());
  const [port] = await once(child, 'message', { signal: AbortSignal.timeout(60_000) });
  return port;
}

async function measureRound({ pid, ports }: RunningProxy, load: LoadName, seconds: number): Promise<Cost> {
  const samples: number[] = [];
  using _sampler = setInterval(() => samples.push(residentBytes(pid).anonymous), SAMPLE_MS);

  const before = cpuSeconds(pid);
  const count = await LOADS[load].run(ports, seconds);
  return { cpuUs: ((cpuSeconds(pid) - before) * 1e6) / count, peakMegabytes: Math.max(...samples) / 1e6 };
}

const summarize = (rounds: readonly Cost[]): Cost => ({
  cpuUs: median(rounds.map(({ cpuUs }) => cpuUs)),
  peakMegabytes: Math.max(...rounds.map(({ peakMegabytes }) => peakMegabytes)),
});

async function compare(
  own: RunningProxy,
  peer: RunningProxy,
  load: LoadName,
  options: Options,
): Promise<Comparison> {
  console.error(`proxy: ${LOADS[load].title}`);
  // This round warms up the compilers.
  for (const proxy of [peer, own]) await measureRound(proxy, load, options.seconds);

  const ours: Cost[] = [];
  const theirs: Cost[] = [];
  for (let round = 0; round < options.rounds; round++)
    for (const proxy of round % 2 ? [peer, own] : [own, peer])
      (proxy === own ? ours : theirs).push(await measureRound(proxy, load, options.seconds));

  const ratios = ours.map(({ cpuUs }, round) => cpuUs / (theirs[round] as Cost).cpuUs);
  return { load, own: summarize(ours), peer: summarize(theirs), ratios };
}

function startPeer({ against, envoy }: Options, endpoints: readonly string[], instances: readonly Ports[]) {
  if (against) return startPackedProxy('the other checkout', against, endpoints);

  const program = envoy ?? findEnvoy();
  if (!program) throw new Error('Envoy is not installed: run `npm run setup:interop`, or give --envoy');
  return startEnvoy(program, instances);
}

async function measureProxies(options: Options): Promise<ProxyResults> {
  await using stack = new AsyncDisposableStack();
  const { endpoints } = stack.adopt(await startMuster(1), (cluster) => cluster.close());
  await using muster = connect({ endpoints });

  const instances: Ports[] = [];
  for (const id of ['a', 'b']) {
    const ports = {
      http: await startInstance('../calls/server.child.ts', stack),
      grpc: await startInstance('grpc-server.child.ts', stack),
    };
    instances.push(ports);
    for (const name of SCHEMES)
      await muster.services.register({
        name,
        id,
        url: `${name}://127.0.0.1:${ports[name]}`,
        ttl: '1h',
        shutdown: false,
      });
  }

  await using peer = await startPeer(options, endpoints, instances);
  await using own = await startPackedProxy('Muster', ROOT, endpoints);
  const comparisons: Comparison[] = [];
  for (const load of options.loads) comparisons.push(await compare(own, peer, load, options));
  return { peerName: peer.name, comparisons };
}

function formatCpu({ load, own, peer, ratios }: Comparison): string[] {
  const times = [own, peer].map(({ cpuUs }) => `${Number(cpuUs.toPrecision(3))} µs`);
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  return [`CPU of the proxy for ${LOADS[load].title}`, ...times, `${median(ratios).toFixed(2)} x (${range})`];
}

function formatMemory({ load, own, peer }: Comparison): string[] {
  const peaks = [own, peer].map(({ peakMegabytes }) => amount(peakMegabytes, 'MB'));
  const ratio = formatRatio(own.peakMegabytes, peer.peakMegabytes);
  return [`Peak memory of the proxy, ${LOADS[load].flow} at a time`, ...peaks, ratio];
}

function formatProxies({ peerName, comparisons }: ProxyResults): string {
  const head = ['what', 'Muster', peerName, 'ratio'];
  return formatTable([head, ...comparisons.map(formatCpu), ...comparisons.map(formatMemory)]);
}

async function main(): Promise<void> {
  const names = Object.keys(LOADS).join();
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: names },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '5' },
      envoy: { type: 'string' },
      against: { type: 'string' },
    },
  });
  const loads = values.only.split(',') as LoadName[];
  if (!loads.every((load) => load in LOADS)) throw new Error(`--only takes some of ${names}`);

  const options = { ...values, loads, rounds: Number(values.rounds), seconds: Number(values.seconds) };
  console.log(formatProxies(await measureProxies(options)));
}

await main();
