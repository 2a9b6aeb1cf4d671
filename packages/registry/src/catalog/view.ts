/** A copy of the services of a pattern, which lists its keys once and then watches them. */

import { getScheduler } from '@muster/admission';
import { type Steps, Waiters } from '@muster/base';
import { formatEpoch, isRefusal, KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, WatchBatch } from '@muster/kv';
import { serviceSpan } from '@muster/services';
import { type ScanLimits, type ScanTotals, scan, startingOver } from '@muster/store-access';
import { ServerSession } from '../election/session.ts';
import { Reflector, type StorePosition } from '../reflector/reflector.ts';
import type { RegistryContext } from '../store/context.ts';
import { NamespaceServices } from './services.ts';
import type { Snapshot } from './snapshot.ts';

/** Summarises a service's keys at a revision: their number, and the revision at which the newest key was written. */
type Fingerprint = {
  readonly revision: number;
  readonly keys: number;
  readonly modRevision: number;
};

/** A service as it was at `revision`. The service has not changed between `changedAt` and `revision`. */
type ServiceReading = {
  readonly snapshot: Snapshot;
  readonly revision: number;
  readonly changedAt: number;
};

/** How a reader that waits for the view reads from the store, and until when it waits. */
type Reader = { readonly api: EtcdApi; readonly serializable: boolean; readonly deadlineMs: number };

type ViewOptions = {
  readonly ns: string;
  /** A name, or a prefix such as `payments-*`. */
  readonly service: string;
  readonly epoch: string;
  /** The view reads with the server's own permissions, and with this token if a remote cluster refuses those permissions. */
  readonly token: string | undefined;
  readonly limits: ScanLimits;
  /** Called when the view has been loaded, has changed its size, or has been closed. */
  readonly onChange: (view: CatalogView, addedBytes: number) => void;
};

const CALL_TIMEOUT_MS = 10_000;
/** The store reads every key for a fingerprint. With more keys than this, the watch gets `PROGRESS_MS` to answer first. */
const FINGERPRINT_KEYS = 1000;
const PROGRESS_MS = 100;
const FINGERPRINTS_MAX = 4096;
/** A watch that delivers nothing for this long, although the store has changes for it, is given up. */
const STALLED_MS = 2000;

export class CatalogView {
  readonly options: ViewOptions;
  /** When a reader last asked for this view. */
  usedAtMs = 0;
  /** The estimate of the view's memory, as last reported to `onChange`. */
  bytes = 0;
  /** Why the view was closed, if a new view is likely to fail for the same reason. */
  failure: KvError | undefined;
  readonly #context: RegistryContext;
  readonly #reflector: Reflector;
  readonly #closed = new AbortController();
  #services: NamespaceServices;
  /** Holds the reader's token once a remote cluster has refused the server's own permissions. */
  #login: Pick<EtcdCallOptions, 'token'> = {};
  /** A slice of the list counts as the view's memory while it is read, and is given up with the view. */
  readonly #caller = { connection: {}, aborted: false, hold: (bytes: number) => this.#reportChange(bytes) };
  #loadedAt = 0;
  #isClosed = false;
  readonly #fingerprints = new Map<string, Fingerprint>();
  /** The services whose fingerprints are being read. */
  readonly #comparing = new Set<string>();
  /** The time since which a fingerprint has shown changes that the watch has not delivered. */
  #owesSinceMs: number | undefined;
  /** The readers that wait for a change. Each waiter belongs to an open request, which bounds their number. */
  readonly #waiters = new Waiters();

  constructor(context: RegistryContext, options: ViewOptions) {
    this.#context = context;
    this.options = options;
    this.#services = new NamespaceServices(options.ns);
    this.#reflector = new Reflector(new ServerSession(context, undefined), {
      request: serviceSpan(options.ns, options.service),
      getCallOptions: () => ({ calls: false, ...this.#login }),
      list: () => this.#load(),
      apply: (batch) => this.#apply(batch),
      onAdvance: () => this.#noteAdvance(),
      // Whatever ends the watch, such as a compaction or a restore, ends the view. The next reader loads a new view.
      onEnd: (error) => this.close(this.isLoaded ? undefined : error),
    });
  }

  start(): void {
    void this.#reflector.listAndWatch(this.#closed.signal);
  }

  get isLoaded(): boolean {
    return this.#loadedAt > 0 && !this.#isClosed;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the store has accepted the watch. A member that is cut off does not. */
  get hasWatched(): boolean {
    return this.#reflector.hasWatched;
  }

  get largestService(): string | undefined {
    return this.#services.largest;
  }

  /** All changes up to this revision are in the view. A member's watch advances also when other keys change. */
  get revision(): number {
    return this.#reflector.revision;
  }

  /** Returns the service as of `least` or later, if the view is known to have reached that revision. */
  read(service: string, least: number): ServiceReading | undefined {
    if (!this.isLoaded || this.#reflector.isApplying) return undefined;
    const revision = this.revision >= least ? least : this.#findConfirmedRevision(service);
    if (revision < least) return undefined;
    const changedAt = Math.max(this.#loadedAt, this.#services.changedAt(service));
    return { snapshot: this.#services.snapshot(service), revision: Math.max(revision, changedAt), changedAt };
  }

  /** Waits until `read` succeeds. Resolves with `undefined` at `deadlineMs`, or when the view or the client is gone. */
  async reach(
    service: string,
    least: number,
    reader: Reader,
    call: EtcdCallOptions,
  ): Promise<ServiceReading | undefined> {
    const { deadlineMs } = reader;
    const { clock } = this.#context;
    const isLarge = this.#services.keys(service) > FINGERPRINT_KEYS;
    const compareAtMs = clock.nowMs() + (isLarge ? PROGRESS_MS : 0);
    for (;;) {
      const reading = this.read(service, least);
      const nowMs = clock.nowMs();
      if (reading || this.#isClosed || nowMs >= deadlineMs || call.caller?.aborted) return reading;
      let pauseMs = STALLED_MS;
      if (this.isLoaded && !this.#reflector.isApplying) {
        if ((this.#fingerprints.get(service)?.revision ?? 0) >= least) {
          pauseMs -= nowMs - (this.#owesSinceMs ??= nowMs);
          if (pauseMs <= 0) return void this.close();
        } else if (nowMs < compareAtMs) {
          this.#reflector.watch?.requestProgress();
          pauseMs = compareAtMs - nowMs;
        } else if (!this.#comparing.has(service)) {
          await this.#readFingerprint(service, reader, {
            ...call,
            timeoutMs: Math.ceil(deadlineMs - nowMs),
          });
          continue;
        }
      }
      await this.#waiters.wait(this.#context.clock, Math.min(pauseMs, deadlineMs - nowMs));
    }
  }

  /** Frees the view. Its readers get `failure`, or else try again with a new view. */
  close(failure?: KvError): void {
    if (this.#isClosed) return;
    this.#isClosed = this.#caller.aborted = true;
    this.failure = failure;
    this.#closed.abort();
    this.#services = new NamespaceServices(this.options.ns);
    this.#fingerprints.clear();
    this.#reportChange();
  }

  /**
   * A remote watch says nothing while only other keys change. But once the watch has passed the newest key of a fingerprint,
   * the view has every key that the fingerprint counts. If the view has no other keys, it equals the store's state at the
   * fingerprint's revision.
   */
  #findConfirmedRevision(service: string): number {
    const print = this.#fingerprints.get(service);
    if (print === undefined || this.revision < print.modRevision) return 0;
    return this.#services.keys(service) === print.keys ? print.revision : 0;
  }

  /** Other readers wait for this read, so the read does not queue behind the other work of the client that began it. */
  async #readFingerprint(
    service: string,
    { api, serializable }: Reader,
    { caller: _, ...call }: EtcdCallOptions,
  ): Promise<void> {
    const newest = { sortTarget: 'mod', sortOrder: 'descend', limit: 1, keysOnly: true } as const;
    const span = serviceSpan(this.options.ns, service);
    this.#comparing.add(service);
    try {
      const request = { ...span, ...newest, minModRevision: this.revision + 1, serializable };
      const { header, kvs, count } = await api.range(request, call);
      if (formatEpoch(header) !== this.options.epoch) return this.close();
      if (this.#fingerprints.size >= FINGERPRINTS_MAX) this.#fingerprints.clear();
      const modRevision = kvs[0]?.modRevision ?? 0;
      this.#fingerprints.set(service, { revision: header.revision ?? 0, keys: count, modRevision });
    } finally {
      this.#comparing.delete(service);
      this.#waiters.wake();
    }
  }

  #reportChange(sliceBytes = 0): void {
    const addedBytes = (this.#isClosed ? 0 : this.#services.bytes + sliceBytes) - this.bytes;
    this.bytes += addedBytes;
    this.options.onChange(this, addedBytes);
    if (this.#isClosed || (this.isLoaded && !this.#reflector.isApplying)) this.#waiters.wake();
  }

  /** The list need not be current, since the watch follows it. So a member that is cut off can load a view too. */
  async #load(serializable = true): Promise<StorePosition> {
    const { epoch, token, limits } = this.options;
    try {
      return { epoch, revision: await startingOver(limits, (sample) => this.#list(sample, serializable)) };
    } catch (thrown) {
      // A later slice has reached a member that lags behind the member that gave the first slice.
      if (KvError.from(thrown).code === 'FUTURE_REVISION' && serializable) return this.#load(false);
      if (!isRefusal(thrown) || token === undefined || this.#login.token !== undefined) throw thrown;
      this.#login = { token };
      return this.#load(serializable);
    }
  }

  /** Returns the revision of the list. */
  async #list(sample: ScanTotals, serializable: boolean): Promise<number> {
    const { ns, service, epoch, limits } = this.options;
    const options = { span: serviceSpan(ns, service), serializable, sample };
    this.#services = new NamespaceServices(ns);
    let revision = 0;
    const call = { ...this.#login, internal: true, timeoutMs: CALL_TIMEOUT_MS, caller: this.#caller };
    for await (const slice of scan(this.#context.api, options, limits, call)) {
      if (formatEpoch(slice.header) !== epoch) this.close();
      await getScheduler(this.#context.clock).run(
        this.#applyInSteps(slice.kvs, (kv) => this.#services.add(kv)),
      );
      if (this.#isClosed) break;
      revision = slice.revision;
    }
    return revision;
  }

  /** Returns a promise if the batch takes several slices. Nobody reads meanwhile, so that no revision is seen in part. */
  #apply({ events }: WatchBatch): Promise<void> | undefined {
    const steps = this.#applyInSteps(events, (event) => this.#services.apply(event));
    return getScheduler(this.#context.clock)
      .run(steps)
      ?.catch((error) => this.close(KvError.from(error)));
  }

  /** The first advance is the opening of the watch, which completes the load. */
  #noteAdvance(): void {
    this.#owesSinceMs = undefined;
    if (this.#loadedAt > 0) return this.#waiters.wake();
    this.#loadedAt = this.revision;
    this.#reportChange();
  }

  *#applyInSteps<T>(items: readonly T[], take: (item: T) => void): Steps<undefined> {
    for (const [i, item] of items.entries()) {
      if (i > 0) yield;
      if (this.#isClosed) return;
      take(item);
      this.#reportChange();
    }
  }
}
