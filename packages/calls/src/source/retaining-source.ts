import type { Chance, Clock, Timer } from '@muster/base';
import { instanceIdentity, isServing, REGISTRATION_TTL_MS } from '@muster/contract';
import { Listeners, type Off } from '@muster/contract/client';
import type { Change, Instance, Source } from './source.ts';

/** A retained instance is probed about this often. */
export const PROBE_INTERVAL_MS = 15_000;
/** A retained instance is dropped after this many unanswered probes in a row. */
const PROBES_MISSED_MAX = 4;
/** A caller remembers at most this many URLs of a service at which it has seen a process end. */
const VACANT_URLS_MAX = 1_024;

/** The result of connecting to an instance. `silent` covers timeouts and missing routes, which may pass. */
export type ProbeResult = 'accepted' | 'refused' | 'silent';
/** Connects to a URL's port, sends nothing, and reports later. The returned function cancels it. */
export type Probe = (url: string, done: (result: ProbeResult) => void) => Off;

type RetainingSourceOptions = {
  readonly clock: Clock;
  readonly prng: Chance;
  /** Without a probe, nothing is retained. */
  readonly probe: Probe | undefined;
  /** Opens the whole service if the source has a filter, because an instance may come back outside the filter. */
  readonly unfiltered?: (() => Promise<Source>) | undefined;
};

type Retained = {
  readonly instance: Instance;
  /** The number of unanswered probes in a row. Until the first answer, one more is enough to drop the instance. */
  missed: number;
  /** Cancels the probe, or the wait for the next one. */
  cancel: Off;
};

/**
 * Adds the expired instances that still accept connections to the source of one service. An expiry shows only that an
 * instance has lost the registry. While such instances outnumber the registered ones, the registry is more likely
 * wrong than they are, so they are trusted. Envoy likewise keeps a host that has left service discovery
 * while its health check passes.
 */
export class RetainingSource implements Source {
  /** Reports the retained instances whenever probes or calls have changed them. The changes of one moment are reported together. */
  readonly suspects = new Listeners<readonly Instance[]>();
  readonly #changes = new Listeners<Change>();
  readonly #source: Source;
  readonly #options: RetainingSourceOptions;
  /** The retained instances by URL, and their URLs by identity. */
  readonly #retained = new Map<string, Retained>();
  readonly #urls = new Map<string, string>();
  /** The URLs whose processes have ended, with the times until which a registration of theirs may be left, oldest first. */
  readonly #vacant = new Map<string, number>();
  readonly #off: Off;
  #unfiltered: Promise<Source | undefined> | undefined;
  /** This caches `all` for one state of the source. */
  #merged: { readonly of: readonly Instance[]; readonly all: readonly Instance[] } | undefined;
  #report: Timer | undefined;
  /** The retained instances that were dropped since the last report, and have not come back, by identity. */
  readonly #dropped = new Map<string, Instance>();

  constructor(source: Source, options: RetainingSourceOptions) {
    this.#source = source;
    this.#options = options;
    this.#off = source.on('change', (change) => this.#onChange(change));
  }

  /** The registered instances, and then the retained ones as suspects. Each change creates a new array. */
  get all(): readonly Instance[] {
    const of = this.#source.all;
    if (this.#merged?.of !== of) this.#merged = { of, all: this.#merge(of) };
    return this.#merged.all;
  }

  on(_event: 'change', listener: (change: Change) => void): Off {
    return this.#changes.add(listener);
  }

  /** Records that the instance's process has ended, so that whatever accepts connections at its URL is not retained. */
  reportAbsent({ url, ttl }: Instance): void {
    if (url === undefined) return;
    const nowMs = this.#options.clock.nowMs();
    for (const [oldest, untilMs] of this.#vacant) {
      if (untilMs > nowMs && this.#vacant.size < VACANT_URLS_MAX) break;
      this.#vacant.delete(oldest);
    }
    this.#vacant.delete(url);
    // An election lets a lease outlast its ttl.
    this.#vacant.set(url, nowMs + 2 * (ttl === undefined ? REGISTRATION_TTL_MS : ttl * 1000));
    this.#dropAt(url);
  }

  /** Stops probing, and closes the source. */
  close(): Promise<void> {
    this.#off();
    this.suspects.clear();
    for (const { cancel } of this.#retained.values()) cancel();
    if (this.#report) this.#options.clock.cancel(this.#report);
    this.#closeUnfiltered();
    return this.#source.close();
  }

  #onChange(change: Change): void {
    const { added, changed, removed } = change;
    for (const { instance, reason } of removed) {
      if (reason === 'deregistered') this.reportAbsent(instance);
      else if (reason === 'expired') this.retain(instance);
    }
    const written = [...added, ...changed.map(({ after }) => after)];
    for (const { url = '' } of written) this.#vacant.delete(url);
    this.#supersede(written);
    for (const instance of written) this.#dropped.delete(instanceIdentity(instance));
    this.#changes.emit(change);
  }

  /** Retains an instance that is missing from the source, if it was serving. */
  retain({ trusted: _, ...instance }: Instance): void {
    const { url } = instance;
    const { probe } = this.#options;
    if (!probe || url === undefined || !isServing(instance)) return;
    if ((this.#vacant.get(url) ?? Number.NEGATIVE_INFINITY) > this.#options.clock.nowMs()) return;
    this.#dropAt(url);
    const retained: Retained = { instance, missed: PROBES_MISSED_MAX - 1, cancel() {} };
    this.#retained.set(url, retained);
    this.#urls.set(instanceIdentity(instance), url);
    this.#dropped.delete(instanceIdentity(instance));
    this.#merged = undefined;
    this.#probe(probe, url, retained);
    this.#unfiltered ??= this.#options.unfiltered?.().then(
      (whole) => this.#follow(whole),
      () => undefined,
    );
  }

  #follow(whole: Source): Source {
    this.#supersede(whole.all);
    whole.on('change', ({ added, changed }) =>
      this.#supersede([...added, ...changed.map(({ after }) => after)]),
    );
    return whole;
  }

  /** A registration replaces the retained instance with its id or at its URL, so that its status counts. */
  #supersede(instances: readonly Instance[]): void {
    if (this.#retained.size === 0) return;
    for (const instance of instances) {
      this.#dropAt(this.#urls.get(instanceIdentity(instance)) ?? '');
      this.#dropAt(instance.url ?? '');
    }
  }

  #probe(probe: Probe, url: string, retained: Retained): void {
    const { clock, prng } = this.#options;
    retained.cancel = probe(url, (result) => {
      const missed = result === 'accepted' ? 0 : retained.missed + 1;
      if (result === 'refused' || missed >= PROBES_MISSED_MAX) return this.#dropAt(url);
      if ((missed === 0) !== (retained.missed === 0)) this.#reportSoon();
      retained.missed = missed;
      // All callers saw the expiry at the same moment, and must not keep probing in step.
      const timer = clock.schedule(PROBE_INTERVAL_MS * (0.5 + prng.float()), () =>
        this.#probe(probe, url, retained),
      );
      retained.cancel = () => clock.cancel(timer);
    });
  }

  #dropAt(url: string): void {
    const retained = this.#retained.get(url);
    if (!retained) return;
    retained.cancel();
    this.#retained.delete(url);
    this.#urls.delete(instanceIdentity(retained.instance));
    this.#dropped.set(instanceIdentity(retained.instance), retained.instance);
    this.#reportSoon();
  }

  #reportSoon(): void {
    this.#merged = undefined;
    this.#report ??= this.#options.clock.schedule(0, () => {
      this.#report = undefined;
      if (this.#retained.size === 0) this.#closeUnfiltered();
      const removed = [...this.#dropped.values()].map((instance) => ({
        instance,
        reason: 'expired' as const,
      }));
      this.#dropped.clear();
      if (removed.length > 0) this.#changes.emit({ added: [], changed: [], removed });
      this.suspects.emit(this.all.filter(({ suspect }) => suspect));
    });
  }

  #closeUnfiltered(): void {
    void this.#unfiltered?.then((whole) => whole?.close());
    this.#unfiltered = undefined;
  }

  #merge(registered: readonly Instance[]): readonly Instance[] {
    this.#supersede(registered);
    const retained = [...this.#retained.values()];
    const answering = retained.filter(({ missed }) => missed === 0);
    const isTrusted = answering.length > registered.filter(isServing).length;
    const suspects = retained.map(
      ({ instance, missed }): Instance => ({
        ...instance,
        suspect: true,
        ...(isTrusted && missed === 0 && { trusted: true }),
      }),
    );
    return [...registered, ...suspects];
  }
}
