import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '@muster/base';
import { check, type SoakRun } from './checker.ts';
import { Histogram } from './histogram.ts';
import { type Counts, type Interval, LATENCIES, type LatencyKind, type MemberSample } from './samples.ts';

const MIB = 1024 * 1024;
const SAMPLE_SECONDS = 10;
const FAULTS_END_SECONDS = 400;

type Quantity = 'anonymousBytes' | 'heapBytes' | 'youngBytes' | 'collections' | 'descriptors' | 'diskBytes';
type Twist = {
  /** What a made-up member has more than it ought to, after so many seconds. */
  readonly member?: (seconds: number, name: string) => Partial<Record<Quantity, number>>;
  /** How long everything of a kind takes, in milliseconds. */
  readonly latencyMs?: (seconds: number, kind: LatencyKind) => number;
  readonly counts?: (seconds: number) => Partial<Counts>;
  readonly othersBusy?: number;
  readonly minutes?: number;
  readonly violations?: readonly string[];
  readonly seed?: number;
};

/** Twenty minutes in which nothing is wrong but for `twist`: noisy, as real ones are. */
function madeUpRun(twist: Twist = {}): SoakRun {
  const prng = new Prng(`judge ${twist.seed ?? 0}`);
  const intervals: Interval[] = [];
  const end = (twist.minutes ?? 20) * 60;
  for (let seconds = SAMPLE_SECONDS; seconds <= end; seconds += SAMPLE_SECONDS) {
    intervals.push({
      atSeconds: seconds,
      disturbed: seconds < FAULTS_END_SECONDS,
      members: ['m1', 'm2', 'm3'].map((name, i) => {
        const member = sample(prng, name, i, seconds);
        const more = Object.entries(twist.member?.(seconds, name) ?? {}) as [Quantity, number][];
        return { ...member, ...Object.fromEntries(more.map(([key, by]) => [key, member[key] + by])) };
      }),
      latency: latencies(prng, (kind) => twist.latencyMs?.(seconds, kind) ?? 20),
      busy: 0.4,
      othersBusy: twist.othersBusy ?? 0,
      counts: { ...COUNTS, ...twist.counts?.(seconds) },
    });
  }
  return { watchers: 1000, registrations: 1000, intervals, violations: twist.violations ?? [] };
}

/** Time between two collections of the whole heap, and what garbage of a second stays until the next. */
const COLLECTED_EVERY_SECONDS = 130;
const GARBAGE_A_SECOND = 0.5 * MIB;

function sample(prng: Prng, name: string, index: number, seconds: number): MemberSample {
  const noise = (mean: number, part: number): number => mean * (1 + part * (prng.float() - 0.5));
  const cycles = seconds / (COLLECTED_EVERY_SECONDS + 15 * index) + index / 3;
  const garbage = (cycles % 1) * COLLECTED_EVERY_SECONDS * GARBAGE_A_SECOND;
  const newBytes = noise(25 * MIB, 1.8);
  return {
    name,
    pid: 100 + index,
    residentBytes: noise(400 * MIB, 0.1),
    anonymousBytes: noise(300 * MIB, 0.05) + garbage,
    heapBytes: noise(100 * MIB, 0.1) + garbage + newBytes,
    newBytes,
    youngBytes: noise(100 * MIB, 0.2),
    collections: Math.floor(cycles),
    descriptors: Math.round(noise(3400, 0.01)),
    cpuSeconds: 0,
    loopDelayMs: noise(5, 0.5),
    diskBytes: noise(60 * MIB, 0.1),
  };
}

function latencies(prng: Prng, ms: (kind: LatencyKind) => number): Interval['latency'] {
  const entries = LATENCIES.map((kind) => {
    const histogram = new Histogram();
    for (let i = 0; i < 50; i++) histogram.record(ms(kind) * (0.5 + prng.float()));
    return [kind, histogram];
  });
  return Object.fromEntries(entries);
}

const COUNTS: Counts = {
  live: 1000,
  registered: 1000,
  events: 1000,
  outOfSequence: 0,
  reconnects: 10,
  compacted: 0,
  lags: 0,
  came: 10,
  went: 10,
  repairs: 0,
  keepalives: 20,
  skipped: 0,
  failed: 0,
  retried: 0,
  compactions: 1,
};

function assertFound(twist: Twist, ...patterns: readonly RegExp[]): void {
  const { findings } = check(madeUpRun(twist));
  assert.equal(findings.length, patterns.length, JSON.stringify(findings));
  for (const [i, pattern] of patterns.entries()) assert.match(findings[i] as string, pattern);
}

describe('the checker of a soak', () => {
  it('passes twenty minutes that are flat but for noise, and leaves nothing of them unchecked', () => {
    for (let seed = 0; seed < 20; seed++) {
      const { findings, notChecked, checked } = check(madeUpRun({ seed }));
      assert.deepEqual([findings, notChecked], [[], []], `seed ${seed}`);
      assert.equal(checked.length, 3 * 4 + LATENCIES.length);
    }
  });

  it('finds what grows in one member', () => {
    const at = (name: string, what: Quantity, more: (seconds: number) => number): Twist => ({
      member: (seconds, member) => (member === name ? { [what]: more(seconds) } : {}),
    });
    assertFound(
      at('m2', 'anonymousBytes', (seconds) => (seconds / 8) * MIB),
      /^m2: anonymous grew steadily, by \d+\.\d MB in 11 minutes; at most 3\d is allowed/,
    );
    assertFound(
      at('m1', 'heapBytes', (seconds) => (seconds / 20) * MIB),
      /^m1: heap grew/,
    );
    assertFound(
      at('m3', 'descriptors', (seconds) => Math.round(seconds / 4)),
      /^m3: descriptors/,
    );
    assertFound(
      at('m3', 'diskBytes', (seconds) => (seconds / 5) * MIB),
      /^m3: disk/,
    );
  });

  it('does not take more room for new objects for a leak', () => {
    const member = (seconds: number): ReturnType<NonNullable<Twist['member']>> => {
      const bytes = (seconds / 10) * MIB;
      return { youngBytes: bytes, anonymousBytes: bytes };
    };
    assertFound({ member });
  });

  it('does not check what happens around faults, nor the warm-up after them', () => {
    const member = (seconds: number) => ({ anonymousBytes: Math.min(0, seconds / 2.6 - 200) * MIB });
    assertFound({ member, counts: (seconds) => (seconds < 500 ? { live: 600, failed: 7 } : {}) });
  });

  it('finds a kind of operation that gets slower, unless others had the machine', () => {
    const latencyMs = (seconds: number, kind: LatencyKind): number =>
      kind === 'delivery' ? 5 + seconds / 20 : 5;
    assertFound({ latencyMs }, /^delivery: p99 grew steadily, by \d+\.\d ms/);
    const { findings, notChecked } = check(madeUpRun({ latencyMs, othersBusy: 0.3 }));
    assert.deepEqual(findings, []);
    assert.match(notChecked.join(), /^latencies: other programs kept 30% of the machine busy$/);
  });

  it('finds what was not there', () => {
    assertFound({ counts: () => ({ live: 900 }) }, /only 900 of 1000 watchers/);
    assertFound({ counts: (seconds) => (seconds === 900 ? { registered: 0 } : {}) }, /only 200 of 1000 reg/);
    assertFound({ counts: (seconds) => (seconds === 900 ? { registered: 800 } : {}) });
    assertFound(
      { counts: (seconds) => (seconds === 900 ? { failed: 2, repairs: 1 } : {}) },
      /2 requests failed with no fault/,
      /1 registrations had to be put back/,
    );
  });

  it('passes on every violation, and says when a run is too short for more', () => {
    const { findings, notChecked } = check(madeUpRun({ minutes: 10, violations: ['5 came after 3'] }));
    assert.deepEqual(findings, ['5 came after 3']);
    assert.deepEqual(notChecked, ['growth: 1 calm minutes are too few']);
    const uncollected = madeUpRun({ member: (seconds) => ({ collections: -seconds }) });
    assert.deepEqual(
      check(uncollected).notChecked,
      ['m1', 'm2', 'm3'].map((name) => `${name}: memory, which was collected too seldom`),
    );
  });
});

it('percentiles are within their buckets, and add up over processes', () => {
  const [a, b] = [new Histogram(), new Histogram()];
  for (let ms = 1; ms <= 1000; ms++) (ms % 2 === 0 ? a : b).record(ms);
  const all = Histogram.unpack(a.pack());
  all.add(Histogram.unpack(b.pack()));
  assert.equal(all.total, 1000);
  for (const part of [0.1, 0.5, 0.9, 0.99, 1]) {
    const value = all.percentile(part);
    assert.ok(Math.abs(value / (part * 1000) - 1) < 0.05, `${part}: ${value}`);
  }
  assert.ok(Number.isNaN(new Histogram().percentile(0.5)));
});
