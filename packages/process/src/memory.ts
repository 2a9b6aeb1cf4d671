/**
 * Limits the memory that V8 takes in Muster's own processes. The launchers of npm cannot pass flags to Node, so this module sets
 * flags that V8 reads while it runs. No child process inherits them. A library must never call this module.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { ActivityMeter } from './activity-meter.ts';
import { paceTrims, prepareMallocTrim } from './malloc-trim.ts';

const MIB = 2 ** 20;

/** How a process trades memory for CPU time. */
type MemoryPolicy = {
  /** The size of the young generation at which it stops growing. It is a power of two. */
  readonly youngBytesMax: number;
  /** The young generation grows beyond this size only while collections are frequent. */
  readonly calmYoungBytesMax: number;
  /** The rate of garbage collections from which a larger young generation is worth its memory. */
  readonly busyCollectionsPerSecond: number;
  /** How far the heap may grow beyond what survived the last full collection. V8 would allow 300 percent. */
  readonly growthPercent: number;
  /** This replaces `growthPercent` from `LARGE_HEAP_BYTES` on, where a full collection takes long. */
  readonly largeGrowthPercent: number;
  /** Whether V8 may create objects in the old generation if earlier ones from the same place have lived long. */
  readonly pretenures: boolean;
  /** Whether the process keeps little outside its heap. */
  readonly startsSmall: boolean;
  /** Whether V8 only interprets until the process is busy for the first time after its start, and then compiles little at a time. */
  readonly delaysCompilers: boolean;
};

/** The policy of `musterd server` and `musterd gateway`, which must be ready for a whole fleet at any moment. */
export const SERVER_POLICY: MemoryPolicy = {
  youngBytesMax: 32 * MIB,
  calmYoungBytesMax: 16 * MIB,
  busyCollectionsPerSecond: 20,
  growthPercent: 50,
  largeGrowthPercent: 100,
  // With pretenuring, a member's writes take about a tenth more CPU time.
  pretenures: false,
  startsSmall: false,
  delaysCompilers: false,
};

/** The policy of `musterd proxy` and `musterd run`, of which a host may have many. */
export const SIDECAR_POLICY: MemoryPolicy = {
  youngBytesMax: 16 * MIB,
  calmYoungBytesMax: 0,
  // Requests that outlive two collections reach the old generation, which costs several times as much to collect.
  busyCollectionsPerSecond: 10,
  // Buffers count towards this limit. With less, large bodies cause several full collections a second.
  growthPercent: 150,
  largeGrowthPercent: 150,
  pretenures: true,
  startsSmall: true,
  delaysCompilers: false,
};

/** The policy of `musterd up`, of plain `musterd` and of their members, which are idle most of the time. */
export const PROJECT_POLICY: MemoryPolicy = {
  ...SIDECAR_POLICY,
  busyCollectionsPerSecond: 50,
  growthPercent: 50,
  largeGrowthPercent: 50,
  delaysCompilers: true,
};

const LARGE_HEAP_BYTES = 256 * MIB;
/** The share of one core from which compiled code is worth its memory. */
const BUSY_CPU_SHARE = 0.1;
const WORKER_SAMPLE_MS = 250;

/** The flags of V8 that this module sets. Each is left alone if a flag of the operator matches its pattern. */
const OVERRIDDEN_BY = {
  'semi-space-growth-factor': /semi-space/,
  'heap-growing-percent': /heap-growing/,
  'allocation-site-pretenuring': /pretenuring/,
  'sparkplug-filter': /sparkplug/,
  'maglev-filter': /maglev/,
  'maglev-inlining': /maglev/,
  'maglev-destroy-on-background': /maglev/,
  'max-inlined-bytecode-size-cumulative': /inlin/,
  'concurrent-maglev-max-threads': /maglev/,
  'turbo-filter': /-turbo/,
  'concurrent-turbofan-max-threads': /-turbo/,
  'wasm-tier-up': /wasm-.*tier|liftoff/,
  'wasm-dynamic-tiering': /wasm-.*tier|liftoff/,
};
type Flag = keyof typeof OVERRIDDEN_BY;

const operatorFlags = `${process.execArgv} ${process.env.NODE_OPTIONS}`.replaceAll('_', '-');
const currentValues = new Map<Flag, unknown>([
  ['semi-space-growth-factor', 2],
  ['heap-growing-percent', 0],
]);
const BACKGROUND_CLOCK = {
  nowMs: () => performance.now(),
  schedule: (delayMs: number, run: () => void) => setTimeout(run, delayMs).unref(),
};
let isLimited = false;

/**
 * Applies a policy for the rest of the process's life. Only the first call counts. V8 refuses cached code once a flag has
 * changed, so a process with a compile cache loads its modules first.
 */
export function limitMemory(policy: MemoryPolicy): void {
  if (isLimited) return;
  isLimited = true;

  if (policy.delaysCompilers) limitCompilers();
  if (policy.startsSmall) limitMemoryOutsideHeap();
  if (!policy.pretenures) setFlag('allocation-site-pretenuring', false);
  limitHeap(policy, false);

  const trim = prepareMallocTrim();
  const trimSoon = trim && paceTrims(trim, BACKGROUND_CLOCK);
  const activity = new ActivityMeter();
  const adapt = (collections: number): void => {
    const { user, system } = process.cpuUsage();
    const cpuMs = (user + system) / 1000;
    activity.recordCollections(collections, cpuMs, performance.now());

    if (policy.delaysCompilers && activity.cpuShare >= BUSY_CPU_SHARE) allowCompilers(true);
    limitHeap(policy, activity.collectionsPerSecond >= policy.busyCollectionsPerSecond);
  };
  new PerformanceObserver((collections) => {
    adapt(collections.getEntries().length);
    trimSoon?.();
  }).observe({ type: 'gc' });

  // The flags hold for all threads, but the work of another thread causes no collections in this one.
  process.on('worker', (worker) => {
    const timer = setInterval(() => adapt(0), WORKER_SAMPLE_MS).unref();
    worker.once('exit', () => {
      clearInterval(timer);
      trimSoon?.();
    });
  });
}

function limitMemoryOutsideHeap(): void {
  // undici parses HTTP in WebAssembly. Optimizing that parser takes 30 MB for a moment, much of which malloc keeps.
  setFlag('wasm-tier-up', false);
  setFlag('wasm-dynamic-tiering', false);
}

function limitCompilers(): void {
  allowCompilers(false);

  // All functions of a call become hot at once, and malloc keeps the most memory that each compiling thread has ever needed.
  setFlag('concurrent-maglev-max-threads', 1);
  setFlag('concurrent-turbofan-max-threads', 1);
  setFlag('maglev-destroy-on-background', false);

  // A compilation needs memory for all the code that it inlines.
  setFlag('maglev-inlining', false);
  setFlag('max-inlined-bytecode-size-cumulative', 300);
}

/** A filter names the functions that a compiler takes, so it never turns on a compiler that this Node has turned off. */
function allowCompilers(isAllowed: boolean): void {
  for (const flag of ['sparkplug-filter', 'maglev-filter', 'turbo-filter'] as const)
    setFlag(flag, isAllowed ? '*' : '~');
}

function limitHeap(policy: MemoryPolicy, collectsOften: boolean): void {
  const youngBytesMax = collectsOften ? policy.youngBytesMax : policy.calmYoungBytesMax;
  setFlag('semi-space-growth-factor', measureYoungBytes() < youngBytesMax ? 2 : 1);

  const isLarge = getHeapStatistics().used_heap_size >= LARGE_HEAP_BYTES;
  setFlag('heap-growing-percent', isLarge ? policy.largeGrowthPercent : policy.growthPercent);
}

/** Returns the size of the young generation, to the nearest power of two. V8 reports the room in one of its two halves. */
function measureYoungBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  const halfBytes = young ? young.space_used_size + young.space_available_size : 0;
  return 2 ** Math.round(Math.log2(2 * halfBytes));
}

function setFlag(flag: Flag, value: number | string | false): void {
  if (currentValues.get(flag) === value) return;
  currentValues.set(flag, value);

  if (OVERRIDDEN_BY[flag].test(operatorFlags)) return;
  setFlagsFromString(value === false ? `--no-${flag}` : `--${flag}=${value}`);
}
