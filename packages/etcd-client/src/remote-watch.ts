import type { BudgetShare, MemoryBudget } from '@muster/admission';
import type { Clock } from '@muster/base';
import { formatEpoch } from '@muster/contract';
import type {
  EtcdCallOptions,
  Event,
  ResponseHeader,
  WatchHandle,
  WatchRequest,
  WatchResponse,
  WatchSink,
} from '@muster/kv';
import { CLIENT_LIMITS } from './limits.ts';

/** The object that assigns a watch to a stream. */
export type WatchOwner = {
  /** Bounds what all watches together hold for full sinks. */
  readonly budget: MemoryBudget;
  /** Puts the watch on a stream, starting at its `startRevision`. */
  attach(watch: RemoteWatch): void;
  /** Takes the watch off its stream, permanently or until it is attached again. */
  detach(watch: RemoteWatch): void;
  /** Requests progress repeatedly until the watch has received it. */
  wantProgress(watch: RemoteWatch): void;
  /** Ends the watch because it has reached another store, whose revisions are unrelated to those it has seen. */
  replaced(watch: RemoteWatch): void;
  /**
   * Finds out why a server without an epoch is behind `revision`, which the watch has seen. Either the member lags or
   * the store was replaced.
   */
  checkStore(watch: RemoteWatch, revision: number): void;
};

/** The estimated memory of an event, without its keys and values. */
const EVENT_BYTES = 400;

export type EventsResponse = WatchResponse & { readonly type: 'events' };

/** Thousands of watches may hold the same long response. */
const sizes = new WeakMap<WatchResponse, number>();

/** Estimates the bytes of memory that a response occupies. */
export function countBytes(response: WatchResponse): number {
  if (response.type !== 'events') return 0;
  const known = sizes.get(response);
  if (known !== undefined) return known;
  let bytes = EVENT_BYTES * response.batch.events.length;
  for (const { kv, prevKv } of response.batch.events) {
    bytes += kv.key.length + kv.value.length + (prevKv ? prevKv.key.length + prevKv.value.length : 0);
  }
  sizes.set(response, bytes);
  return bytes;
}

/**
 * A watch that survives the loss of its streams. It tracks its position, joins fragments, drops duplicates, and buffers
 * a bounded amount for a full sink. Beyond that bound it leaves its stream, so that it never delays other watches, and
 * later resumes by revision.
 */
export class RemoteWatch implements WatchHandle {
  readonly request: WatchRequest;
  readonly options: EtcdCallOptions | undefined;
  readonly #sink: WatchSink;
  readonly #owner: WatchOwner;
  readonly #clock: Clock;
  readonly #held: WatchResponse[] = [];
  readonly #share: BudgetShare;
  #heldBytes = 0;
  #full = false;
  #done = false;
  /** True while the watch is off its stream because the sink is full. */
  #parked = false;
  #createdTold = false;
  /** The first revision not yet received. A value of 0 or less is still the request's own. */
  #expected: number;
  /** The start revision, if it was in the future. Progress below it is not reported. */
  #futureStart = 0;
  /** The first revision not yet delivered to the sink. */
  #next: number;
  /** The events of a fragment's last revision, which the next fragment can continue. */
  #partial: Event[] = [];
  #newestSeen = 0;
  /** The epoch of the store that the watch's revisions belong to. */
  #store: string | undefined;
  #wantsProgress = false;
  /** True while progress is wanted only to advance the position, and not for the sink. */
  #isProbing = false;
  /** The number of consecutive progress responses, and the revision of the first. */
  #calm = { answers: 0, revision: 0 };

  constructor(
    request: WatchRequest,
    sink: WatchSink,
    options: EtcdCallOptions | undefined,
    owner: WatchOwner,
    clock: Clock,
  ) {
    this.request = request;
    this.options = options;
    this.#sink = sink;
    this.#owner = owner;
    this.#clock = clock;
    this.#expected = request.startRevision ?? 0;
    this.#next = this.#expected;
    const { address = '', connection = this } = options?.caller ?? {};
    this.#share = owner.budget.share({ address, connection }, () => this.#dropHeld());
  }

  /** The revision at which the server must start. */
  get startRevision(): number {
    return this.#expected;
  }

  get done(): boolean {
    return this.#done;
  }

  get wantsProgress(): boolean {
    return this.#wantsProgress || this.#isProbing;
  }

  /** The highest revision that a server has reported to this watch. */
  get newestSeen(): number {
    return this.#newestSeen;
  }

  get nextRevision(): number {
    return this.#next;
  }

  cancel(): void {
    if (this.#done) return;
    this.#end();
    this.#owner.detach(this);
  }

  /** Defers the delivery, because a sink must never be called from inside a call on its handle. */
  resume(): void {
    if (this.#done || !this.#full) return;
    this.#clock.defer(() => this.#refill());
  }

  requestProgress(): void {
    if (this.#done || this.#wantsProgress) return;
    this.#wantsProgress = true;
    this.#owner.wantProgress(this);
  }

  /** Requests progress without telling the sink. */
  probe(): void {
    this.#isProbing = true;
    this.#owner.wantProgress(this);
  }

  // ---- Input from the stream ----

  created(header: ResponseHeader): void {
    if (this.#parked) return;
    this.#isProbing = false;
    const revision = header.revision ?? 0;
    this.#store ??= formatEpoch(header);
    if (this.#store !== formatEpoch(header)) return this.#owner.replaced(this);
    if (header.epoch === undefined && revision < this.#newestSeen)
      this.#owner.checkStore(this, this.#newestSeen);
    this.#seen(header);
    this.#partial = [];
    if (this.#expected === 0) this.#expected = revision + 1;
    if (this.#createdTold) return;
    this.#createdTold = true;
    if (this.#expected > revision + 1) this.#futureStart = this.#expected;
    this.#take({ type: 'created', header });
  }

  /** `more` means that the next response can continue the last revision of these events. */
  events(header: ResponseHeader, events: readonly Event[], more: boolean): void {
    if (this.#parked) return;
    this.#seen(header);
    const whole = this.#whole(events, more);
    const last = whole.at(-1);
    if (last === undefined) return;
    const batch = { headerRevision: header.revision ?? 0, lastRevision: last.kv.modRevision, events: whole };
    this.#advance({ type: 'events', header, batch });
  }

  /** Takes the events of an equal watch. The sink gets the same object, unless it has had some of them already. */
  relay(response: EventsResponse): void {
    const { header, batch } = response;
    if (this.#parked || batch.lastRevision < this.#expected) return;
    if (this.#partial.length > 0) this.#partial = [];
    if ((batch.events[0] as Event).kv.modRevision < this.#expected)
      return this.events(header, batch.events, false);
    this.#seen(header);
    this.#advance(response);
  }

  #advance(response: EventsResponse): void {
    this.#expected = response.batch.lastRevision + 1;
    this.#take(response);
  }

  /**
   * A `trusted` server reports progress only after it has sent all earlier events. Older servers choose at random
   * between pending events and pending progress. A long run of progress responses without an event therefore shows that
   * no event was pending when the first one was sent. Returns whether the progress was accepted.
   */
  progress(said: ResponseHeader, requested: boolean, trusted: boolean): boolean {
    if (this.#parked || (requested && !this.wantsProgress)) return false;
    if (this.#calm.answers++ === 0) this.#calm.revision = said.revision ?? 0;
    if (!trusted && this.#calm.answers < CLIENT_LIMITS.progressAnswers) return false;
    const revision = trusted ? (said.revision ?? 0) : this.#calm.revision;
    const header = { ...said, revision };
    // The next request needs a run of its own, or it would never be told a newer revision.
    this.#calm.answers = 0;
    // Progress before the watch's position, or before a start in the future, is not reported.
    if (revision < Math.max(this.#expected - 1, this.#futureStart)) return false;
    this.#seen(header);
    this.#expected = revision + 1;
    const asked = this.#wantsProgress || (!requested && this.request.progressNotify);
    this.#wantsProgress = this.#isProbing = false;
    if (asked) this.#take({ type: 'progress', header });
    return true;
  }

  /** Delivers the final response. The watch is no longer on any stream. */
  canceled(header: ResponseHeader, compactRevision: number, reason: string): void {
    this.#take({ type: 'canceled', header, compactRevision, reason });
  }

  // ---- Output to the sink ----

  #seen(header: ResponseHeader): void {
    this.#newestSeen = Math.max(this.#newestSeen, header.revision ?? 0);
    this.#calm.answers = 0;
  }

  /** Returns the new events whose revisions are complete. */
  #whole(events: readonly Event[], more: boolean): readonly Event[] {
    let all = this.#partial.length > 0 ? [...this.#partial, ...events] : events;
    this.#partial = [];
    const first = all[0];
    if (first && first.kv.modRevision < this.#expected) {
      all = all.filter((event) => event.kv.modRevision >= this.#expected);
    }
    if (!more) return all;
    const last = all.at(-1)?.kv.modRevision;
    const cut = all.findIndex((event) => event.kv.modRevision === last);
    if (cut < 0) return all;
    this.#partial = all.slice(cut);
    return all.slice(0, cut);
  }

  #take(response: WatchResponse): void {
    // A parked watch reads events again later, but nothing would repeat its end.
    if (this.#done || (this.#parked && response.type !== 'canceled')) return;
    if (this.#full || this.#held.length > 0) this.#hold(response);
    else this.#deliver(response);
  }

  #hold(response: WatchResponse): void {
    this.#held.push(response);
    this.#charge(countBytes(response));
    const { heldResponses, heldBytes } = CLIENT_LIMITS;
    if (this.#held.length <= heldResponses && this.#heldBytes <= heldBytes) return;
    this.#park();
  }

  #charge(bytes: number): void {
    this.#heldBytes += bytes;
    this.#share.hold(this.#heldBytes);
  }

  /** Leaves the stream, unless the watch has done so or has ended there. */
  #park(): void {
    if (this.#parked || this.#held.at(-1)?.type === 'canceled') return;
    this.#parked = true;
    this.#partial = [];
    this.#owner.detach(this);
  }

  /** Forgets the events that are held, and what follows them. The watch gets them again when it resumes. */
  #dropHeld(): void {
    const at = this.#held.findIndex(({ type }) => type === 'events');
    const first = this.#held[at];
    if (first?.type !== 'events') return;
    const dropped = this.#held.splice(at);
    this.#held.push(...dropped.filter(({ type }) => type === 'canceled'));
    this.#heldBytes = 0;
    this.#expected = (first.batch.events[0] as Event).kv.modRevision;
    this.#wantsProgress ||= dropped.some(({ type }) => type === 'progress');
    this.#park();
  }

  #deliver(response: WatchResponse): void {
    const before = this.#next;
    const revision = response.header.revision ?? 0;
    if (response.type === 'created') this.#next = Math.max(this.#next, this.#expected);
    else if (response.type === 'events') this.#next = response.batch.lastRevision + 1;
    else if (response.type === 'progress') this.#next = Math.max(this.#next, revision + 1);
    else this.#end();
    const taken = this.#sink(response);
    this.#full = taken !== true;
    if (taken !== 'later' || this.#done) return;
    this.#next = before;
    this.#held.unshift(response);
    this.#charge(countBytes(response));
  }

  #refill(): void {
    if (this.#done) return;
    this.#full = false;
    while (!this.#full && !this.#done) {
      const response = this.#held.shift();
      if (response === undefined) break;
      this.#charge(-countBytes(response));
      this.#deliver(response);
    }
    if (this.#full || this.#done || !this.#parked) return;
    this.#parked = false;
    this.#owner.attach(this);
    if (this.#wantsProgress) this.#owner.wantProgress(this);
  }

  #end(): void {
    this.#done = true;
    this.#held.length = 0;
    this.#charge(-this.#heldBytes);
    this.#partial = [];
  }
}
