/** One watcher of a soak: stays connected, checks what it is told, and has a habit of reading. */
import { assert, type Prng } from '@muster/base';
import { parseChainValue, sharedMicros } from './chain-value.ts';
import { Histogram } from './histogram.ts';
import { SequenceCheck } from './sequence-check.ts';
import type { Habit } from './settings.ts';
import { type OpenWatch, openWatch } from './watch-door.ts';

/** Texts kept of what went wrong; the count goes on. */
const TEXTS_KEPT = 20;
/** A watcher that cannot get back for so long is a finding. */
const AWAY_MS_MAX = 120_000;
const CREDIT = 256;
const ACKNOWLEDGE_EVERY = 64;
/** Slow readers of `/v1` let no more than this be on its way. */
const SLOW_CREDIT = 8;

/** What happened to all watchers of a process since it was last asked. */
export class WatchStats {
  events = 0;
  opened = 0;
  lost = 0;
  /** Times that history was gone before a watcher had read it. */
  compacted = 0;
  lags = 0;
  violations = 0;
  readonly texts: string[] = [];
  readonly delivery = new Histogram();

  violated(text: string): void {
    this.violations++;
    if (this.texts.length < TEXTS_KEPT) this.texts.push(text);
  }
}

export type WatcherOptions = {
  readonly name: string;
  readonly habit: Habit;
  readonly v1: boolean;
  readonly prefix: string;
  readonly urls: readonly string[];
  readonly retentionMs: number;
  readonly pauseMs: readonly [number, number];
  readonly reconnectMs: readonly [number, number];
  readonly prng: Prng;
  /** The stats of the moment. */
  readonly stats: () => WatchStats;
};

export class SoakWatch {
  readonly #options: WatcherOptions;
  /** Where it connects again when its socket is lost. */
  #home: string;
  readonly #checks = new Map<string, SequenceCheck>();
  #position: number | undefined;
  #open: OpenWatch | undefined;
  #live = false;
  /** Events sent before this were on their way without us: their time says nothing. */
  #liveSinceMicros = 0;
  /** When the newest event that it has was written, or a little before. */
  #newestMicros = 0;
  #downSinceMicros = 0;
  #timer: NodeJS.Timeout | undefined;
  #onLive: (() => void) | undefined;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#home = options.prng.pick(options.urls);
  }

  get habit(): Habit {
    return this.#options.habit;
  }

  get name(): string {
    return this.#options.name;
  }

  get live(): boolean {
    return this.#live;
  }

  /** Resolves when it watches for the first time. */
  start(): Promise<void> {
    assert(!this.#open, 'a watcher is started once');
    return new Promise((resolve) => {
      this.#onLive = resolve;
      this.#connect(this.#home);
    });
  }

  /** Goes away, and comes back after `awayMs`: as somebody new, or where it was, perhaps to another member. */
  leave(awayMs: number): void {
    const { prng, urls } = this.#options;
    if (prng.chance(0.5)) this.#forget();
    this.#drop();
    this.#home = prng.pick(urls);
    this.#timer = setTimeout(() => this.#connect(this.#home), awayMs);
  }

  /** For good. */
  close(): void {
    this.#drop();
  }

  /** What it has not seen of these chains (keys with their newest sequence); those that are not its own aside. */
  missing(targets: ReadonlyMap<string, number>): string | undefined {
    if (!this.#live) return 'is not connected';
    for (const [key, newest] of targets) {
      if (!key.startsWith(this.#options.prefix)) continue;
      const seen = this.#checks.get(key)?.last;
      if (seen !== newest) return `has seen ${key} up to ${seen ?? 'nothing'} of ${newest}`;
    }
    return undefined;
  }

  #forget(): void {
    this.#checks.clear();
    this.#position = undefined;
  }

  #drop(): void {
    clearTimeout(this.#timer);
    this.#open?.close();
    this.#open = undefined;
    this.#live = false;
  }

  #connect(url: string): void {
    const { habit, prefix, v1 } = this.#options;
    this.#downSinceMicros ||= sharedMicros();
    const slow = habit === 'slow';
    this.#open = openWatch(
      v1,
      {
        url,
        prefix,
        after: this.#position,
        credit: slow ? SLOW_CREDIT : CREDIT,
        acknowledgeEvery: slow ? 0 : ACKNOWLEDGE_EVERY,
      },
      {
        live: () => this.#becomeLive(),
        event: (key, value) => this.#event(key, value),
        snapshot: (key, value) => this.#snapshot(key, value),
        compacted: () => this.#compacted(),
        lagging: () => void this.#options.stats().lags++,
        position: (revision) => {
          if (revision > (this.#position ?? 0)) this.#position = revision;
        },
        lost: (why) => this.#lost(why),
      },
    );
  }

  #becomeLive(): void {
    // A watch made again on the same socket, after compaction.
    if (this.#live) return;
    this.#live = true;
    this.#downSinceMicros = 0;
    this.#liveSinceMicros = sharedMicros();
    this.#options.stats().opened++;
    this.#onLive?.();
    this.#onLive = undefined;
    if (this.habit === 'slow') this.#readAWhile();
    if (this.habit === 'mute') this.#stayMute();
  }

  #event(key: string, value: string): void {
    const stats = this.#options.stats();
    stats.events++;
    if (!key.endsWith('/head')) return;
    const { sequence, sentMicros } = parseChainValue(value);
    const wrong = this.#check(key).see(sequence);
    if (wrong !== undefined) stats.violated(`${this.name}, ${key}: ${wrong}`);
    this.#newestMicros = sentMicros;
    if (this.habit === 'fast' && sentMicros > this.#liveSinceMicros) {
      stats.delivery.record((sharedMicros() - sentMicros) / 1000);
    }
  }

  #snapshot(key: string, value: string): void {
    if (!key.endsWith('/head')) return;
    const wrong = this.#check(key).snapshot(parseChainValue(value).sequence);
    if (wrong !== undefined) this.#options.stats().violated(`${this.name}, ${key}: ${wrong}`);
  }

  #check(key: string): SequenceCheck {
    let check = this.#checks.get(key);
    if (!check) this.#checks.set(key, (check = new SequenceCheck()));
    return check;
  }

  #compacted(): void {
    const { retentionMs, stats } = this.#options;
    stats().compacted++;
    for (const check of this.#checks.values()) check.skip();
    const behindMs = (sharedMicros() - this.#newestMicros) / 1000;
    if (behindMs < retentionMs) {
      stats().violated(`${this.name} was told of compaction, but has what was written ${behindMs} ms ago`);
    }
  }

  #lost(why: string): void {
    const { prng, reconnectMs, stats } = this.#options;
    this.#drop();
    stats().lost++;
    const downMs = this.#downSinceMicros ? (sharedMicros() - this.#downSinceMicros) / 1000 : 0;
    if (downMs > AWAY_MS_MAX) {
      stats().violated(`${this.name} could not get back for ${Math.round(downMs)} ms: ${why}`);
      this.#downSinceMicros = sharedMicros();
    }
    this.#downSinceMicros ||= sharedMicros();
    this.#timer = setTimeout(() => this.#connect(this.#home), prng.int(...reconnectMs));
  }

  /** Slow readers of `/v3` leave the socket unread, those of `/v1` their revisions unacknowledged. */
  #readAWhile(): void {
    const { prng, pauseMs, v1 } = this.#options;
    const open = this.#open;
    this.#timer = setTimeout(() => {
      if (v1) open?.acknowledge();
      else open?.pause();
      const wait = prng.int(...pauseMs);
      this.#timer = setTimeout(() => {
        if (v1) open?.acknowledge();
        else open?.resume();
        this.#readAWhile();
      }, wait);
    }, pauseMs[0] / 20);
  }

  #stayMute(): void {
    const { prng, pauseMs } = this.#options;
    this.#open?.pause();
    this.#timer = setTimeout(
      () => {
        this.#forget();
        this.#drop();
        this.#connect(this.#home);
      },
      prng.int(...pauseMs),
    );
  }
}
