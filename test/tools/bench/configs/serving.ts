/**
 * `node test/tools/bench/configs/serving.ts [--quick]`
 *
 * Measures how a member serves a configuration of 4 kB in three layers, beside etcd 3.7.5. It prints a table, and names each
 * target that is missed. `--quick` only shows that the benchmark runs.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConfigFile } from '@muster/contract';
import { type Client, connect, jsonCodec } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { debianProgram } from '../../../support/debian.ts';
import { goProgram } from '../../../support/go.ts';
import { portsInARow } from '../../../support/ports.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { amount, formatRatio } from '../report.ts';
import { etcdProgram, musterProgram, type Program, post, startCluster } from '../servers.ts';
import { load } from '../wrk.ts';

const IS_QUICK = process.argv.includes('--quick');
const ROUNDS = IS_QUICK ? 1 : 3;
const SECONDS = IS_QUICK ? 1 : 3;
const FOLLOWED = IS_QUICK ? 500 : 5000;
const APPLIED = IS_QUICK ? [20, 200] : [200, 2000];
const IN_FLIGHT = 64;
/** The merged value has so many fields of about 40 bytes, and each layer has a third of them. */
const FIELDS = 99;
const NS = 'prod';

type Row = {
  readonly label: string;
  readonly own: number;
  readonly other: number;
  /** What `other` was measured at. */
  readonly otherLabel: string;
  readonly unit: '/s' | 'ms';
  /** The bounds for `own / other`. */
  readonly target: { readonly min?: number; readonly max?: number };
};

function writeFields(from: number, to: number, salt: string): string {
  const numbers = Array.from({ length: to - from }, (_, i) => from + i);
  return JSON.stringify(
    Object.fromEntries(numbers.map((i) => [`setting${i}`, `${salt}-${i}`.padEnd(27, '.')])),
  );
}

const toFile = (name: string, text: string, ns?: string): ConfigFile => ({
  name,
  format: 'json',
  text,
  ...(ns && { ns }),
});

/** Returns the two layers of a name that lie over `shared`. */
const listOwnLayers = (name: string) => [
  toFile(name, writeFields(FIELDS / 3, (2 * FIELDS) / 3, name)),
  toFile(name, writeFields((2 * FIELDS) / 3, FIELDS, name), NS),
];

const apply = async (muster: Client, files: ConfigFile[]) =>
  (await send(muster, configs.apply({ files }, { wait: '5m' }))).body;

async function measureMs(run: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await run();
  return performance.now() - startMs;
}

/** Runs two measurements in turn, after a round that warms them up, and returns their medians. */
async function alternate(...measures: [() => Promise<number>, () => Promise<number>]) {
  const seen: [number[], number[]] = [[], []];
  for (let round = 0; round <= ROUNDS; round++)
    for (const side of [0, 1] as const) seen[side].push(await measures[side]());
  return { own: median(seen[0].slice(1)), other: median(seen[1].slice(1)) };
}

async function measureGet(muster: Client, url: string, etcdUrl: string): Promise<Row> {
  const wrk = debianProgram('wrk') ?? assert.fail('wrk is not installed');
  await apply(muster, listOwnLayers('orders'));
  const path = `/v1/configs/orders?ns=${NS}&over=shared`;
  const merged = await (await fetch(url + path)).text();
  assert.equal(Object.keys(JSON.parse(merged)).length, FIELDS);
  const key = btoa('config/orders');
  await post(etcdUrl, '/v3/kv/put', { key, value: btoa(merged) });

  const file = join(temporaryDirectory('bench'), 'requests');
  const measureRate = (at: string, request: string) => async () => {
    writeFileSync(file, `${request}\n`);
    const options = {
      wrk,
      url: at,
      script: 'replay',
      args: [file],
      connections: IN_FLIGHT,
      threads: 1,
    } as const;
    return (await load({ ...options, seconds: SECONDS })).perSecond;
  };
  const rates = await alternate(
    measureRate(url, `GET\t${path}\t`),
    measureRate(etcdUrl, `POST\t/v3/kv/range\t${JSON.stringify({ key })}`),
  );
  return {
    label: '`GET /v1/configs/{name}`',
    otherLabel: "etcd's JSON range of the merged value",
    ...rates,
    unit: '/s',
    target: { min: 2 },
  };
}

/** Both sides read the same bytes and parse them, on one socket. */
async function measureFollowing(muster: Client, url: string): Promise<Row> {
  const names = Array.from({ length: FOLLOWED }, (_, i) => `tenants/${i}`);
  for (let from = 0; from < FOLLOWED; from += 500) {
    const part = names.slice(from, from + 500);
    await apply(muster, part.flatMap(listOwnLayers));
    await Promise.all(part.map((name) => muster.kv.put(`plain/${name}`, writeFields(0, FIELDS, name))));
  }

  const measureReady = (follow: (client: Client, name: string) => Promise<unknown>) => async () => {
    await using client = connect({ endpoints: url, namespace: NS });
    const check = async (name: string) =>
      assert.equal(Object.keys((await follow(client, name)) as object).length, FIELDS);
    return await measureMs(() => Promise.all(names.map(check)));
  };
  const times = await alternate(
    measureReady(async (client, name) => (await client.config(['shared', name])).value),
    measureReady(async (client, name) => {
      const first = await client
        .watch({ key: `plain/${name}` }, { codec: jsonCodec() })
        .batches()
        .next();
      return first.value.changes[0].entry.value;
    }),
  );
  return {
    label: `One client follows ${FOLLOWED.toLocaleString('en')} configurations, until all are ready`,
    otherLabel: 'as many plain watches at Muster',
    ...times,
    unit: 'ms',
    target: { max: 2 },
  };
}

async function measureApply(muster: Client): Promise<Row> {
  const [few = 0, many = 0] = APPLIED;
  let run = 0;
  const measureFiles = (count: number) => async () => {
    const salt = `run${run++}`;
    const names = Array.from({ length: count }, (_, i) => `${salt}/${i}`);
    const files = names.map((name) => toFile(name, writeFields(0, FIELDS, name)));
    const broken = [...files, toFile(`${salt}/last`, '{')];
    await assert.rejects(apply(muster, broken), { status: 400 });
    await assert.rejects(send(muster, configs.get({ name: `${salt}/0` })), { status: 404 });

    return measureMs(async () => {
      const { state, layers } = await apply(muster, files);
      assert.deepEqual([state, layers.length], ['promoted', count]);
    });
  };
  const times = await alternate(measureFiles(many), measureFiles(few));
  return {
    label: `\`apply\` of ${many.toLocaleString('en')} files`,
    otherLabel: `${few} files`,
    ...times,
    unit: 'ms',
    target: { max: 12 },
  };
}

/** Starts one member, whose peer port is the one after its client port. */
async function start(program: Program) {
  const cluster = await startCluster(program, 1, await portsInARow(2));
  return { url: cluster.nodes[0]?.url as string, [Symbol.asyncDispose]: cluster.close };
}

const program = musterProgram();
// A socket has 256 plain watches by default.
await using member = await start({ ...program, args: [...program.args, `--max-subscriptions=${FOLLOWED}`] });
await using etcd = await start(
  etcdProgram(goProgram('etcd-3.7.5') ?? assert.fail('etcd 3.7.5 is not installed')),
);
await using muster = connect({ endpoints: member.url, timeout: '1m' });
await apply(muster, [toFile('shared', writeFields(0, FIELDS / 3, 'shared'))]);

const rows = [
  await measureGet(muster, member.url, etcd.url),
  await measureFollowing(muster, member.url),
  await measureApply(muster),
];

const formatRow = ({ label, own, otherLabel, other, unit }: Row): string[] => [
  label,
  amount(own, unit),
  `${otherLabel}: ${amount(other, unit)}`,
  formatRatio(own, other),
];
console.log(formatTable([['what', 'Muster', 'compared with', 'ratio'], ...rows.map(formatRow)]));

for (const { label, own, other, target } of rows) {
  const { min = 0, max = Number.POSITIVE_INFINITY } = target;
  if (own / other < min || own / other > max) console.error(`This misses its target: ${label}`);
}
