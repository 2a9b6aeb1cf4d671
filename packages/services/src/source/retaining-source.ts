import { type Chance, type Clock, setRecent, type Timer } from '@muster/base';
import type { Revoked } from '@muster/contract';
import { Listeners, type Off } from '@muster/contract/client';
import { instanceIdentity, type KnownInstance, REGISTRATION_TTL_MS } from '../instance/instance.ts';
import { isServing } from '../instance/serving.ts';
import { type Confirm, getLeaseMs, Liveness, toConfirmedName } from './liveness.ts';
import type { PortProbe, PortProbeResult } from './probe.ts';
import { type InstanceSource, isRevoked, type SourceChange } from './source.ts';

/** A retained instance is probed about this often. */
export const PROBE_INTERVAL_MS = 15_000;
/** A retained instance is dropped after this many unanswered probes in a row. */
const PROBES_MISSED_MAX = 4;
/** A caller remembers at most this many URLs of a service at which it has seen a process end. */
const VACANT_URLS_MAX = 1_024;

type RetainingSourceOptions = {
  readonly clock: Clock;
  readonly prng: Chance;
  /** Without a probe, nothing is retained. */
  readonly probe: PortProbe | undefined;
  readonly confirm: Confirm;
  /** The namespace of the service. Default: `default`. */
  readonly namespace?: string | undefined;
  /** Whether the present change of the source comes from a store that was wiped or restored, so that no lease has run out. */
  readonly isStoreReplaced?: (() => boolean) | undefined;
  /** Opens the whole service if the source has a filter, because an instance may come back outside the filter. */
  readonly unfiltered?: (() => Promise<InstanceSource>) | undefined;
};

type Retained = {
  /** The instance, with `suspect` set. */
  instance: KnownInstance;
  /** The number of unanswered probes in a row. It starts just below the limit, so the instance is dropped if its first probe is unanswered. */
  missed: number;
  /** Whether the program at the instance's address counts as the instance. */
  readonly liveness: Liveness;
  /** Whether its liveness is valid and its last probe was accepted. */
  isAnswering: boolean;
  /** Cancels the running probe, or the wait for the next probe. */
  cancel: Off;
};

/** An instance that expired while another was registered at its URL. */
type Sharer = { readonly instance: KnownInstance; readonly expiredAtMs: number };

/**
 * Adds the expired instances that still run to the source of one service. An expiry shows only that an instance has lost contact with
 * the registry. `Liveness` says whether it is still that instance which has the address, and probes say whether it answers. While such
 * suspects outnumber the registered instances, the registry is more likely wrong than the suspects are, so they are trusted. Remote
 * instances are never retained: they do not expire, and their URLs may be shared or in another network.
 */
export class RetainingSource implements InstanceSource {
  /** Fires whenever probes or calls have changed `suspects`. The changes of one moment are reported together. */
  readonly suspectsChanged = new Listeners<void>();
  readonly #changes = new Listeners<SourceChange>();
  readonly #source: InstanceSource;
  readonly #options: RetainingSourceOptions;
  /** Until an instance is retained, changes only pass through, and the next three fields stay empty. */
  #hasRetained = false;
  /** The registered instances by identity, the number of registered instances at each URL, and the number of serving instances. */
  readonly #registered = new Map<string, KnownInstance>();
  readonly #registeredAt = new Map<string | undefined, number>();
  #serving = 0;
  /** The retained instances by URL, their URLs by identity, and the number of retained instances that are answering. */
  readonly #retained = new Map<string, Retained>();
  readonly #urls = new Map<string, string>();
  #answering = 0;
  #isTrusting = false;
  /** The URLs whose processes have ended, oldest first. Each URL has the time until which the dead process's registration may still expire. */
  readonly #vacant = new Map<string, number>();
  /** The instances that the next emitted change includes, by identity. */
  readonly #touched = new Map<string, KnownInstance>();
  /** By URL, the latest instance that expired while another was registered there too, as a dead one is whose port it had inherited. */
  readonly #sharers = new Map<string, Sharer>();
  #revoked: Revoked | 'all' | undefined;
  readonly #off: Off;
  #unfiltered: Promise<InstanceSource | undefined> | undefined;
  #report: Timer | undefined;

  constructor(source: InstanceSource, options: RetainingSourceOptions) {
    this.#source = source;
    this.#options = options;
    this.#off = source.on('change', (change) => this.#onChange(change));
  }

  /** The registered instances, and then the suspects, including the silent ones. */
  get all(): readonly KnownInstance[] {
    return [...this.#source.all, ...this.#listRetained()];
  }

  get suspects(): readonly KnownInstance[] {
    return this.#listRetained().filter(({ silent }) => !silent);
  }

  #listRetained(): KnownInstance[] {
    return [...this.#retained.values()].filter(isListed).map(({ instance }) => instance);
  }

  /** Whether no instance is retained, not even one whose confirmation is overdue. */
  get isIdle(): boolean {
    return this.#retained.size === 0;
  }

  /** Whether the suspects that answer get their usual share. */
  get isTrusting(): boolean {
    return this.#isTrusting;
  }

  on(_event: 'change', listener: (change: SourceChange) => void): Off {
    return this.#changes.add(listener);
  }

  /** Records that the instance's process has ended. The instance is then not retained, even if another process accepts connections at its URL. */
  reportConnectionRefused(instance: KnownInstance): void {
    this.#vacate(instance);
    this.#publish();
  }

  /** Drops the suspects that are revoked, and retains no such instance from now on. */
  setRevoked(revoked: Revoked | 'all' | undefined): void {
    this.#revoked = revoked;
    for (const [url, { instance }] of this.#retained) if (this.#isRevoked(instance)) this.#dropAt(url);
    this.#publish();
  }

  /** Retains an instance that is missing from the source, if it was serving. Once `leaseLeftMs` have passed, the instance must confirm. */
  retain(instance: KnownInstance, leaseLeftMs = 0): void {
    this.#retain(instance, leaseLeftMs);
    this.#publish();
  }

  /** Returns what is left of a suspect's lease. That is 0 unless a wipe or a restore has removed the instance. */
  getLeaseLeftMs({ url = '' }: KnownInstance): number {
    const leaseEndMs = this.#retained.get(url)?.liveness.leaseEndMs ?? 0;
    return Math.max(0, leaseEndMs - this.#options.clock.nowMs());
  }

  /** Stops probing, and closes the source. */
  close(): Promise<void> {
    this.#off();
    this.suspectsChanged.clear();
    for (const retained of this.#retained.values()) stop(retained);
    if (this.#report) this.#options.clock.cancel(this.#report);
    this.#closeUnfiltered();
    return this.#source.close();
  }

  #onChange(change: SourceChange): void {
    const { added, changed, removed } = change;
    const written = added.concat(changed.map(({ after }) => after));
    if (this.#hasRetained) {
      for (const instance of written) this.#setRegistered(instance, true);
      for (const { instance } of removed) this.#setRegistered(instance, false);
    }

    if (removed.length > 1) this.#noteSharersAmong(removed);
    const isStoreReplaced = this.#options.isStoreReplaced?.();
    for (const { instance, reason } of removed) {
      if (reason === 'deregistered') this.#vacate(instance);
      else if (reason === 'expired') this.#retain(instance, isStoreReplaced ? getLeaseMs(instance) : 0);
    }
    for (const { url = '', cluster } of written) if (cluster === undefined) this.#vacant.delete(url);

    if (!this.#hasRetained) return this.#changes.emit(change);
    for (const instance of written.concat(removed.map((removal) => removal.instance)))
      this.#touched.set(instanceIdentity(instance), instance);
    this.#supersede(written);
  }

  #setRegistered(instance: KnownInstance, isRegistered: boolean): void {
    const identity = instanceIdentity(instance);
    const before = this.#registered.get(identity);
    if (isRegistered) {
      this.#registered.set(identity, instance);
      this.#count(instance, 1);
    } else this.#registered.delete(identity);
    if (before) this.#count(before, -1);
  }

  #count(instance: KnownInstance, sign: 1 | -1): void {
    if (instance.cluster !== undefined) return;
    if (isServing(instance)) this.#serving += sign;
    const count = (this.#registeredAt.get(instance.url) ?? 0) + sign;
    if (count > 0) this.#registeredAt.set(instance.url, count);
    else this.#registeredAt.delete(instance.url);
  }

  #vacate({ url, ttl, cluster }: KnownInstance): void {
    if (url === undefined || cluster !== undefined) return;
    const nowMs = this.#options.clock.nowMs();
    for (const [oldest, untilMs] of this.#vacant) {
      if (untilMs > nowMs && this.#vacant.size < VACANT_URLS_MAX) break;
      this.#vacant.delete(oldest);
    }

    this.#vacant.delete(url);
    // The URL stays vacant for twice the ttl, because an election of the cluster's leader extends a lease.
    this.#vacant.set(url, nowMs + 2 * (ttl === undefined ? REGISTRATION_TTL_MS : ttl * 1000));
    this.#dropAt(url);
  }

  #retain(instance: KnownInstance, leaseLeftMs: number): void {
    const { url } = instance;
    const { clock, probe, confirm, namespace } = this.#options;
    const identity = instanceIdentity(instance);
    if (!probe || url === undefined || !isServing(instance) || instance.cluster !== undefined) return;

    if (!this.#hasRetained) for (const registered of this.#source.all) this.#setRegistered(registered, true);
    this.#hasRetained = true;
    if (this.#registeredAt.has(url)) this.#noteSharer(url, instance);
    if (this.#isRevoked(instance)) return;
    if (this.#registered.has(identity) || this.#registeredAt.has(url)) return;
    if ((this.#vacant.get(url) ?? Number.NEGATIVE_INFINITY) > this.#options.clock.nowMs()) return;

    const heir = this.#findHeir(instance);
    if (heir) return this.#retain(heir, leaseLeftMs);

    this.#dropLike(instance);
    const name = toConfirmedName(namespace, instance.service, instance.id);
    const liveness = new Liveness({
      clock,
      leaseLeftMs,
      ask: (report) => confirm(url, name, report),
      onChange: () => this.#onLiveness(url, retained),
    });
    const retained: Retained = {
      instance: toSuspect(instance, liveness, false),
      missed: PROBES_MISSED_MAX - 1,
      liveness,
      isAnswering: false,
      cancel() {},
    };
    this.#retained.set(url, retained);
    this.#urls.set(identity, url);
    this.#touched.set(identity, instance);
    this.#probe(probe, url, retained);
  }

  #onLiveness(url: string, retained: Retained): void {
    if (retained.liveness.state === 'denied') this.#dropAt(url);
    else {
      this.#updateAnswering(retained);
      this.#touch(retained);
      this.#reportSoon();
    }
    this.#publish();
  }

  /** Instances that expire in one change, as all do at a wipe, cannot find each other among the registered ones. */
  #noteSharersAmong(removed: SourceChange['removed']): void {
    const byUrl = new Map<string, KnownInstance>();
    for (const { instance, reason } of removed) {
      const { url, cluster } = instance;
      if (reason !== 'expired' || url === undefined || cluster !== undefined) continue;

      const other = byUrl.get(url);
      byUrl.set(url, instance);
      if (!other) continue;

      this.#noteSharer(url, other);
      this.#noteSharer(url, instance);
    }
  }

  #noteSharer(url: string, instance: KnownInstance): void {
    const sharer = { instance, expiredAtMs: this.#options.clock.nowMs() };
    if (this.#findOwner(instance) === instance) setRecent(this.#sharers, url, sharer, VACANT_URLS_MAX);
  }

  /** Returns the instance that has inherited this one's port, and has expired first. Only a living instance outlasts that by a whole lease. */
  #findHeir(instance: KnownInstance): KnownInstance | undefined {
    const owner = this.#findOwner(instance);
    const sharer = this.#sharers.get(instance.url ?? '');
    if (!sharer || owner === instance) return undefined;
    return this.#options.clock.nowMs() - sharer.expiredAtMs < getLeaseMs(instance) ? owner : undefined;
  }

  /** Returns the instance whose server answers at this instance's URL, which is the one that was last written. */
  #findOwner(instance: KnownInstance): KnownInstance {
    const sharer = this.#sharers.get(instance.url ?? '')?.instance;
    // After a wipe, an instance's own earlier registration may have the higher revision.
    if (!sharer || sharer.id === instance.id) return instance;
    return sharer.modRevision > instance.modRevision ? sharer : instance;
  }

  #isRevoked(instance: KnownInstance): boolean {
    return isRevoked(instance, this.#revoked) || isRevoked(this.#findOwner(instance), this.#revoked);
  }

  #follow(whole: InstanceSource): InstanceSource {
    this.#supersede(whole.all);
    whole.on('change', ({ added, changed }) =>
      this.#supersede([...added, ...changed.map(({ after }) => after)]),
    );
    return whole;
  }

  /** A registration replaces the retained instance with the same id or URL, so that the registration's status counts. */
  #supersede(instances: readonly KnownInstance[]): void {
    if (this.#retained.size > 0) for (const instance of instances) this.#dropLike(instance);
    this.#publish();
  }

  #probe(probe: PortProbe, url: string, retained: Retained): void {
    const { clock, prng } = this.#options;
    retained.cancel = probe(url, (result) => {
      const missed = countMissed(result, retained.missed);
      if (result === 'refused' || missed >= PROBES_MISSED_MAX) this.#dropAt(url);
      else {
        retained.missed = missed;
        this.#updateAnswering(retained);
        // All callers saw the expiry at the same moment, and must not keep probing in step.
        const timer = clock.schedule(PROBE_INTERVAL_MS * (0.5 + prng.float()), () =>
          this.#probe(probe, url, retained),
        );
        retained.cancel = () => clock.cancel(timer);
        // The unfiltered source is opened only now, because most expired instances are dead, and not worth a snapshot of the whole service.
        this.#unfiltered ??= this.#options.unfiltered?.().then(
          (whole) => this.#follow(whole),
          () => undefined,
        );
      }
      this.#publish();
    });
  }

  #updateAnswering(retained: Retained): void {
    const isAnswering = retained.missed === 0 && retained.liveness.state === 'valid';
    const gained = Number(isAnswering) - Number(retained.isAnswering);
    retained.isAnswering = isAnswering;
    this.#answering += gained;
    this.#updateTrust(retained);
    if (gained !== 0) this.#reportSoon();
  }

  #updateTrust(retained: Retained): void {
    const { trusted = false } = retained.instance;
    if (trusted !== (this.#isTrusting && retained.isAnswering)) this.#touch(retained);
  }

  /** Brings the marks of a suspect up to date, and includes it in the next change. */
  #touch(retained: Retained): void {
    const { instance, liveness, isAnswering } = retained;
    retained.instance = toSuspect(instance, liveness, this.#isTrusting && isAnswering);
    this.#touched.set(instanceIdentity(instance), retained.instance);
  }

  #dropLike(instance: KnownInstance): void {
    this.#dropAt(this.#urls.get(instanceIdentity(instance)) ?? '');
    if (instance.cluster === undefined) this.#dropAt(instance.url ?? '');
  }

  #dropAt(url: string): void {
    const retained = this.#retained.get(url);
    if (!retained) return;
    const identity = instanceIdentity(retained.instance);
    stop(retained);
    if (retained.isAnswering) this.#answering--;
    this.#retained.delete(url);
    this.#urls.delete(identity);
    this.#touched.set(identity, retained.instance);
    this.#reportSoon();
  }

  /** Emits a change with the present state of each instance in `#touched`. */
  #publish(): void {
    const isTrusting = this.#answering > this.#serving;
    if (isTrusting !== this.#isTrusting) {
      this.#isTrusting = isTrusting;
      for (const retained of this.#retained.values()) this.#updateTrust(retained);
    }
    if (this.#touched.size === 0) return;

    const changed: SourceChange['changed'][number][] = [];
    const removed: SourceChange['removed'][number][] = [];
    for (const [identity, instance] of this.#touched) {
      const retained = this.#retained.get(this.#urls.get(identity) ?? '');
      const after = this.#registered.get(identity) ?? (retained && isListed(retained) && retained.instance);
      if (after) changed.push({ after });
      else removed.push({ instance, reason: 'deregistered' });
    }

    this.#touched.clear();
    this.#changes.emit({ added: [], changed, removed });
  }

  #reportSoon(): void {
    this.#report ??= this.#options.clock.schedule(0, () => {
      this.#report = undefined;
      if (this.#retained.size === 0) this.#closeUnfiltered();
      this.suspectsChanged.emit();
    });
  }

  #closeUnfiltered(): void {
    void this.#unfiltered?.then((whole) => whole?.close());
    this.#unfiltered = undefined;
  }
}

const isListed = ({ liveness }: Retained): boolean => liveness.state !== 'overdue';

function stop({ liveness, cancel }: Retained): void {
  liveness.close();
  cancel();
}

function toSuspect(
  { trusted: _, unconfirmed: __, silent: ___, ...instance }: KnownInstance,
  { state }: Liveness,
  isTrusted: boolean,
): KnownInstance {
  if (state === 'silent') return { ...instance, suspect: true, unconfirmed: true, silent: true };
  if (state !== 'valid') return { ...instance, suspect: true, unconfirmed: true };
  return { ...instance, suspect: true, ...(isTrusted && { trusted: true }) };
}

/** Returns `Retained.missed` after a probe. */
function countMissed(result: PortProbeResult, before: number): number {
  if (result === 'accepted') return 0;
  // A server that is only overloaded may recover, so it stays as a last resort.
  return result === 'stalled' ? 1 : before + 1;
}
