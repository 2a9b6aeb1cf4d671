/**
 * `node test/tools/bench/busy/main.ts [--earlier SDK] [--callers n] [--instances n] [--load part] [--silent n] …`
 *
 * Measures how long calls take when many callers share a busy service. `--earlier` adds the entry module of another build's
 * SDK, and `--silent` is the number of instances that answer no load probes. `--cpu-share 0.5` gives callers and
 * instances half their CPU.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { Prng } from '@muster/base';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { debianProgram } from '../../../support/debian.ts';
import { startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { throttle } from '../throttle.ts';
import { SCENES, type SceneName, UNPROBED } from './scenes.ts';

const text = (usual: string | number) => ({ type: 'string', default: String(usual) }) as const;
const { values } = parseArgs({
  options: {
    earlier: { type: 'string' },
    ways: text('muster,unprobed,earlier,random,haproxy,all-knowing'),
    scenes: text(Object.keys(SCENES).join()),
    callers: text(60),
    instances: text(12),
    silent: text(0),
    load: text(0.85),
    'round-trip-ms': text(0),
    'post-bytes': text(0),
    'cpu-share': text(1),
    seconds: text(12),
    runs: text(3),
  },
});
const [callers, count, load] = [Number(values.callers), Number(values.instances), Number(values.load)];
const WORK_MS = 20;
const WARM_MS = 3000;
const TIMEOUT_MS = 3000;

/** `draw` is uniform in [0, 1). */
type Send = (scene: SceneName, path: string, init: RequestInit, draw: number) => Promise<unknown>;
type Way = { readonly label: string; readonly send: Send };

const cluster = await startMuster(1);
const { endpoints } = cluster;
const ask = async (worker: Worker, question?: unknown) => {
  if (question) worker.postMessage(question);
  return (await once(worker, 'message'))[0];
};
const roundTripMs = Number(values['round-trip-ms']);
const relay =
  roundTripMs && new Worker(new URL('relay.child.ts', import.meta.url), { workerData: roundTripMs });
const urls: string[] = [];
for (let index = 0; index < count; index++) {
  const workerData = { endpoints, index, count, loadProbes: index >= Number(values.silent) };
  const instance = new Worker(new URL('instance.child.ts', import.meta.url), { workerData });
  const port = await ask(instance);
  urls.push(`http://127.0.0.1:${relay ? await ask(relay, port) : port}`);
  await ask(instance, urls[index]);
}
const choose = <T>(items: readonly T[], draw: number) => items[Math.floor(draw * items.length)] as T;

async function read(answer: Promise<Response>): Promise<void> {
  const response = await answer;
  await response.arrayBuffer();
  if (!response.ok) throw new Error(`status ${response.status}`);
}

async function callByName(open: typeof connect, suffix = ''): Promise<Send> {
  const clients = Array.from({ length: callers }, () => open({ endpoints }));
  for (const scene of Object.keys(SCENES))
    await Promise.all(clients.map((one) => read(one.fetch(`http://${scene}${suffix}.muster/${scene}/1`))));
  return (scene, path, init, draw) =>
    read(choose(clients, draw).fetch(`http://${scene}${suffix}.muster${path}`, init));
}

async function startHaproxy(): Promise<Send> {
  const [port] = await freePorts(1);
  const file = join(temporaryDirectory('busy'), 'haproxy.cfg');
  const servers = urls.map((url, i) => `  server i${i} ${new URL(url).host}\n`).join('');
  const timeouts = ['connect', 'client', 'server'].map((name) => `  timeout ${name} 60s\n`).join('');
  const listen = `listen busy\n  mode http\n  bind 127.0.0.1:${port}\n  balance leastconn\n  option abortonclose\n`;
  writeFileSync(
    file,
    `global\n  nbthread 1\n  maxconn 8000\n${listen}  http-reuse always\n${timeouts}${servers}`,
  );
  const send: Send = (_, path, init) => read(fetch(`http://127.0.0.1:${port}${path}`, init));
  const child = new Child(debianProgram('haproxy') as string, ['-db', '-f', file]);
  await child.ready(() => send('even', '/even/1', {}, 0), 10_000);
  return send;
}

function chooseKnowingAll(): Send {
  const instances = urls.map((url) => ({ url, inFlight: 0 }));
  return (_, path, init, draw) => {
    const least = Math.min(...instances.map(({ inFlight }) => inFlight));
    const idlest = choose(
      instances.filter(({ inFlight }) => inFlight === least),
      draw,
    );
    idlest.inFlight++;
    return read(fetch(idlest.url + path, init)).finally(() => idlest.inFlight--);
  };
}

const WAYS: Record<string, readonly [label: string, open: () => Send | Promise<Send>]> = {
  muster: ['Muster', () => callByName(connect)],
  unprobed: ['Muster without probes', () => callByName(connect, UNPROBED)],
  earlier: [
    'Muster, an earlier build',
    async () => callByName((await import(values.earlier as string)).connect),
  ],
  random: ['At random', () => (_, path, init, draw) => read(fetch(choose(urls, draw) + path, init))],
  haproxy: ['One HAProxy, leastconn', startHaproxy],
  'all-knowing': ['An all-knowing chooser', chooseKnowingAll],
};
const ways: Way[] = [];
for (const [name, [label, open]] of Object.entries(WAYS))
  if (values.ways.split(',').includes(name) && (name !== 'earlier' || values.earlier))
    ways.push({ label, send: await open() });

/** Returns the median and the 99th percentile in milliseconds. A failed call counts as one that timed out. */
async function measure(scene: SceneName, send: Send, seed: number): Promise<[number, number]> {
  const { workers, getSlowdown } = SCENES[scene];
  const gapMs = WORK_MS / load / urls.reduce((sum, _, i) => sum + workers / getSlowdown(i, count), 0);
  const body = 'x'.repeat(Number(values['post-bytes']));
  const prng = new Prng(seed);
  const startMs = performance.now();
  const calls: Promise<number>[] = [];
  for (let dueMs = 0; dueMs < WARM_MS + 1000 * Number(values.seconds); dueMs += prng.exponential(gapMs)) {
    const earlyMs = startMs + dueMs - performance.now();
    if (earlyMs > 1) await sleep(earlyMs);
    const sentMs = performance.now();
    const init = { signal: AbortSignal.timeout(TIMEOUT_MS), ...(body && { method: 'POST', body }) };
    const sent = send(scene, `/${scene}/${Math.round(prng.exponential(WORK_MS))}`, init, prng.float());
    const took = sent.then(() => performance.now() - sentMs).catch(() => TIMEOUT_MS);
    if (dueMs >= WARM_MS) calls.push(took);
  }
  const times = (await Promise.all(calls)).sort((a, b) => a - b);
  // An instance that blocks also works off the requests whose callers have given up.
  await Promise.all(urls.map((url) => read(fetch(`${url}/${scene}/0`))));
  return [choose(times, 0.5), choose(times, 0.99)];
}

await throttle([process.pid], Number(values['cpu-share']));
// Otherwise the first to be measured would pay for compiling the instances' code.
await measure('even', (ways[0] as Way).send, 0);
const results = new Map<string, { label: string; medianMs: number; p99Ms: number }[]>();
for (const scene of values.scenes.split(',') as SceneName[]) {
  const runs = ways.map((): [number, number][] => []);
  for (let run = 1; run <= Number(values.runs); run++)
    for (const [i, { send }] of ways.entries()) runs[i]?.push(await measure(scene, send, run));
  const summarize = (i: number, column: 0 | 1) =>
    Math.round(median((runs[i] ?? []).map((run) => run[column])));
  const row = ways.map(({ label }, i) => ({ label, medianMs: summarize(i, 0), p99Ms: summarize(i, 1) }));
  results.set(SCENES[scene].title, row);
}

const format = (ms: number) => (ms >= TIMEOUT_MS ? 'timeouts' : ms.toLocaleString('en'));
const lines = [
  ['scene', ...ways.map(({ label }) => label)],
  ...[...results].map(([title, row]) => [
    title,
    ...row.map((one) => `${format(one.medianMs)}, ${format(one.p99Ms)}`),
  ]),
];
console.log(formatTable(lines));
await cluster.close();
process.exit(0);
