import type { Chance, Clock, Timer } from '@muster/base';
import { isServing } from '@muster/contract';
import { Listeners, type Off } from '../core/events.ts';
import {
  PROBE_INTERVAL_MS,
  PROBES_MISSED_MAX,
  REGISTRATION_TTL_MS,
  VACANT_URLS_MAX,
} from '../core/limits.ts';
import type { Diff, Instance } from '../services/service-view.ts';
import { instanceIdentity } from '../watch/item-shapes.ts';

/** An instance to choose from. A suspect that is `trusted` gets its usual share, and any other is a last resort. */
export type Candidate = Instance & { readonly trusted?: true };

export type Change = Pick<Diff, 'added' | 'changed' | 'removed'>;

/** The part of a service view that calls need. */
export type InstanceSource = {
  readonly all: readonly Instance[];
  on(event: 'change', listener: (change: Change) => void): Off;
  close(): Promise<void>;
};

/** The result of connecting to an instance. `silent` covers timeouts and missing routes, which may pass. */
export type ProbeResult = 'accepted' | 'refused' | 'silent';
/** Connects to a URL's port, sends nothing, and reports later. The returned function cancels it. */
export type Probe = (url: string, done: (result: ProbeResult) => void) => Off;

type RetainedViewOptions = {
  readonly clock: Clock;
  readonly prng: Chance;
  readonly probe: Probe;
  /** Opens the whole service if the view has a filter, because an instance may come back outside the filter. */
  readonly unfiltered?: (() => Promise<InstanceSource>) | undefined;
};

type Retained = {
  readonly instance: Instance;
  /** The number of unanswered probes in a row. Until the first answer, one more is enough to drop the instance. */
  missed: number;
  /** Cancels the probe, or the wait for the next one. */
  cancel: Off;
};

/**
 * Adds the expired instances that still accept connections to the view of one service. An expiry shows only that an
 * instance has lost the registry. While such instances outnumber the registered ones, the registry is more likely
 * wrong than they are, so they are trusted. Envoy likewise keeps a host that has left service discovery
 * while its health check passes.
 */
export class RetainedView {
  /** Reports that `all` has changed although the view has not. The changes of one moment are reported together. */
  readonly changes = new Listeners<void>();
  readonly #view: InstanceSource;
  readonly #options: RetainedViewOptions;
  /** The retained instances by URL, and their URLs by identity. */
  readonly #retained = new Map<string, Retained>();
  readonly #urls = new Map<string, string>();
  /** The URLs whose processes have ended, with the times until which a registration of theirs may be left, oldest first. */
  readonly #vacant = new Map<string, number>();
  readonly #off: Off;
  #unfiltered: Promise<InstanceSource | undefined> | undefined;
  /** This caches `all` for one state of the view. */
  #merged: { readonly of: readonly Instance[]; readonly all: readonly Candidate[] } | undefined;
  #report: Timer | undefined;

  constructor(view: InstanceSource, options: RetainedViewOptions) {
    this.#view = view;
    this.#options = options;
    this.#off = view.on('change', (change) => this.#onChange(change));
  }

  /** The registered instances, and then the retained ones as suspects. Each change creates a new array. */
  get all(): readonly Candidate[] {
    const of = this.#view.all;
    if (this.#merged?.of !== of) this.#merged = { of, all: this.#merge(of) };
    return this.#merged.all;
  }

  /** Records that the instance's process has ended, so that whatever accepts connections at its URL is not retained. */
  ended({ url, ttl }: Instance): void {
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

  /** Stops following the view and probing. The view stays open. */
  end(): void {
    this.#off();
    this.changes.clear();
    for (const { cancel } of this.#retained.values()) cancel();
    if (this.#report) this.#options.clock.cancel(this.#report);
    this.#closeUnfiltered();
  }

  #onChange({ added, changed, removed }: Change): void {
    for (const { instance, reason } of removed) {
      if (reason === 'deregistered') this.ended(instance);
      else if (reason === 'expired') this.retain(instance);
    }
    const written = [...added, ...changed.map(({ after }) => after)];
    for (const { url = '' } of written) this.#vacant.delete(url);
    this.#supersede(written);
  }

  /** Retains an instance that is missing from the view, if it was serving. */
  retain({ trusted: _, ...instance }: Candidate): void {
    const { url } = instance;
    if (url === undefined || !isServing(instance)) return;
    if ((this.#vacant.get(url) ?? Number.NEGATIVE_INFINITY) > this.#options.clock.nowMs()) return;
    this.#dropAt(url);
    const retained: Retained = { instance, missed: PROBES_MISSED_MAX - 1, cancel() {} };
    this.#retained.set(url, retained);
    this.#urls.set(instanceIdentity(instance), url);
    this.#merged = undefined;
    this.#probe(url, retained);
    this.#unfiltered ??= this.#options.unfiltered?.().then(
      (whole) => this.#follow(whole),
      () => undefined,
    );
  }

  #follow(whole: InstanceSource): InstanceSource {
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

  #probe(url: string, retained: Retained): void {
    const { clock, prng, probe } = this.#options;
    retained.cancel = probe(url, (result) => {
      const missed = result === 'accepted' ? 0 : retained.missed + 1;
      if (result === 'refused' || missed >= PROBES_MISSED_MAX) return this.#dropAt(url);
      if ((missed === 0) !== (retained.missed === 0)) this.#changed();
      retained.missed = missed;
      // All callers saw the expiry at the same moment, and must not keep probing in step.
      const timer = clock.schedule(PROBE_INTERVAL_MS * (0.5 + prng.float()), () =>
        this.#probe(url, retained),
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
    this.#changed();
  }

  #changed(): void {
    this.#merged = undefined;
    this.#report ??= this.#options.clock.schedule(0, () => {
      this.#report = undefined;
      if (this.#retained.size === 0) this.#closeUnfiltered();
      this.changes.emit();
    });
  }

  #closeUnfiltered(): void {
    void this.#unfiltered?.then((whole) => whole?.close());
    this.#unfiltered = undefined;
  }

  #merge(registered: readonly Instance[]): readonly Candidate[] {
    this.#supersede(registered);
    const retained = [...this.#retained.values()];
    const answering = retained.filter(({ missed }) => missed === 0);
    const isTrusted = answering.length > registered.filter(isServing).length;
    const suspects = retained.map(
      ({ instance, missed }): Candidate => ({
        ...instance,
        suspect: true,
        ...(isTrusted && missed === 0 && { trusted: true }),
      }),
    );
    return [...registered, ...suspects];
  }
}
