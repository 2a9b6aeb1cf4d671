/** Child process with the writes and reads of a soak, at steady rates. */
import { Prng } from '@muster/base';
import { Pool } from 'undici';
import { base64 } from '../../support/etcd-json.ts';
import { serveCalls } from './call-port.ts';
import { Chain, ChainBroken, type TxnAnswer } from './chain.ts';
import { Histogram, type PackedHistogram } from './histogram.ts';
import {
  groupPrefix,
  LOUD_BYTES,
  LOUD_PREFIX,
  PLAIN_KEYS,
  PLAIN_PREFIX,
  type Plan,
  RATES,
  VALUE_BYTES,
} from './settings.ts';

const CONNECTIONS_PER_MEMBER = 16;
const REQUEST_TIMEOUT_MS = 10_000;
/** A chain's write may take this long over all attempts: a leader that is gone is replaced much sooner. */
const CHAIN_TIMEOUT_MS = 120_000;
/** Operations of one kind that may be under way: more are left out, and counted. */
const IN_FLIGHT_MAX = 64;
const TEXTS_KEPT = 20;
const RANGE_LIMIT = 100;
/** Of one transaction. */
const OPERATIONS_MAX = 128;

type LoadStart = { readonly plan: Plan; readonly urls: readonly string[] };
/** Kinds of operations whose time is taken. */
type LoadKind = 'txn' | 'put' | 'get' | 'range' | 'delete';
export type LoadReport = {
  readonly latency: Readonly<Record<LoadKind, PackedHistogram>>;
  /** Left out because too many were under way. */
  readonly skipped: number;
  /** Without an answer, or with one that is an error. */
  readonly failed: number;
  /** Writes of chains that were sent more than once. */
  readonly retried: number;
  readonly compactions: number;
  readonly violations: number;
  readonly texts: readonly string[];
  /** One of `failed`, in words. */
  readonly failure: string;
};

const KINDS: readonly LoadKind[] = ['txn', 'put', 'get', 'range', 'delete'];
const VALUE = base64('v'.repeat(VALUE_BYTES));

let plan: Plan;
let pools: Pool[] = [];
let prng = new Prng('');
let chains: Chain[] = [];
let loud: Chain;
let nextChain = 0;
const timers: NodeJS.Timeout[] = [];
/** Revisions and when they were the newest, for compaction. */
let newest: { readonly atMs: number; readonly revision: number }[] = [];
let report = emptyReport();
const inFlight = new Map<string, number>();
const underWay = new Set<Promise<void>>();

function emptyReport() {
  const latency = Object.fromEntries(KINDS.map((kind) => [kind, new Histogram()]));
  const counts = { skipped: 0, failed: 0, retried: 0, compactions: 0, violations: 0 };
  const texts: string[] = [];
  return { latency: latency as Record<LoadKind, Histogram>, ...counts, texts, failure: '' };
}

const calls = {
  /** Writes every key once, so that the store is as large in the beginning as it is later. */
  async start(start: LoadStart): Promise<void> {
    plan = start.plan;
    prng = new Prng(`${plan.settings.seed}/load`);
    pools = start.urls.map((url) => new Pool(url, { connections: CONNECTIONS_PER_MEMBER, pipelining: 1 }));
    chains = Array.from({ length: plan.groups }, (_, i) => new Chain(groupPrefix(i), VALUE_BYTES, send));
    loud = new Chain(LOUD_PREFIX, LOUD_BYTES, send);
    for (const chain of [...chains, loud]) await chain.write(performance.now() + CHAIN_TIMEOUT_MS);
    const keys = Array.from({ length: PLAIN_KEYS }, (_, i) => plainKey(i));
    for (let at = 0; at < keys.length; at += OPERATIONS_MAX) {
      const success = keys
        .slice(at, at + OPERATIONS_MAX)
        .map((key) => ({ request_put: { key, value: VALUE } }));
      await send('/v3/kv/txn', { success });
    }
  },
  /** Steady rates from now on. */
  run(): void {
    every(RATES.txn, 'txn', writeNextChain);
    every(RATES.loud, 'loud', () => writeChain(loud));
    every(RATES.put, 'put', () => timed('put', '/v3/kv/put', { key: plainKey(), value: VALUE }));
    every(RATES.get, 'get', () => timed('get', '/v3/kv/range', { key: plainKey() }));
    every(RATES.range, 'range', () =>
      timed('range', '/v3/kv/range', {
        key: plainKey(),
        range_end: base64(`${PLAIN_PREFIX}~`),
        limit: RANGE_LIMIT,
      }),
    );
    every(RATES.delete, 'delete', () => timed('delete', '/v3/kv/deleterange', { key: plainKey() }));
    timers.push(setInterval(() => run('compaction', compact), plan.retentionMs / 4));
  },
  /** What happened since the last report. */
  report(): LoadReport {
    const { latency, ...rest } = report;
    report = emptyReport();
    const packed = KINDS.map((kind) => [kind, latency[kind].pack()]);
    return { latency: Object.fromEntries(packed), ...rest };
  },
  /** Stops, writes every chain a last time, and says how far each is. */
  async finish(): Promise<[string, number][]> {
    for (const timer of timers) clearInterval(timer);
    while (underWay.size > 0) await Promise.all(underWay);
    for (const chain of chains) await chain.write(performance.now() + CHAIN_TIMEOUT_MS);
    return [...chains, loud].map((chain) => [chain.head, chain.sequence]);
  },
};
export type LoadCalls = typeof calls;

function every(perSecond: number, name: string, work: () => Promise<void>): void {
  timers.push(setInterval(() => run(name, work), 1000 / (perSecond * plan.settings.pace)));
}

function run(name: string, work: () => Promise<void>): void {
  const count = inFlight.get(name) ?? 0;
  if (count >= IN_FLIGHT_MAX) {
    report.skipped++;
    return;
  }
  inFlight.set(name, count + 1);
  const noticed = work()
    .catch((error: unknown) => failed(name, error))
    .finally(() => {
      inFlight.set(name, (inFlight.get(name) ?? 1) - 1);
      underWay.delete(noticed);
    });
  underWay.add(noticed);
}

function failed(name: string, error: unknown): void {
  const { texts } = report;
  const text = `${name}: ${error instanceof Error ? error.message : String(error)}`;
  // A plain request may fail with the member that was asked; a chain tries on, and may not fail.
  if (name === 'txn' || name === 'loud') {
    report.violations++;
    if (texts.length < TEXTS_KEPT)
      texts.push(error instanceof ChainBroken ? text : `${text}, after two minutes`);
  } else {
    report.failed++;
    report.failure = text;
  }
}

async function writeNextChain(): Promise<void> {
  for (let tries = 0; tries < chains.length; tries++) {
    const chain = chains[nextChain++ % chains.length] as Chain;
    if (!chain.busy) return writeChain(chain);
  }
  report.skipped++;
}

async function writeChain(chain: Chain): Promise<void> {
  if (chain.busy) {
    report.skipped++;
    return;
  }
  const startMs = performance.now();
  const attempts = await chain.write(startMs + CHAIN_TIMEOUT_MS);
  if (attempts > 1) report.retried++;
  report.latency.txn.record(performance.now() - startMs);
}

async function timed(kind: LoadKind, path: string, body: unknown): Promise<void> {
  const startMs = performance.now();
  await send(path, body);
  report.latency[kind].record(performance.now() - startMs);
}

/** Up to what was newest a while ago. */
async function compact(): Promise<void> {
  const { header } = (await send('/v3/kv/range', { key: plainKey() })) as TxnAnswer;
  const now = performance.now();
  newest.push({ atMs: now, revision: Number(header.revision) });
  const old = newest.findLast(({ atMs }) => atMs <= now - plan.retentionMs);
  if (!old) return;
  newest = newest.filter(({ atMs }) => atMs > old.atMs);
  await send('/v3/kv/compaction', { revision: String(old.revision) });
  report.compactions++;
}

function plainKey(number = prng.int(0, PLAIN_KEYS - 1)): string {
  return base64(`${PLAIN_PREFIX}${String(number).padStart(6, '0')}`);
}

/** One call to a member chosen at random; rejects unless the answer is 200. */
async function send(path: string, body: unknown): Promise<unknown> {
  const response = await prng.pick(pools).request({
    method: 'POST',
    path,
    body: JSON.stringify(body),
    headersTimeout: REQUEST_TIMEOUT_MS,
    bodyTimeout: REQUEST_TIMEOUT_MS,
  });
  const text = await response.body.text();
  if (response.statusCode !== 200) throw new Error(`HTTP ${response.statusCode}: ${text.slice(0, 200)}`);
  return JSON.parse(text);
}

serveCalls(calls);
