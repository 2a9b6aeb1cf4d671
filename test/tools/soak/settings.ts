/** How large a soak is, how fast, and what happens in it. Everything else follows from these. */

export type SoakSettings = {
  /** Of load, after everything is connected. */
  readonly minutes: number;
  readonly watchers: number;
  readonly registrations: number;
  /** Operations and departures, as a part of {@link RATES} and {@link CHURN_A_SECOND}: less for a machine that is shared. */
  readonly pace: number;
  readonly seed: string;
};

export const MEMBERS = 3;
/** Watchers of one group watch the same keys. */
const WATCHERS_PER_GROUP = 100;
/** A tenth of the watchers does not keep up: half of it reads with pauses, the other half never. */
const SLOW_EVERY = 20;
/** A few watch the keys of all groups. */
const WIDE_EVERY = 400;
/** Registrations of one SDK client, which all ride on one socket and are renewed in one request. */
export const PER_CLIENT = 200;

/** Operations a second, whatever the size: a write to a group goes to a hundred watchers. */
export const RATES = {
  /** Guarded writes to groups, each seen by every watcher of its group. */
  txn: 20,
  /** Writes of {@link LOUD_BYTES} that those see who do not keep up. */
  loud: 1,
  put: 20,
  get: 20,
  /** Of up to a hundred keys. */
  range: 5,
  delete: 3,
} as const;
export const LOUD_BYTES = 16 * 1024;
export const VALUE_BYTES = 256;

/** Of all watchers and registrations, the part that leaves in one second. */
const CHURN_A_SECOND = 1 / 1000;

export const LOUD_PREFIX = 'soak/loud/';
export const GROUPS_PREFIX = 'soak/g/';
/** Plain keys, under none of the watched prefixes. */
export const PLAIN_PREFIX = 'soak/p/';
export const PLAIN_KEYS = 5000;

export function groupPrefix(group: number): string {
  return `${GROUPS_PREFIX}${String(group).padStart(4, '0')}/`;
}

export type Habit =
  /** Reads all at once. */
  | 'fast'
  /** The same, of all groups. */
  | 'wide'
  /** Reads for a moment, then pauses for longer than history is kept. */
  | 'slow'
  /** Never reads. */
  | 'mute';

export type Plan = {
  readonly settings: SoakSettings;
  readonly groups: number;
  readonly clients: number;
  readonly watcherProcesses: number;
  readonly sampleMs: number;
  /** How long history is kept: compaction goes up to what was newest so long ago. */
  readonly retentionMs: number;
  /** Pauses of slow readers, and lives of those that never read. */
  readonly pauseMs: readonly [number, number];
  readonly churnPerSecond: { readonly watchers: number; readonly registrations: number };
  /** How long those that leave stay away. */
  readonly awayMs: readonly [number, number];
  /** Milliseconds between two departures of a whole SDK client. */
  readonly clientChurnMs: number;
  readonly ttlSeconds: number;
  /** On a machine that is shared, a leader that was not scheduled for a second is not gone. */
  readonly electionMs: number;
};

/** A short run is the same in small: shorter pauses, history and samples. */
export function planOf(settings: SoakSettings): Plan {
  const { minutes, pace } = settings;
  const short = minutes < 2;
  const retentionMs = short ? 1000 : 60_000;
  return {
    settings,
    groups: Math.max(8, Math.ceil(settings.watchers / WATCHERS_PER_GROUP)),
    clients: Math.max(4, Math.ceil(settings.registrations / PER_CLIENT)),
    watcherProcesses: settings.watchers > 1000 ? 2 : 1,
    sampleMs: short ? 1000 : 10_000,
    retentionMs,
    pauseMs: [retentionMs, retentionMs * 4],
    churnPerSecond: {
      watchers: Math.max(2, settings.watchers * CHURN_A_SECOND * pace),
      registrations: Math.max(2, settings.registrations * CHURN_A_SECOND * pace),
    },
    awayMs: short ? [100, 500] : [1000, 5000],
    clientChurnMs: short ? 1000 : 60_000 / pace,
    ttlSeconds: 60,
    electionMs: short ? 1000 : 5000,
  };
}

export function habitOf(watcher: number): Habit {
  if (watcher % SLOW_EVERY === 1) return 'slow';
  if (watcher % SLOW_EVERY === 11) return 'mute';
  return watcher % WIDE_EVERY === 2 ? 'wide' : 'fast';
}

/** Every other one of each habit: /v1, else /v3. */
export function speaksV1(watcher: number): boolean {
  return (watcher + Math.floor(watcher / SLOW_EVERY)) % 2 === 0;
}
