/**
 * `node test/tools/bench/summary/main.ts [--write] [--quick] [--rounds n] [--envoy path] [--first-port n]`
 *
 * Measures all rows of the README's table in one run, which needs an idle machine for about nine minutes. With `--write` the result
 * goes into the README, and into the summary and the proxy's section of `docs/benchmarks.md`. `--quick` only shows that everything runs.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { debianProgram } from '../../../support/debian.ts';
import { bundlePrograms } from '../../runner/programs.ts';
import { chosenPrograms, runStages } from '../main.ts';
import { HEADINGS, writePart } from '../page.ts';
import { LOADS, type LoadName } from '../proxy/loads.ts';
import { formatProxies, measureProxies, type ProxyResults } from '../proxy/main.ts';
import { measureFleetStart } from '../registry/fleet.ts';
import { measureLookups } from '../registry/requests.ts';
import { measureWebSockets } from '../registry/subscribers.ts';
import { amount, machine, type Results } from '../report.ts';
import { type Figure, FULL, measureLeaderGap, QUICK, type Row } from '../scenarios.ts';
import { measureWriteLatency, WRITE_LATENCY_ROWS } from '../write-latency.ts';

const ROWS: readonly Omit<Row, 'target'>[] = [
  { id: 'lookup', title: 'Lookups of a service with 100 instances', unit: '/s' },
  { id: 'register', title: 'Registrations', unit: '/s' },
  { id: 'subscribers.p99', title: 'Time until a change has reached 5,000 WebSockets, p99', unit: 'ms' },
  { id: 'gap', title: "Time without writes after the leader's death", unit: 'ms' },
  ...WRITE_LATENCY_ROWS,
  { id: 'fleet.start', title: 'CPU of the members while 2,000 clients start', unit: 's' },
];

function formatBesideEtcd(programs: readonly Results[]): string[] {
  return ROWS.map(({ id, title, unit }) => {
    const [own, etcd] = programs.map((results) => amount((results.get(id) as Figure).value, unit));
    return `| ${title} | ${own} | etcd: ${etcd} |`;
  });
}

function formatBesideEnvoy({ comparisons }: ProxyResults): string[] {
  const calls = comparisons.filter(({ load }) => load === 'http' || load === 'unary');
  const formatPeak = (side: 'own' | 'peer') =>
    amount(Math.max(...calls.map((call) => call[side].peakMegabytes)), 'MB');

  return [
    ...calls.map(
      ({ load, own, peer }) =>
        `| CPU of the proxy for ${LOADS[load].title} | ${own.cpuUs.toFixed(0)} µs | Envoy: ${peer.cpuUs.toFixed(0)} µs |`,
    ),
    `| Peak memory of the proxy under those calls, without pages of files | ${formatPeak('own')} | Envoy: ${formatPeak('peer')} |`,
  ];
}

const { values } = parseArgs({
  options: {
    write: { type: 'boolean' },
    quick: { type: 'boolean' },
    rounds: { type: 'string' },
    envoy: { type: 'string' },
    'first-port': { type: 'string', default: '21300' },
  },
});
if (values.quick && values.write)
  throw new Error('the figures of --quick mean nothing, so it takes no --write');

const size = values.quick ? QUICK : { ...FULL, seconds: 5, leaderKills: 5 };
const rounds = Number(values.rounds ?? size.registry.rounds);
const wrk = debianProgram('wrk');
if (!wrk) throw new Error('wrk is not installed');

const proxyOptions = {
  loads: Object.keys(LOADS) as LoadName[],
  rounds,
  seconds: values.quick ? 1 : 3,
  envoy: values.envoy,
};
const proxies = await measureProxies(proxyOptions);
const proxySection = formatProxies(proxies, proxyOptions);
console.log(proxySection);

const programs = chosenPrograms(['muster', 'etcd'], resolve(await bundlePrograms(), 'muster-server.js'));
const stages = [
  { name: 'lookups', nodes: 1, rounds, run: measureLookups },
  { name: 'subscribers', nodes: 1, rounds: 1, run: measureWebSockets },
  { name: "leader's death", nodes: 3, rounds: 1, run: measureLeaderGap },
  { name: 'write latency', nodes: 3, rounds, run: measureWriteLatency },
  { name: 'fleet', nodes: 3, rounds, run: measureFleetStart },
];
const results = await runStages(stages, {
  size,
  programs,
  wrk,
  firstPort: Number(values['first-port']),
  log: console.error,
});

const summary = `${HEADINGS.summary}

All rows come from one run on one machine: ${machine()}.

| what | Muster | peer |
| --- | --- | --- |
${[...formatBesideEtcd([...results.values()]), ...formatBesideEnvoy(proxies)].join('\n')}

Written by \`node test/tools/bench/summary/main.ts --write\` on ${new Date().toISOString().slice(0, 10)}.

- ${[...programs.map(({ version }) => version.replace(' Version:', '')), proxies.peerName].join(', ')}
- The WebSockets get ${size.subscribers.changes} changes, and the leader dies ${size.leaderKills} times. The other times and rates are medians of ${rounds} rounds.
- Writes of 256 bytes go to the leader's JSON API for ${size.seconds} s at each rate, and do not wait for each other. A latency counts from the
  moment at which the write was due.
- The sections below describe the other workloads. Their figures may come from other runs and machines.
`;
console.log(summary);

if (values.write) {
  writePart('proxy', proxySection);
  writePart('summary', summary);
}
