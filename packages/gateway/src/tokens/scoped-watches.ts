import { abortedWhen } from '@muster/admission';
import { type Clock, onAbort, type Timer } from '@muster/base';
import { KvError, watchReason } from '@muster/contract';
import type {
  EtcdApi,
  EtcdCallOptions,
  WatchHandle,
  WatchRequest,
  WatchResponse,
  WatchSink,
} from '@muster/kv';
import { HeldResponses } from './held-responses.ts';
import type { Issuers } from './issuers.ts';
import { EXPIRED, explained } from './refusals.ts';
import { IGNORED, type TokenChecker, type Verified, withoutCredentials } from './token-checker.ts';
import type { Claims } from './token-format.ts';

/**
 * Opens the watches of scoped tokens, and ends them when their token expires or its issuer changes. One timer serves
 * them all. It runs at each full second while there are any.
 */
export class ScopedWatches {
  readonly api: EtcdApi;
  readonly issuers: Issuers;
  readonly checker: TokenChecker;
  readonly #clock: Clock;
  readonly #byExpiry = new Map<number, Set<ScopedWatch>>();
  /** The watches whose tokens are checked here, and not by the store. */
  readonly #verified = new Set<ScopedWatch>();
  #isReviewing = false;
  #timer: Timer | undefined;

  constructor(api: EtcdApi, issuers: Issuers, checker: TokenChecker, clock: Clock) {
    this.api = api;
    this.issuers = issuers;
    this.checker = checker;
    this.#clock = clock;
  }

  open(token: string, request: WatchRequest, sink: WatchSink, options: EtcdCallOptions): WatchHandle {
    const watch = new ScopedWatch(this, this.checker.readClaims(token), request, sink);
    // A sink gets its first response in a later iteration of the event loop.
    watch.start(token, options).catch((error) => this.#clock.defer(() => watch.end(KvError.from(error))));
    return watch;
  }

  add(watch: ScopedWatch): void {
    const { claims, verified } = watch;
    if (claims?.sub !== undefined)
      this.#byExpiry.set(claims.exp, (this.#byExpiry.get(claims.exp) ?? new Set()).add(watch));
    if (verified) this.#verified.add(watch);
    this.#schedule();
  }

  remove(watch: ScopedWatch): void {
    const exp = watch.claims?.exp ?? 0;
    const expiring = this.#byExpiry.get(exp);
    if (expiring?.delete(watch) && expiring.size === 0) this.#byExpiry.delete(exp);
    this.#verified.delete(watch);
    if (this.#hasWatches || this.#timer === undefined) return;
    this.#clock.cancel(this.#timer);
    this.#timer = undefined;
  }

  get #hasWatches(): boolean {
    return this.#byExpiry.size > 0 || this.#verified.size > 0;
  }

  #schedule(): void {
    if (!this.#hasWatches) return;
    this.#timer ??= this.#clock.schedule(1001 - (this.#clock.wallMs() % 1000), () => {
      this.#timer = undefined;
      const nowSeconds = this.#clock.wallMs() / 1000;
      for (const [exp, watches] of this.#byExpiry)
        if (exp <= nowSeconds) for (const watch of watches) watch.end(EXPIRED);
      if (!this.#isReviewing && this.#verified.size > 0) void this.#review();
      this.#schedule();
    });
  }

  async #review(): Promise<void> {
    this.#isReviewing = true;
    try {
      await this.issuers.refresh?.([]);
      for (const watch of this.#verified) watch.check();
    } catch {
      // The store cannot be asked, and the next review tries again.
    } finally {
      this.#isReviewing = false;
    }
  }
}

/** A watch at the store, which begins once its token has been admitted. */
class ScopedWatch implements WatchHandle {
  readonly claims: Claims | undefined;
  /** Absent if the store checks the token itself. */
  verified: Verified | undefined;
  readonly #all: ScopedWatches;
  readonly #request: WatchRequest;
  readonly #sink: WatchSink;
  #handle: WatchHandle | undefined;
  #held: HeldResponses | undefined;
  #forgetSignal: (() => void) | undefined;
  #checkedVersion = -1;
  #wantsProgress = false;
  #isOver = false;

  constructor(all: ScopedWatches, claims: Claims | undefined, request: WatchRequest, sink: WatchSink) {
    this.#all = all;
    this.claims = claims;
    this.#request = request;
    this.#sink = sink;
  }

  get nextRevision(): number {
    return this.#held?.firstRevision ?? this.#handle?.nextRevision ?? 0;
  }

  async start(token: string, options: EtcdCallOptions): Promise<void> {
    const { api, issuers, checker } = this.#all;
    this.#forgetSignal = onAbort(options.signal, () => this.cancel());
    // A stream outlives its watches, so its caller cannot say whether this one is still wanted.
    const caller = abortedWhen(options.caller ?? { connection: this }, () => this.#isOver);
    this.verified = await checker.admit(token, this.claims, [this.#request], { ...options, caller });
    if (this.#isOver) return;
    // The users may have changed, and been reviewed, since the token was admitted.
    const refusal = this.verified && checker.findRefusal(this.verified, [this.#request]);
    if (refusal) throw refusal;
    const deliver: WatchSink = (response) => this.#take(response);
    const resume = () => this.#handle?.resume();
    const held =
      this.verified && issuers.refresh && new HeldResponses(deliver, () => this.#checkIssuer(), resume);
    this.#held = held;
    const take: WatchSink = held ? (response) => held.take(response) : deliver;
    const readAs = this.verified && issuers.readAs(this.verified.name, withoutCredentials(options));
    this.#handle = (readAs && this.verified !== IGNORED ? issuers.reader : api).watch(
      this.#request,
      take,
      readAs ?? options,
    );
    this.#all.add(this);
    if (this.#wantsProgress) this.#handle.requestProgress();
  }

  /** Ends the watch if its issuer's state forbids it. */
  check(): void {
    const { issuers, checker } = this.#all;
    if (this.verified === undefined) return;
    if (this.#checkedVersion === issuers.version && !checker.hasLoginEnded(this.verified.claims)) return;
    this.#checkedVersion = issuers.version;
    const refusal = checker.findRefusal(this.verified, [this.#request]);
    if (refusal) this.end(refusal);
  }

  end(error: KvError): void {
    if (this.#isOver) return;
    this.cancel();
    this.#sink(toCanceled(error, this.#all.issuers.header()));
  }

  cancel(): void {
    this.#handle?.cancel();
    this.#leave();
  }

  resume(): void {
    (this.#held ?? this.#handle)?.resume();
  }

  requestProgress(): void {
    this.#wantsProgress = true;
    this.#handle?.requestProgress();
  }

  async #checkIssuer(): Promise<void> {
    await this.#all.issuers.refresh?.([]).catch((error) => this.end(KvError.from(error)));
  }

  #leave(): void {
    this.#isOver = true;
    this.#held?.clear();
    this.#forgetSignal?.();
    this.#all.remove(this);
  }

  #take(response: WatchResponse): ReturnType<WatchSink> {
    if (response.type === 'events') {
      // No event may pass between a change that is known here and the next review.
      if (this.#all.checker.hasExpired(this.claims)) this.end(EXPIRED);
      else this.check();
      if (this.#isOver) return true;
    }
    if (response.type !== 'canceled') return this.#sink(response);
    this.#leave();
    const refusal = this.#refusalFor(response.reason);
    if (refusal?.detail === undefined) return this.#sink(response);
    return this.#sink({ ...response, reason: watchReason(refusal), detail: refusal.detail });
  }

  /** Puts the store's reason in terms of the token. A member ends the watch of a deleted user as not permitted. */
  #refusalFor(reason: string): KvError | undefined {
    const { checker } = this.#all;
    if (checker.hasExpired(this.claims)) return EXPIRED;
    if (this.verified === undefined)
      return explained(KvError.fromText(reason), this.claims) as KvError | undefined;
    return checker.findRefusal(this.verified, [this.#request]);
  }
}

/** Returns the response that ends a watch because of `error`. */
export function toCanceled(error: unknown, header: WatchResponse['header']): WatchResponse {
  const { detail } = KvError.from(error);
  const reason = watchReason(error);
  return { type: 'canceled', header, compactRevision: 0, reason, ...(detail && { detail }) };
}

/** Returns a handle that has its own `cancel`. */
export const wrapHandle = (handle: WatchHandle | undefined, cancel: () => void): WatchHandle => ({
  cancel,
  resume: () => handle?.resume(),
  requestProgress: () => handle?.requestProgress(),
  get nextRevision() {
    return handle?.nextRevision ?? 0;
  },
});
