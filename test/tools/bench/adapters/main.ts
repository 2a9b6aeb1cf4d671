/**
 * `node test/tools/bench/adapters/main.ts [--write]`
 *
 * Measures the answers of DNS and of Consul's API beside Consul itself, with the same instances in both. With `--write` the
 * result goes into `docs/benchmarks.md`.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { debianProgram } from '../../../support/debian.ts';
import { median } from '../median.ts';
import { HEADINGS, writePart } from '../page.ts';
import { machine } from '../report.ts';
import { load } from '../wrk.ts';
import { type Registry, type Service, startConsul, startMember } from './registries.ts';

const ROUNDS = 3;
const SECONDS = 4;
const IN_FLIGHT = 32;

const servicesOf = (count: number, size: number): Service[] =>
  Array.from({ length: count }, (_, i) => ({ name: `of${size}-${i}`, size }));
const [small, large] = [servicesOf(1000, 10), servicesOf(100, 100)];

const [dnsperf, wrk] = [debianProgram('dnsperf'), debianProgram('wrk')];
assert(dnsperf && wrk);
const file = join(temporaryDirectory('bench'), 'requests');

type Measure = (registry: Registry, services: readonly Service[], seconds: number) => Promise<number>;

const dns =
  (type: string): Measure =>
  async ({ dnsPort, domain }, services, seconds) => {
    writeFileSync(file, services.map(({ name }) => `${name}.${domain} ${type}\n`).join(''));
    const args = `-s 127.0.0.1 -p ${dnsPort} -e -q ${IN_FLIGHT} -l ${seconds} -d`.split(' ');
    const { stdout } = await promisify(execFile)(dnsperf, [...args, file]);
    assert.match(stdout, /Response codes: +NOERROR \d+ \(100\.00%\)/);
    return Number(/Queries per second: +([\d.]+)/.exec(stdout)?.[1]);
  };

const health: Measure = async ({ url }, services, seconds) => {
  const pathOf = ({ name }: Service) => `/v1/health/service/${name}?passing`;
  const [first] = services as [Service];
  assert.equal(((await (await fetch(url + pathOf(first))).json()) as unknown[]).length, first.size);
  writeFileSync(file, services.map((service) => `GET\t${pathOf(service)}\t\n`).join(''));
  const options = { wrk, url, script: 'replay', args: [file], connections: IN_FLIGHT, threads: 1 } as const;
  return (await load({ ...options, seconds })).perSecond;
};

const ROWS = [
  ['DNS, A', dns('A')],
  ['DNS, SRV', dns('SRV')],
  ['`health/service`', health],
] as const;

await using muster = await startMember([...small, ...large]);
await using consul = await startConsul([...small, ...large]);
const lines: string[] = [];
for (const [label, measure] of ROWS) {
  for (const services of [small, large]) {
    const rates = new Map([muster, consul].map((registry) => [registry, [] as number[]]));
    for (const registry of rates.keys()) await measure(registry, services, 2);
    for (let round = 0; round < ROUNDS; round++)
      for (const [registry, seen] of rates) seen.push(await measure(registry, services, SECONDS));
    const [ours = 0, theirs = 0] = [...rates.values()].map(median);
    const cells = [label, services[0]?.size, ours.toFixed(0), theirs.toFixed(0), (ours / theirs).toFixed(1)];
    lines.push(`| ${cells.join(' | ')} |`);
    console.error(lines.at(-1));
  }
}

const text = `${HEADINGS.adapters}

One member and one server of Consul 1.7.3 hold the same 20,000 instances: 1,000 services of 10, and 100 services of 100. Written
by \`node test/tools/bench/adapters/main.ts --write\` on ${machine()}.

| question | instances of the service | Muster, answers/s | Consul, answers/s | ratio |
| --- | --- | --- | --- | --- |
${lines.join('\n')}

dnsperf (UDP with EDNS) and wrk keep ${IN_FLIGHT} questions in flight, and ask for the services in turn. Each figure is the median of
${ROUNDS} alternating rounds of ${SECONDS} s, during which no instance changes. Consul has its default settings, under which it builds each answer
anew, and its HTTP answers have more fields. Muster keeps an encoded answer until the service changes. Both confirm an HTTP answer with their store first.
For DNS, the system call that sends an answer is the largest cost, and a bare socket server in Node that sends a constant is less than twice as fast.
`;
if (process.argv.includes('--write')) writePart('adapters', text);
else console.log(text);
