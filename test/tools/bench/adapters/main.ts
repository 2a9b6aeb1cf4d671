/**
 * `node test/tools/bench/adapters/main.ts [--quick]`
 *
 * Measures the answers of DNS and of Consul's API beside Consul itself, with the same instances in both.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { debianProgram } from '../../../support/debian.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { load } from '../wrk.ts';
import { type Registry, type Service, startConsul, startMember } from './registries.ts';

const IS_QUICK = process.argv.includes('--quick');
const ROUNDS = IS_QUICK ? 1 : 3;
const SECONDS = IS_QUICK ? 1 : 2;
const WARM_UP_SECONDS = 1;
const IN_FLIGHT = 32;

const servicesOf = (count: number, size: number): Service[] =>
  Array.from({ length: count }, (_, i) => ({ name: `of${size}-${i}`, size }));
const [small, large] = [servicesOf(IS_QUICK ? 10 : 1000, 10), servicesOf(IS_QUICK ? 1 : 100, 100)];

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
const lines: string[][] = [];
for (const [label, measure] of ROWS) {
  for (const services of [small, large]) {
    const rates = new Map([muster, consul].map((registry) => [registry, [] as number[]]));
    for (const registry of rates.keys()) await measure(registry, services, WARM_UP_SECONDS);
    for (let round = 0; round < ROUNDS; round++)
      for (const [registry, seen] of rates) seen.push(await measure(registry, services, SECONDS));
    const [ours = 0, theirs = 0] = [...rates.values()].map(median);
    lines.push([
      label,
      `${services[0]?.size}`,
      ours.toFixed(0),
      theirs.toFixed(0),
      (ours / theirs).toFixed(1),
    ]);
  }
}

const head = ['question', 'instances of the service', 'Muster, answers/s', 'Consul, answers/s', 'ratio'];
console.log(formatTable([head, ...lines]));
