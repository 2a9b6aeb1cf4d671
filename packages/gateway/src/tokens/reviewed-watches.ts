/** etcd checks a watch only when it creates it. A gateway in front of etcd checks it again whenever users or roles have changed. */
import { type Clock, onAbort, sleep } from '@muster/base';
import { isRefusal, isScopedToken } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, WatchHandle, WatchRequest, WatchSink } from '@muster/kv';
import { toCanceled, wrapHandle } from './scoped-watches.ts';

/** etcd answers a question about its auth revision through its log. */
const REVIEW_MS = 2000;
const CHECKS_AT_A_TIME = 64;
const CHECK: EtcdCallOptions = { timeoutMs: 5000 };

type Store = Pick<EtcdApi, 'watch' | 'txn'>;

type OpenWatch = {
  readonly request: WatchRequest;
  /** Without a token, the watch is that of the gateway's `--user`, or of nobody. */
  readonly token: string | undefined;
  /** The auth revision at which the token was last found to permit the watch. */
  checkedAt: number | undefined;
  end(refusal: unknown): void;
};

/** Returns a `watch` that is reviewed. `own` calls with the gateway's own login. The watches of scoped tokens have their own checks. */
export function reviewWatches(
  api: Store,
  own: Pick<EtcdApi, 'authStatus'>,
  clock: Clock,
): Pick<EtcdApi, 'watch'> {
  const reviewed = new ReviewedWatches(api, own, clock);
  return {
    watch: (request, sink, options) =>
      (isScopedToken(options?.token) ? api : reviewed).watch(request, sink, options),
  };
}

/**
 * Ends the watches whose tokens etcd refuses after a change of users or roles, as it does after a new password. etcd does not tell that from
 * expiry, so tokens are tried at no other time.
 */
class ReviewedWatches {
  readonly #api: Store;
  readonly #own: Pick<EtcdApi, 'authStatus'>;
  readonly #clock: Clock;
  readonly #open = new Set<OpenWatch>();
  /** The auth revision that the last review has seen. */
  #revision: number | undefined;
  #isReviewing = false;

  constructor(api: Store, own: Pick<EtcdApi, 'authStatus'>, clock: Clock) {
    this.#api = api;
    this.#own = own;
    this.#clock = clock;
  }

  watch(request: WatchRequest, sink: WatchSink, options?: EtcdCallOptions): WatchHandle {
    if (options?.internal) return this.#api.watch(request, sink, options);
    const checkedAt = this.#revision;
    let open: OpenWatch | undefined;
    const forget = () => open && this.#open.delete(open);
    const stopListening = onAbort(options?.signal, forget);
    const cancel = () => {
      forget();
      stopListening();
      handle.cancel();
    };
    const take: WatchSink = (response) => {
      const { type, header } = response;
      if (type === 'canceled') forget();
      // Only Muster's members send an epoch, and they end their watches themselves.
      if (type === 'created' && header.epoch === undefined) {
        const end = (refusal: unknown) => {
          cancel();
          sink(toCanceled(refusal, header));
        };
        open = { request, token: options?.token, checkedAt, end };
        this.#open.add(open);
        if (!this.#isReviewing) void this.#keepReviewing();
      }
      return sink(response);
    };
    const handle = this.#api.watch(request, take, options);
    return wrapHandle(handle, cancel);
  }

  async #keepReviewing(): Promise<void> {
    this.#isReviewing = true;
    while (this.#open.size > 0) {
      // If etcd cannot be asked, the next review tries again.
      await this.#review().catch(() => {});
      await sleep(this.#clock, REVIEW_MS);
    }
    this.#isReviewing = false;
  }

  async #review(): Promise<void> {
    const { enabled, authRevision } = await this.#own.authStatus(CHECK);
    if (!enabled) return;
    this.#revision = authRevision;
    const due = [...this.#open].filter(({ checkedAt }) => checkedAt !== authRevision).values();
    const checkDue = async () => {
      for (const watch of due) await this.#check(watch, authRevision);
    };
    await Promise.all(Array.from({ length: CHECKS_AT_A_TIME }, checkDue));
  }

  /** etcd checks the permissions of both branches, and reads nothing for the one that it does not take. */
  async #check(watch: OpenWatch, authRevision: number): Promise<void> {
    const { token, request } = watch;
    const { key, rangeEnd } = request;
    const read = { type: 'range', range: { key, ...(rangeEnd && { rangeEnd }) } } as const;
    try {
      await this.#api.txn(
        { compare: [], success: [], failure: [read] },
        { ...CHECK, ...(token && { token }) },
      );
      watch.checkedAt = authRevision;
    } catch (error) {
      if (isRefusal(error) && this.#open.has(watch)) watch.end(error);
    }
  }
}
