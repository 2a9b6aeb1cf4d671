import { abortedWhen, FairQueue, keyCharge, LIMITS, Limiter, MemoryBudget } from '@muster/admission';
import { backoffDelayMs, sleep, type Timer } from '@muster/base';
import { ERRORS, GrpcCode } from '@muster/contract';
import { METHODS, NO_HEADER, type WatchMessage } from '@muster/etcd';
import type { Caller, EtcdCallOptions, WatchHandle, WatchRequest, WatchSink } from '@muster/kv';
import { asFailure, type CallSender, recordFailure } from './call-sender.ts';
import type { EndpointChannel } from './channel.ts';
import { sparesCrowdedRange } from './crowded-ranges.ts';
import { CallFailure } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { EtcdConnectOptions, Sending } from './options.ts';
import { RemoteWatch, type WatchOwner } from './remote-watch.ts';
import { SharedWatchStream } from './shared-watch-stream.ts';
import { WatchCoalescer, type WatchStreams } from './watch-coalescer.ts';

const NO_LEADER = new CallFailure(GrpcCode.UNAVAILABLE, ERRORS.NO_LEADER.text);
const REOPEN = { firstMs: CLIENT_LIMITS.watchReopenFirstMs, maxMs: CLIENT_LIMITS.watchReopenMaxMs };

/** Manages all watches on a remote cluster. Watches with the same metadata share streams. */
export class RemoteWatches {
  readonly sender: CallSender;
  readonly settings: Partial<EtcdConnectOptions>;
  readonly spares: (watch: RemoteWatch) => boolean;
  readonly budget = new MemoryBudget(CLIENT_LIMITS.heldBytesTotal);
  readonly watchLimiter: Limiter;
  readonly coalescer: WatchCoalescer | undefined;
  readonly #groups = new Map<string, WatchGroup>();
  /** A group counts against the address of its first watch. */
  readonly #groupLimiter: Limiter;
  #unshared = 0;

  constructor(sender: CallSender, settings: Partial<EtcdConnectOptions>) {
    const { clock } = sender;
    const { counts = CLIENT_LIMITS } = settings;
    this.sender = sender;
    this.settings = settings;
    this.spares = sparesCrowdedRange(clock);
    this.watchLimiter = new Limiter({ ...LIMITS.upstreamWatches, capacity: counts.watches }, clock);
    this.coalescer = settings.coalesceWatches ? new WatchCoalescer(this.budget) : undefined;
    this.#groupLimiter = new Limiter({ ...LIMITS.upstreamTokens, capacity: counts.streamGroups }, clock);
  }

  watch(request: WatchRequest, sink: WatchSink, options: EtcdCallOptions | undefined): WatchHandle {
    const key = this.#groupKey(request, options);
    let group = this.#groups.get(key);
    const address = options?.caller?.address;
    if (!this.watchLimiter.admits(address) || (!group && !this.#groupLimiter.admits(address)))
      return this.#refuse(request, sink, options);
    if (!group) {
      group = new WatchGroup(this, options, () => {
        // A new group can have replaced this one since it became empty.
        if (this.#groups.get(key) !== group) return;
        this.#groups.delete(key);
        this.#groupLimiter.release(address);
      });
      this.#groups.set(key, group);
      this.#groupLimiter.take(address);
    }
    return group.watch(request, sink, options);
  }

  close(): void {
    this.coalescer?.close();
    for (const group of [...this.#groups.values()]) group.close();
  }

  /**
   * A server ends the whole stream when a message is too large, so a watch with a very long range shares with no other.
   * So does a member whose memory is full, and a range that counts against it shares only within its address.
   */
  #groupKey({ key, rangeEnd }: WatchRequest, options: EtcdCallOptions | undefined): string {
    const bytes = key.length + (rangeEnd?.length ?? 0);
    if (bytes > CLIENT_LIMITS.sharedWatchRangeBytes) return `unshared ${this.#unshared++}`;
    const owner = keyCharge(bytes) > 0 ? (options?.caller?.address ?? '') : '*';
    const { requireLeader = false, calls, impersonate, token = '' } = options ?? {};
    return JSON.stringify([owner, requireLeader, calls, impersonate, token]);
  }

  #refuse(request: WatchRequest, sink: WatchSink, options: EtcdCallOptions | undefined): WatchHandle {
    const nobody: WatchOwner = {
      budget: this.budget,
      attach() {},
      detach() {},
      wantProgress() {},
      replaced() {},
      checkStore() {},
    };
    const watch = new RemoteWatch(request, sink, options, nobody, this.sender.clock);
    this.sender.clock.defer(() => watch.canceled(NO_HEADER, 0, ERRORS.TOO_MANY_REQUESTS.text));
    return watch;
  }
}

/** Spreads the watches of one credential over as many streams as they need, and reopens lost streams. */
class WatchGroup implements WatchOwner, WatchStreams {
  readonly budget: MemoryBudget;
  readonly #sender: CallSender;
  readonly #client: RemoteWatches;
  readonly #options: EtcdCallOptions;
  /** The client whose permits open the streams. Without a token there is none, because the group is everybody's. */
  readonly #opener: Caller | undefined;
  readonly #onEmpty: () => void;
  /** Each watch with the stream that it was last added to. */
  readonly #all = new Map<RemoteWatch, SharedWatchStream | undefined>();
  /** Those made by `duplicate`. They count against no address, because the watches that they serve do. */
  readonly #copies = new Set<RemoteWatch>();
  readonly #streams = new Map<SharedWatchStream, EndpointChannel>();
  readonly #waiting = new Set<RemoteWatch>();
  readonly #abort = new AbortController();
  #opening = false;
  #failures = 0;
  #authTries = 0;
  /** The pending read of the store's revision. */
  #newest: Promise<number | undefined> | undefined;
  /** When the failures began that count towards `watchLostMs`. */
  #lostMs: number | undefined;
  #timer: Timer | undefined;

  constructor(client: RemoteWatches, options: EtcdCallOptions | undefined, onEmpty: () => void) {
    this.#client = client;
    this.#sender = client.sender;
    this.budget = client.budget;
    const { token, impersonate, requireLeader, calls, caller } = options ?? {};
    if ((token || impersonate) && caller)
      this.#opener = abortedWhen(
        { address: caller.address, connection: this },
        () => this.#abort.signal.aborted,
      );
    this.#options = {
      ...(token === undefined ? {} : { token }),
      ...(impersonate === undefined ? {} : { impersonate }),
      ...(requireLeader === undefined ? {} : { requireLeader }),
      ...(calls === undefined ? {} : { calls }),
    };
    this.#onEmpty = onEmpty;
  }

  watch(request: WatchRequest, sink: WatchSink, options: EtcdCallOptions | undefined): RemoteWatch {
    const watch = new RemoteWatch(request, sink, options, this, this.#sender.clock);
    this.#all.set(watch, undefined);
    this.#client.watchLimiter.take(options?.caller?.address);
    options?.signal?.addEventListener('abort', () => watch.cancel(), { once: true });
    if (options?.signal?.aborted) watch.cancel();
    else this.attach(watch);
    return watch;
  }

  close(): void {
    this.#abort.abort();
    if (this.#timer) this.#sender.clock.cancel(this.#timer);
    for (const stream of this.#streams.keys()) stream.close();
    for (const watch of [...this.#all.keys()]) this.#finish(watch, ERRORS.CANCELED.text);
  }

  attach(watch: RemoteWatch): void {
    for (const [stream, channel] of this.#streams) {
      if (stream.stale || stream.size >= CLIENT_LIMITS.watchesPerStream) continue;
      // A stream to a frozen member can stay open until a ping goes unanswered, long after calls have left that member.
      if (!channel.healthy && this.#sender.balancer.channels.some(({ healthy }) => healthy)) continue;
      return this.#add(watch, stream);
    }
    this.#waiting.add(watch);
    if (!this.#timer) void this.#open();
  }

  detach(watch: RemoteWatch): void {
    this.#findStream(watch)?.remove(watch);
    this.#client.coalescer?.remove(watch);
    if (watch.done) this.#forget(watch);
    this.#waiting.delete(watch);
    this.#sweep();
  }

  wantProgress(watch: RemoteWatch): void {
    const stream = this.#findStream(watch);
    if (stream?.has(watch)) stream.requestProgress();
    else this.#client.coalescer?.wantProgress(watch);
  }

  duplicate(watch: RemoteWatch, sink: WatchSink): RemoteWatch {
    // The copy may outlive the client's connection, and must not keep that in memory.
    const caller = { address: watch.options?.caller?.address, connection: this, aborted: false };
    const request = { ...watch.request, startRevision: 0 };
    const copy = new RemoteWatch(request, sink, { caller }, this, this.#sender.clock);
    this.#copies.add(copy);
    const stream = this.#findStream(watch);
    this.#all.set(copy, stream);
    stream?.add(copy, true);
    return copy;
  }

  probe(watch: RemoteWatch): void {
    const stream = this.#findStream(watch);
    void stream?.versionKnown?.then(() => {
      if (stream.progressTrusted && stream === this.#findStream(watch)) watch.probe();
    });
  }

  suspend(watch: RemoteWatch): void {
    this.#findStream(watch)?.remove(watch);
    this.#all.set(watch, undefined);
  }

  /** Only the loss of the member concerns every credential. Anything else the watch has to hear for itself. */
  restore(watch: RemoteWatch, failure: CallFailure | undefined): void {
    if (failure?.unavailable) this.#failed(failure, [watch], undefined);
    else this.attach(watch);
  }

  replaced(watch: RemoteWatch): void {
    this.#findStream(watch)?.remove(watch);
    this.#finish(watch, ERRORS.FOREIGN_EPOCH.text);
  }

  /**
   * Concurrent checks share one linearizable read. It is retried until it succeeds, or else the watch could stay silent
   * forever.
   */
  async checkStore(watch: RemoteWatch, revision: number): Promise<void> {
    const options = { ...this.#options, timeoutMs: CLIENT_LIMITS.dialTimeoutMs };
    while (this.#all.has(watch)) {
      this.#newest ??= this.#sender
        .unary(METHODS.range, { key: watch.request.key, keysOnly: true }, options)
        .then(
          ({ header }) => header.revision ?? 0,
          () => undefined,
        )
        .finally(() => {
          this.#newest = undefined;
        });
      const newest = await this.#newest;
      if (newest !== undefined) {
        if (newest < revision && this.#all.has(watch)) this.replaced(watch);
        return;
      }
      await sleep(this.#sender.clock, CLIENT_LIMITS.catchUpPauseMs);
    }
  }

  /** Opens a stream for the waiting watches as soon as an endpoint is connected. */
  async #open(): Promise<void> {
    if (this.#opening) return;
    this.#opening = true;
    let channel: EndpointChannel | undefined;
    let token: string | undefined;
    try {
      channel = await this.#sender.balancer.ready(undefined, this.#abort.signal);
      token = await this.#sender.tokens.get(this.#options);
      const sending = {
        token,
        impersonate: this.#options.impersonate,
        requireLeader: Boolean(this.#options.requireLeader),
        calls: this.#options.calls,
      };
      await this.#sender.verifier.before(channel, { ...sending, caller: this.#opener }, !this.#options.token);
      await this.#startWithPermit(channel, sending);
      this.#opening = false;
    } catch (thrown) {
      this.#opening = false;
      if (!this.#abort.signal.aborted) this.#failed(asFailure(thrown), [...this.#waiting], token);
    }
    if (this.#waiting.size > 0 && !this.#timer) void this.#open();
  }

  /** A member checks a forged token anew for each watch, so a stream keeps its permit until one has been created. */
  #startWithPermit(channel: EndpointChannel, sending: Sending): Promise<void> {
    return new Promise((started, reject) => {
      const start = () =>
        new Promise<void>((release) => {
          if (this.#waiting.size > 0) this.#start(channel, sending, release);
          else release();
          started();
        });
      channel.withPermit(METHODS.watch, {}, { ...sending, caller: this.#opener }, start).catch(reject);
    });
  }

  #start(channel: EndpointChannel, sending: Sending, release: () => void): void {
    const stream: SharedWatchStream = new SharedWatchStream(
      channel.duplex(METHODS.watch, sending),
      sending.token,
      this.#sender.clock,
      {
        onCreated: () => {
          release();
          this.#failures = 0;
          this.#authTries = 0;
          this.#lostMs = undefined;
          channel.succeeded();
        },
        onAdvanced: (watch, header) => this.#client.coalescer?.advanced(watch, this, header, sending.token),
        onCanceled: (watch, answer) => {
          if (this.#movesOn(answer)) {
            // This member is cut off from the cluster, and another one might still have a leader.
            stream.stale = true;
            channel.failed();
            this.#failed(NO_LEADER, [watch], sending.token);
          } else this.#canceled(watch, answer, stream);
        },
        onEnd: (failure, watches) => {
          release();
          this.#streams.delete(stream);
          recordFailure(channel, failure, this.#abort.signal);
          this.#failed(failure, watches, sending.token);
        },
        onEmpty: () => {
          release();
          this.#streams.delete(stream);
          stream.close();
        },
      },
    );
    if (this.#options.requireLeader === 'lasting') stream.overlaps = this.#client.settings.watchesOverlap;
    this.#streams.set(stream, channel);
    for (const watch of this.#waiting) {
      if (stream.size >= CLIENT_LIMITS.watchesPerStream) break;
      this.#waiting.delete(watch);
      this.#add(watch, stream);
    }
    stream.versionKnown = trustsProgress(channel, sending).then((trusted) => {
      stream.progressTrusted = trusted;
    });
  }

  /**
   * Handles a stream that was lost or could not be opened. Its watches wait for a new one unless the failure is
   * permanent.
   */
  #failed(failure: CallFailure, affected: readonly RemoteWatch[], token: string | undefined): void {
    for (const watch of affected) this.#client.coalescer?.remove(watch, failure);
    const watches = affected.filter(({ done }) => !done);
    if (this.#renews(failure, token)) {
      for (const watch of watches) this.attach(watch);
      return;
    }
    const lasting = this.#options.requireLeader === 'lasting';
    const noLeader = failure.message === ERRORS.NO_LEADER.text;
    const passing =
      failure.unavailable ||
      failure.code === GrpcCode.INTERNAL ||
      failure.code === GrpcCode.DEADLINE_EXCEEDED ||
      (failure.byLearner && this.#sender.balancer.size > 1);
    const now = this.#sender.clock.nowMs();
    const awaitsMembers = !lasting || this.#client.settings.watchesAwaitMembers;
    this.#lostMs = awaitsMembers && !noLeader ? undefined : (this.#lostMs ?? now);
    const patienceMs = lasting ? CLIENT_LIMITS.watchLostMs : CLIENT_LIMITS.electionMs;
    const lost = now - (this.#lostMs ?? now) >= patienceMs;
    if (!passing || lost) {
      for (const watch of watches) this.#finish(watch, failure.toKvError().message);
      return;
    }
    this.#client.settings.log?.debug(
      { error: failure.message, watches: watches.length },
      'a stream of watches is opened again',
    );
    for (const watch of watches) this.#waiting.add(watch);
    this.#later();
  }

  #later(): void {
    if (this.#timer || this.#abort.signal.aborted) return;
    const delayMs = backoffDelayMs(REOPEN, this.#failures++, this.#sender.prng);
    this.#timer = this.#sender.clock.schedule(delayMs, () => {
      this.#timer = undefined;
      // Creating very many watches takes seconds, so their clients are served round-robin.
      const waiting = new FairQueue<RemoteWatch>();
      for (const watch of this.#waiting) waiting.push(watch.options?.caller, watch);
      this.#waiting.clear();
      for (let watch = waiting.shift(); watch; watch = waiting.shift()) this.attach(watch);
    });
  }

  #renews(failure: { readonly message: string }, token: string | undefined): boolean {
    if (!this.#sender.tokens.renewable(this.#options, failure, token)) return false;
    if (this.#authTries++ >= CLIENT_LIMITS.authTriesMax) return false;
    this.#sender.tokens.forget(token);
    return true;
  }

  /** Returns true if the watch should try another member, which might have a leader. */
  #movesOn({ cancelReason = '' }: WatchMessage): boolean {
    return Boolean(this.#options.requireLeader) && cancelReason.endsWith(ERRORS.NO_LEADER.text);
  }

  #canceled(watch: RemoteWatch, answer: WatchMessage, stream: SharedWatchStream): void {
    this.#client.coalescer?.remove(watch);
    if (watch.done) return;
    const reason = answer.cancelReason ?? '';
    // The reason for a refusal is a gRPC status formatted as one line.
    const message = reason.replace(/^rpc error: code = \w+ desc = /, '');
    // All watches of a stream share its token, so their refusals count as one try.
    const isCounted = stream.stale && this.#sender.tokens.renewable(this.#options, { message }, stream.token);
    if (isCounted || this.#renews({ message }, stream.token)) {
      stream.stale = true;
      this.attach(watch);
      return;
    }
    const isCrowdedOut = !answer.created && reason === ERRORS.TOO_MANY_REQUESTS.text;
    if (isCrowdedOut && this.#client.spares(watch)) return this.attach(watch);
    this.#forget(watch);
    watch.canceled(answer.header, answer.compactRevision ?? 0, reason);
    this.#sweep();
  }

  #finish(watch: RemoteWatch, reason: string): void {
    this.#forget(watch);
    this.#waiting.delete(watch);
    watch.canceled(NO_HEADER, 0, reason);
    this.#sweep();
  }

  #add(watch: RemoteWatch, stream: SharedWatchStream): void {
    if (this.#all.has(watch)) this.#all.set(watch, stream);
    stream.add(watch);
  }

  #findStream(watch: RemoteWatch): SharedWatchStream | undefined {
    const stream = this.#all.get(watch);
    return stream && this.#streams.has(stream) ? stream : undefined;
  }

  #forget(watch: RemoteWatch): void {
    this.#client.coalescer?.remove(watch);
    if (this.#all.delete(watch) && !this.#copies.delete(watch))
      this.#client.watchLimiter.release(watch.options?.caller?.address);
  }

  #sweep(): void {
    if (this.#all.size > 0) return;
    if (this.#timer) this.#sender.clock.cancel(this.#timer);
    this.#timer = undefined;
    this.#abort.abort();
    this.#onEmpty();
  }
}

/**
 * Releases before 3.4.25 and 3.5.8 answer a request for progress while watchers still read history
 * (docs/internals/etcd-behaviour.md#watches). A server that does not say its version is not trusted, unless it keeps
 * that for root, as only releases of 3.6 do.
 */
async function trustsProgress(channel: EndpointChannel, sending: Sending): Promise<boolean> {
  try {
    const timeoutMs = CLIENT_LIMITS.dialTimeoutMs;
    const { version } = await channel.unary(METHODS.status, {}, { ...sending, timeoutMs });
    return reportsProgressReliably(version);
  } catch (thrown) {
    return asFailure(thrown).code === GrpcCode.PERMISSION_DENIED;
  }
}

/** Exported for its test. */
export function reportsProgressReliably(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split(/[.+-]/).map(Number);
  if (major !== 3) return major > 3;
  if (minor === 4) return patch >= 25;
  return minor === 5 ? patch >= 8 : minor > 5;
}
