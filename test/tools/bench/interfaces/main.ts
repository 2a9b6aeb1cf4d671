/**
 * `node test/tools/bench/interfaces/main.ts [--only PATTERN] [--runs 3] [--timeout 60] [--busy] [--tarballs FOLDER]`
 *
 * Times the features of the packed packages through each interface, at a usual size and at ten times that. It exits with 1 if a case
 * fails, or takes more than 12 times the time or memory for ten times the input. The cases are the rows of the files in `scenes`. Linux only.
 *
 * `--only` is a regular expression for titles such as `keys: range, SDK`. `--timeout` caps each case, in seconds. With `--busy`, elapsed
 * time is shown but not judged. `--tarballs` measures what `npm run release` has written to a folder, instead of this checkout.
 */
import assert from 'node:assert/strict';
import { globSync, symlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Browser, chromium } from 'playwright-core';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { debianProgram } from '../../../support/debian.ts';
import { goProgram } from '../../../support/go.ts';
import { installed, packed, plainEnv } from '../../../support/packed.ts';
import { portsInARow } from '../../../support/ports.ts';
import { median } from '../median.ts';
import { musterProgram, type Node, type Program, startCluster } from '../servers.ts';
import { machine } from '../setup.ts';
import type { Case, Scene } from './case.ts';
import { type Bench, CAPPED, type Cost, MEMORY_CAP_MIB, measure, waitUntilQuiet } from './meter.ts';
import { CONFIG_SCENES } from './scenes/configs.ts';
import { KEYS } from './scenes/keys.ts';
import { LAYER_SCENES } from './scenes/layers.ts';
import { SECRET_SCENES } from './scenes/secrets.ts';
import { SERVICE_SCENES } from './scenes/services.ts';
import { STARTS } from './scenes/starts.ts';
import { UP_SCENES } from './scenes/up.ts';
import { findGrowth, formatTable, listRows, RATIO_MAX, type Result } from './table.ts';

const SCENES = [
  STARTS,
  ...CONFIG_SCENES,
  ...LAYER_SCENES,
  ...SECRET_SCENES,
  ...SERVICE_SCENES,
  KEYS,
  ...UP_SCENES,
];

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    runs: { type: 'string', default: '3' },
    timeout: { type: 'string', default: '60' },
    busy: { type: 'boolean', default: false },
    tarballs: { type: 'string' },
  },
});
const [runs, timeoutMs] = [Number(flags.runs), 1000 * Number(flags.timeout)];
assert(runs > 0 && timeoutMs > 0, 'expected --runs and --timeout above 0');

const toTitle = (scene: Scene, [feature, via]: Case) => `${scene.name}: ${feature}, ${via}`;
const only = new RegExp(flags.only);
const scenes = SCENES.map((scene) => ({
  ...scene,
  cases: scene.cases.filter((row) => only.test(toTitle(scene, row))),
})).filter(({ cases }) => cases.length > 0);
assert(scenes.length > 0, `no case matches ${only}`);

/** Installs both packages, and etcdctl beside their commands. Resolves with the folder. */
async function installProject(): Promise<string> {
  const etcdctl = goProgram('etcdctl-3.7.5');
  assert(etcdctl, 'etcdctl 3.7.5 is missing: run npm run setup:interop');
  const tarballs = flags.tarballs
    ? globSync(resolve(flags.tarballs, '{musterd,*sdk}-*.tgz'))
    : [await packed(NAMES.musterd), await packed(NAMES.sdk)];
  assert(tarballs.length === 2, 'expected one tarball of musterd and one of the SDK');
  const folder = await installed(...tarballs);
  symlinkSync(etcdctl, join(folder, 'node_modules/.bin/etcdctl'));
  return folder;
}

const project = await installProject();
const musterd = join(project, 'node_modules/.bin/musterd');
const program: Program = {
  ...musterProgram(musterd),
  command: 'prlimit',
  args: [...CAPPED, process.execPath, musterd, 'server', '--log-level=error'],
};

let browser: Promise<Browser> | undefined;
function getBrowser(): Promise<Browser> {
  browser ??= chromium.launch({
    executablePath: debianProgram('chromium-headless-shell') ?? '',
    // Otherwise this signal would only close the browser.
    handleSIGTERM: false,
    args: ['--no-sandbox', '--disable-gpu', `--js-flags=--max-old-space-size=${MEMORY_CAP_MIB}`],
  });
  return browser;
}

async function createBench({ url, pid }: Node, size: number): Promise<Bench> {
  const plain = plainEnv();
  const env = {
    ...plain,
    PATH: [dirname(musterd), dirname(process.execPath), plain.PATH].join(':'),
    MUSTER_ENDPOINTS: url,
    ETCDCTL_ENDPOINTS: url,
    ETCDCTL_COMMAND_TIMEOUT: `${timeoutMs}ms`,
    ETCDCTL_DIAL_TIMEOUT: `${timeoutMs}ms`,
    URL: url,
    N: String(size),
    FREE_PORT: String(await portsInARow(1)),
  };
  return {
    url,
    pid,
    size,
    clients: [],
    env,
    timeoutMs,
    getBrowser,
    folder: temporaryDirectory('stage', project),
  };
}

/** The results of all runs, by the titles of their cases. */
const results = new Map<string, Result[]>();
const failures: string[] = [];

async function runCase(bench: Bench, title: string, [, , work, proof, peerWork]: Case): Promise<void> {
  const { size } = bench;
  const text = typeof proof === 'string' ? proof : proof(size);
  try {
    const cost = await measure(bench, work, text);
    const peer = peerWork && (await measure(bench, peerWork, text));
    results.set(title, [...(results.get(title) ?? []), { size, cost, peer }]);
    console.error(`${title} at ${size}: CPU ${cost.clientCpu.toFixed(2)} + ${cost.serverCpu.toFixed(2)} s`);
  } catch (error) {
    failures.push(`${title} failed at ${size}: ${(error as Error).message}`);
    console.error(failures.at(-1));
  }
}

async function runScene(scene: Scene, size: number): Promise<void> {
  const cluster = await startCluster(program, 1, await portsInARow(2));
  const bench = await createBench(cluster.nodes[0] as Node, size);
  try {
    await scene.prepare(bench);
    await waitUntilQuiet(bench.pid);
    for (const row of scene.cases) await runCase(bench, toTitle(scene, row), row);
  } catch (error) {
    failures.push(`${scene.name} could not be prepared at ${size}: ${(error as Error).message}`);
    console.error(failures.at(-1));
  } finally {
    await Promise.all(bench.clients.map((client) => client.close()));
    await cluster.close();
  }
}

function takeMedians(costs: readonly Cost[]): Cost {
  const of = (figure: keyof Cost) => median(costs.map((cost) => cost[figure]));
  return {
    elapsed: of('elapsed'),
    clientCpu: of('clientCpu'),
    serverCpu: of('serverCpu'),
    memory: of('memory'),
  };
}

/** Returns one result for each size. */
function mergeRuns(all: readonly Result[]): Result[] {
  const merged = [...Map.groupBy(all, ({ size }) => size)].map(([size, ofSize]) => {
    const peers = ofSize.flatMap(({ peer }) => peer ?? []);
    return { size, cost: takeMedians(ofSize.map(({ cost }) => cost)), peer: peers[0] && takeMedians(peers) };
  });
  return merged.sort((a, b) => a.size - b.size);
}

for (let run = 0; run < runs; run++)
  for (const scene of scenes) for (const size of scene.sizes) await runScene(scene, size);
await (await browser)?.close();

const rows = [...results].flatMap(([title, all]) => listRows(title, mergeRuns(all)));
const steep = rows.filter((row) => findGrowth(row, flags.busy) > RATIO_MAX);
failures.push(...steep.map(({ title }) => `${title} grows more than ${RATIO_MAX} times`));
console.log(`${program.version}; on ${machine()}\n\n${formatTable(rows, flags.busy)}\n`);
for (const failure of failures) console.log(failure);
process.exitCode = failures.length > 0 ? 1 : 0;
