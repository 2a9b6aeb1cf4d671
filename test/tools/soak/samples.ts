/** What a soak measures: members by /proc and /metrics, generators by their reports. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { MusterMember } from '../../support/muster.ts';
import { cpuSeconds, residentBytes, TICKS_PER_SECOND } from '../bench/servers.ts';
import type { Histogram } from './histogram.ts';

/** What takes time in a soak. */
export const LATENCIES = ['put', 'get', 'range', 'delete', 'txn', 'delivery', 'keepalive'] as const;
export type LatencyKind = (typeof LATENCIES)[number];

/** One look at one process. */
export type ProcessSample = {
  readonly pid: number;
  readonly residentBytes: number;
  /** Without pages of files. */
  readonly anonymousBytes: number;
  readonly descriptors: number;
  /** Since its start. */
  readonly cpuSeconds: number;
};

export type MemberSample = ProcessSample & {
  readonly name: string;
  /** JavaScript's heap in use and what it holds outside. */
  readonly heapBytes: number;
  /** Of that: what is too new to tell whether it stays. */
  readonly newBytes: number;
  /** Of the anonymous memory: room for new objects. V8 has more or less of it as the traffic goes, up to a fixed most. */
  readonly youngBytes: number;
  /** Of the whole heap, since the start. */
  readonly collections: number;
  /** The 99th percentile since the last look, beyond what an idle loop shows. */
  readonly loopDelayMs: number;
  /** Log, store and snapshots. */
  readonly diskBytes: number;
};

/** What happened between two looks, and what the second one saw. */
export type Interval = {
  /** Seconds since the load began. */
  readonly atSeconds: number;
  /** A fault, or its aftermath, fell in it. */
  readonly disturbed: boolean;
  /** Members that could be looked at. */
  readonly members: readonly MemberSample[];
  readonly latency: Readonly<Record<LatencyKind, Histogram>>;
  /** Parts of the machine's CPUs that were busy with the soak, and with anything else. */
  readonly busy: number;
  readonly othersBusy: number;
  readonly counts: Counts;
};

/** Sums over an interval; `live` and `registered` as they were at its end. */
export type Counts = {
  /** Watchers connected. */
  readonly live: number;
  readonly registered: number;
  readonly events: number;
  /** Events before which some were missing, or that came twice or out of order. */
  readonly outOfSequence: number;
  readonly reconnects: number;
  readonly compacted: number;
  readonly lags: number;
  readonly came: number;
  readonly went: number;
  /** Registrations that had to be put back. */
  readonly repairs: number;
  readonly keepalives: number;
  readonly skipped: number;
  readonly failed: number;
  readonly retried: number;
  readonly compactions: number;
};

/** What Node's measure shows of a loop with nothing to do: its own resolution. */
const IDLE_LOOP_MS = 100;
const SCRAPE_TIMEOUT_MS = 5000;

export function sampleProcess(pid: number): ProcessSample {
  const { all, anonymous } = residentBytes(pid);
  return {
    pid,
    residentBytes: all,
    anonymousBytes: anonymous,
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    cpuSeconds: cpuSeconds(pid),
  };
}

/** `undefined` while it is down or does not answer. */
export async function sampleMember(member: MusterMember): Promise<MemberSample | undefined> {
  const pid = member.process?.pid;
  if (pid === undefined) return undefined;
  try {
    const response = await fetch(`${member.clientUrl}/metrics`, {
      signal: AbortSignal.timeout(SCRAPE_TIMEOUT_MS),
    });
    const metrics = await response.text();
    const value = (name: string, without?: number): number => {
      const line = metrics.split('\n').find((text) => text.startsWith(`${name} `));
      const found = line === undefined ? without : Number(line.slice(name.length));
      if (found === undefined) throw new Error(`no metric ${name}`);
      return found;
    };
    const young = (what: 'used' | 'total'): number =>
      value(`nodejs_heap_space_size_${what}_bytes{space="new"}`) +
      value(`nodejs_heap_space_size_${what}_bytes{space="new_large_object"}`);
    return {
      name: member.name,
      ...sampleProcess(pid),
      heapBytes: value('nodejs_heap_size_used_bytes') + value('nodejs_external_memory_bytes'),
      newBytes: young('used'),
      youngBytes: young('total'),
      collections: value('nodejs_gc_duration_seconds_count{kind="major"}', 0),
      loopDelayMs: Math.max(0, value('nodejs_eventloop_lag_p99_seconds') * 1000 - IDLE_LOOP_MS),
      diskBytes: bytesBelow(member.dataDir),
    };
  } catch (error) {
    // It may have ended, or been told to, while it was looked at.
    if (member.process?.pid !== pid || !isAlive(pid)) return undefined;
    if (error instanceof DOMException || error instanceof TypeError) return undefined;
    throw error;
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** As allocated, so that holes do not count. */
function bytesBelow(dir: string): number {
  let bytes = 0;
  for (const entry of readdirSync(dir, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    // Segments of the log and snapshots come and go.
    bytes += (statSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false })?.blocks ?? 0) * 512;
  }
  return bytes;
}

/** Who kept the machine's CPUs busy between two looks. */
export class MachineLoad {
  #ticks = machineTicks();
  #own = new Map<number, number>();

  /** `processes` are those of the soak. */
  look(processes: readonly ProcessSample[]): { readonly busy: number; readonly othersBusy: number } {
    const ticks = machineTicks();
    const all = Math.max(1, ticks.all - this.#ticks.all);
    const used = processes.map(({ pid, cpuSeconds: now }) => now - (this.#own.get(pid) ?? 0));
    const busy = (used.reduce((sum, seconds) => sum + seconds, 0) * TICKS_PER_SECOND) / all;
    const everything = (ticks.busy - this.#ticks.busy) / all;
    this.#ticks = ticks;
    this.#own = new Map(processes.map(({ pid, cpuSeconds: now }) => [pid, now]));
    return { busy, othersBusy: Math.max(0, everything - busy) };
  }
}

/** Of all CPUs together since the machine's start. */
function machineTicks(): { readonly busy: number; readonly all: number } {
  const [line = ''] = readFileSync('/proc/stat', 'latin1').split('\n');
  const [user = 0, nice = 0, system = 0, idle = 0, wait = 0, ...interrupts] = line
    .split(/\s+/)
    .slice(1, 9)
    .map(Number);
  const busy = user + nice + system + interrupts.reduce((sum, ticks) => sum + ticks, 0);
  return { busy, all: busy + idle + wait };
}
