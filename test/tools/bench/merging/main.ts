/**
 * `node --expose-gc test/tools/bench/merging/main.ts [--quick]`
 *
 * Measures how the CPU time of a merge grows with its size. The layer changes every tenth field of the default, and adds as many.
 * It names each format in which ten times the size takes more than twelve times as long.
 */
import { parseArgs } from 'node:util';
import {
  type DeliveryFormat,
  deliver,
  type LayerSource,
} from '../../../../packages/configs/src/values/index.ts';
import { toLayer } from '../../../../packages/configs/test/promise.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { amount } from '../report.ts';

const RATIO_MAX = 12;
const { values: flags } = parseArgs({ options: { quick: { type: 'boolean' } } });
const [groups, rounds] = flags.quick ? [10, 1] : [1000, 41];

/** Each writes the fields with these numbers in one group. */
const WRITERS = {
  yaml: (group: string, fields: number[]) => [
    `${group}:`,
    ...fields.map((at) => `  key${at}: value-${at} # why`),
  ],
  toml: (group: string, fields: number[]) => [
    `[${group}]`,
    ...fields.map((at) => `key${at} = "value-${at}" # why`),
  ],
  properties: (group: string, fields: number[]) => fields.map((at) => `${group}.key${at}=value-${at}`),
  env: (group: string, fields: number[]) => fields.map((at) => `${group}_key${at}=value-${at}`),
};

const CASES: readonly (readonly [title: string, format: keyof typeof WRITERS, target?: DeliveryFormat])[] = [
  ['YAML, as JSON', 'yaml'],
  ['YAML, as a file', 'yaml', 'yaml'],
  ['YAML, as variables', 'yaml', 'variables'],
  ['TOML, as a file', 'toml', 'toml'],
  ['`.properties`, as a file', 'properties', 'properties'],
  ['`.env`, as a file', 'env', 'env'],
];

/** All groups have names of one length, so that ten times the fields are ten times the bytes. */
function createStack(format: keyof typeof WRITERS, first: number, count: number): Promise<LayerSource[]> {
  const write = (fields: number[]) =>
    Array.from({ length: count }, (_, at) => WRITERS[format](`group${groups + first + at}`, fields))
      .flat()
      .join('\n');
  return Promise.all(
    [
      [0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
      [3, 10],
    ].map((fields) => toLayer(format, write(fields))),
  );
}

/** Returns the mean time of a merge. */
async function time(stacks: readonly LayerSource[][], target: DeliveryFormat | undefined): Promise<number> {
  globalThis.gc?.();
  const start = process.threadCpuUsage();
  for (const stack of stacks) await deliver(stack, target);
  const { user, system } = process.threadCpuUsage(start);
  return (user + system) / 1000 / stacks.length;
}

const formatCount = (count: number) => `${count.toLocaleString('en')} fields`;
const rows = [['a merge of', formatCount(groups), formatCount(10 * groups), 'ratio']];
for (const [title, format, target] of CASES) {
  // The small stacks are the tenths of the large one, so that both sizes meet the same names and make as much garbage.
  const tenth = groups / 10;
  const small = await Promise.all(
    Array.from({ length: 10 }, (_, at) => createStack(format, at * tenth, tenth)),
  );
  const large = [await createStack(format, 0, groups)];
  const [smallTimes, largeTimes]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    smallTimes.push(await time(small, target));
    largeTimes.push(await time(large, target));
  }

  const [smallMs, largeMs] = [median(smallTimes), median(largeTimes)];
  rows.push([title, amount(smallMs, 'ms'), amount(largeMs, 'ms'), `${(largeMs / smallMs).toFixed(2)} x`]);
  if (largeMs > RATIO_MAX * smallMs) console.error(`This misses its target: ${title}`);
}
console.log(formatTable(rows));
