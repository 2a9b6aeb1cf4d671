/** Lets all subscribers of a service share one watch of the store. */
import { getClientAddress, LIMITS, Limiter } from '@muster/admission';
import { ERRORS, isScopedToken, KvError, watchReason } from '@muster/contract';
import type { EtcdCallOptions, WatchHandle, WatchSink } from '@muster/kv';
import type { RegistryContext } from '../store/context.ts';
import { type CatalogQuery, checkAccess } from '../store/instances.ts';
import { type FeedHost, FeedSubscriber, ServiceFeed } from './service-feed.ts';

export type FeedLimits = {
  /** The limit on subscriptions to services, over all sockets and streams. */
  readonly subscribers: number;
  /** The limit on the bytes of recent changes that are kept for subscribers that are behind, over all services. */
  readonly feedBytes: number;
};

export const FEED_LIMITS: FeedLimits = {
  subscribers: LIMITS.subscribers.capacity,
  feedBytes: 32 * 1024 ** 2,
};

/** A new subscriber looks at this many feeds of its service, to find a feed that reaches back far enough. */
const JOINABLE_MAX = 4;
const CHECK_TIMEOUT_MS = 10_000;
const NO_HEADER = { clusterId: 0n, memberId: 0n, raftTerm: 0 };

/**
 * A feed watches with the credentials of its first subscriber, and only subscribers of the same user join it. So the store remains the
 * only authority on permissions, and ends the feed before any change that the user may not see. A subscriber that needs older changes
 * than any feed has kept opens another feed.
 */
export class ServiceFeeds implements FeedHost {
  readonly context: RegistryContext;
  roomBytes: number;
  readonly #limiter: Limiter;
  /** The feeds that new subscribers may join, by user and service, oldest first. */
  readonly #joinable = new Map<string, ServiceFeed[]>();

  constructor(context: RegistryContext, limits: FeedLimits) {
    this.context = context;
    this.roomBytes = limits.feedBytes;
    this.#limiter = new Limiter({ ...LIMITS.subscribers, capacity: limits.subscribers }, context.clock);
  }

  /** See `Registry.watch`. */
  watch(query: CatalogQuery, startRevision: number, sink: WatchSink, call: EtcdCallOptions): WatchHandle {
    const release = this.#limiter.tryAcquire(getClientAddress(call));
    const subscriber = new FeedSubscriber(query, startRevision, sink, call, release);
    if (!release) this.context.clock.defer(() => refuse(subscriber, ERRORS.TOO_MANY_REQUESTS.text));
    else if (call.token === undefined && this.#isKnown(subscriber)) this.attach(subscriber);
    else this.#admit(subscriber).catch((error) => refuseWith(subscriber, error));
    return subscriber;
  }

  attach(subscriber: FeedSubscriber): void {
    let feed = this.#find(subscriber);
    if (!feed) {
      const feeds = this.#joinable.get(subscriber.key) ?? [];
      feed = new ServiceFeed(this, subscriber);
      feeds.push(feed);
      if (feeds.length > JOINABLE_MAX) feeds.splice(1, 1);
      this.#joinable.set(feed.key, feeds);
    }
    feed.add(subscriber);
  }

  forget(feed: ServiceFeed): void {
    const others = this.#joinable.get(feed.key)?.filter((other) => other !== feed) ?? [];
    if (others.length > 0) this.#joinable.set(feed.key, others);
    else this.#joinable.delete(feed.key);
  }

  /** Keeps new subscribers away from the present feeds, whose store may have been replaced. */
  reconnected(): void {
    this.#joinable.clear();
  }

  #find({ key, next }: FeedSubscriber): ServiceFeed | undefined {
    return this.#joinable.get(key)?.find(({ firstRevision }) => firstRevision <= next);
  }

  /**
   * Whether an anonymous subscriber can join a feed without asking the store. That is unsafe in front of etcd, which is recognized by
   * its lack of an epoch: etcd keeps a watch open when authentication is enabled. The `created` response also needs the store's
   * revision, of which the feed of a remote store may not have heard.
   */
  #isKnown(subscriber: FeedSubscriber): boolean {
    const header = this.#find(subscriber)?.header;
    if (subscriber.next === 0 || header === undefined) return subscriber.next > 0;
    return header.epoch !== undefined && (header.revision ?? 0) + 1 >= subscriber.next;
  }

  /** Checks the subscriber's token, which may have ended since it opened a feed. A member also tells the token's user. */
  async #admit(subscriber: FeedSubscriber): Promise<void> {
    const { query, call } = subscriber;
    const login: NonNullable<EtcdCallOptions['login']> = { isProven: false };
    const asking = { ...call, login, timeoutMs: CHECK_TIMEOUT_MS };
    const { header } = await checkAccess(this.context.api, { ...query, serializable: true }, asking);
    if (subscriber.isClosed) return;
    subscriber.header = header;
    subscriber.next ||= (header.revision ?? 0) + 1;
    // A scoped token has its own permissions and expiry, so it shares no feed with its user.
    if (login.user && !isScopedToken(call.token)) {
      subscriber.holder = `user ${login.user.authRevision} ${login.user.username}`;
      // The feed serves all logins of the user, so a logout ends only the subscribers with that token.
      subscriber.call = { ...call, login: { user: { ...login.user, token: undefined }, isProven: true } };
    } else if (call.token !== undefined) subscriber.holder = `token ${call.token}`;
    this.attach(subscriber);
    subscriber.onCancel = login.onEnded?.((reason) => refuseWith(subscriber, reason));
  }
}

function refuse(subscriber: FeedSubscriber, reason: string, detail?: string): void {
  subscriber.end({
    type: 'canceled',
    header: NO_HEADER,
    compactRevision: 0,
    reason,
    ...(detail && { detail }),
  });
}

const refuseWith = (subscriber: FeedSubscriber, error: unknown): void =>
  refuse(subscriber, watchReason(error), KvError.from(error).detail);
