/**
 * `node test/tools/bench/proxy/main.ts [--write] [--only http,unary,small,large] [--rounds n] [--seconds n] [--envoy path | --against folder]`
 *
 * Measures the CPU time and the memory of the packed `musterd proxy`, beside Envoy or beside the proxy of another installed checkout.
 * With `--write` the result goes into `docs/benchmarks.md`.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { connect } from '@muster/sdk';
import { ROOT } from '../../../../apps/dev/src/repository.ts';
import { startMuster } from '../../../support/muster.ts';
import { findEnvoy } from '../../../support/python.ts';
import { median } from '../median.ts';
import { HEADINGS, writePart } from '../page.ts';
import { machine } from '../report.ts';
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
export type ProxyResults = { readonly peerName: string; readonly comparisons: readonly Comparison[] };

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

export async function measureProxies(options: Options): Promise<ProxyResults> {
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

function formatRow({ load, own, peer, ratios }: Comparison): string {
  const cpu = [own, peer].map(({ cpuUs }) => Number(cpuUs.toPrecision(3)));
  const ratio = `${median(ratios).toFixed(2)} x (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`;
  const memory = [own, peer].map(({ peakMegabytes }) => peakMegabytes.toFixed(0));
  return `| ${[LOADS[load].title, ...cpu, ratio, ...memory].join(' | ')} |`;
}

/** Returns the proxy's section of the page. */
export function formatProxies({ peerName, comparisons }: ProxyResults, { rounds, seconds }: Options): string {
  return `${HEADINGS.proxy}

\`wrk\` and \`h2load\` keep 32 calls in flight to two instances that answer at once. A stream flows from the instance to the caller. Each proxy
serves on one thread, and its CPU time includes all its other threads. Measured by \`test/tools/bench/proxy/main.ts\` on ${new Date().toISOString().slice(0, 10)}, with Node
${process.versions.node} on ${machine()}.

| what | CPU of Muster, µs | of ${peerName} | ratio | peak memory of Muster, MB | of ${peerName} |
| --- | --- | --- | --- | --- | --- |
${comparisons.map(formatRow).join('\n')}

CPU times and ratios are medians of ${rounds} paired rounds of ${seconds} s, with the range in brackets. One process of each proxy serves the rows in this
order. Its memory is resident memory without the pages of files, which processes share.
`;
}

async function main(): Promise<void> {
  const names = Object.keys(LOADS).join();
  const { values } = parseArgs({
    options: {
      write: { type: 'boolean' },
      only: { type: 'string', default: names },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '5' },
      envoy: { type: 'string' },
      against: { type: 'string' },
    },
  });
  const loads = values.only.split(',') as LoadName[];
  if (!loads.every((load) => load in LOADS)) throw new Error(`--only takes some of ${names}`);
  if (values.write && (values.against || values.only !== names))
    throw new Error('the page shows all loads beside Envoy, so --write takes neither --only nor --against');

  const options = { ...values, loads, rounds: Number(values.rounds), seconds: Number(values.seconds) };
  const text = formatProxies(await measureProxies(options), options);
  console.log(text);
  if (values.write) writePart('proxy', text);
}

if (import.meta.main) await main();
