import { assert } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';
import { REGISTRATION_TTL_MS } from '@muster/services';

/** This file holds the limits and timeouts of the SDK. Times are in milliseconds. */

/** The default deadline of a call, including its retries. */
export const CALL_TIMEOUT_MS = 10_000;
/** A retryable call without a response after this long, or a third of its timeout, also goes to another member. */
export const HEDGE_DELAY_MS = 3_000;
/** A single endpoint may be a load balancer, so a call can have this many attempts in flight there. */
export const SINGLE_ENDPOINT_ATTEMPTS_MAX = 4;
/** The longest request timeout that a server accepts. */
export const SERVER_TIMEOUT_MAX_MS = 60_000;
/** The backoff between attempts of one call. */
export const CALL_BACKOFF = { firstMs: 20, maxMs: 1_000 } as const;
/** A failed endpoint is skipped for this long, if others are available. */
export const ENDPOINT_COOLDOWN = { firstMs: 500, maxMs: 15_000 } as const;
/** The largest response that the client accepts. */
export const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;
/** The values in which `jsonCodec` has rounded a number are remembered up to this many characters in all. */
export const ROUNDED_READS_CHARS_MAX = 16_000_000;

/** The time allowed for opening a socket, and again for receiving `welcome`. It doubles each time that it runs out. */
export const SOCKET_OPEN_TIMEOUT_MS = 5_000;
/** After an attempt at a member that hangs, the default ttl leaves time for another. */
export const SOCKET_OPEN_TIMEOUT_MAX_MS = 10_000;
/** Some proxies never respond to an upgrade, so event streams are tried when only this much of that time is left. */
export const FALLBACK_MS = 2_000;
/** On event streams, a WebSocket is tried again after this long. The wait doubles, because browsers log each failure. */
export const SOCKET_RETRY = { firstMs: 2_000, maxMs: 30_000 } as const;
/** The heartbeat interval of an event stream, and the silence after which the stream counts as dead. */
export const STREAM_HEARTBEAT_MS = 15_000;
export const STREAM_SILENT_MS = 20_000;
/** The longest wait before a reconnect or a new subscription. */
const RECONNECT_DELAY_MAX_MS = 5_000;
/** The backoff before a reconnect. The first attempt waits at most `firstMs`. */
export const SOCKET_BACKOFF = { firstMs: 40, maxMs: RECONNECT_DELAY_MAX_MS } as const;
/** A socket that stays open for this long resets the backoff. */
export const SOCKET_STABLE_MS = 2_000;
/** The client pings a member whose heartbeat is this late. */
export const HEARTBEAT_GRACE_MS = 2_000;
/** The socket counts as dead if a ping gets no response for this long. */
export const PING_TIMEOUT_MS = 3_000;
/** The backoff before resubscribing after the server has ended a subscription. */
export const SUBSCRIBE_BACKOFF = { firstMs: 100, maxMs: RECONNECT_DELAY_MAX_MS } as const;

/** A member closes the socket, which all subscriptions share, if a frame exceeds 64 KiB (`--max-frame-bytes`). */
export const SELECTION_BYTES_MAX = 60_000;

/** A subscription buffers at most this many revisions for its consumer. */
export const WATCH_CREDIT = 256;
/** A view of a service that is this many revisions behind gets the rest merged into one. */
export const VIEW_CREDIT = 4;
/** A view that gets this many changes at once pauses before it acknowledges them, so that the next ones are merged too. */
export const BURST_CHANGES = 8;
export const BURST_PAUSE_MS = 100;

/** The default ttl of an instance. */
export const REGISTRATION_TTL = `${REGISTRATION_TTL_MS}ms` as const;
/** The shortest ttl of any lease. */
export const LEASE_TTL_MIN_MS = 1_000;
/** A lease is renewed when this fraction of its ttl has passed. */
export const RENEW_AFTER = 1 / 3;
/** A keepalive request carries at most this many lease ids. */
export const KEEPALIVE_IDS_MAX = 500;
/** Calls and sockets wait this long for the function in `auth.token`, and then report that it has not answered. */
export const TOKEN_WAIT_MS = 3_000;
/** A function that has not answered is called again after this long. The wait doubles, since a person may be logging in. */
export const TOKEN_PATIENCE = { firstMs: 5_000, maxMs: 30_000 } as const;
/** The backoff after that function has failed. */
export const TOKEN_BACKOFF = { firstMs: 200, maxMs: RECONNECT_DELAY_MAX_MS } as const;
/** Tokens that are refused within this time, one after another, count as failures of the function. */
export const TOKEN_YOUNG_MS = 1_000;

/** The backoff after a failed keepalive. */
export const KEEPALIVE_BACKOFF = { firstMs: 100, maxMs: 1_000 } as const;
/** The backoff after a failed registration, which is retried without limit. */
export const REGISTER_BACKOFF = { firstMs: 100, maxMs: 10_000 } as const;
/** A registration that stays intact for this long resets its repair backoff. */
export const REPAIR_BACKOFF_RESET_MS = 30_000;
/** A registration remembers this many of its lease ids, to recognize its own late puts. */
export const OWN_LEASES_MAX = 16;
/** The first put waits this long for the first health check, and then registers the instance as `starting`. Checks follow at this interval until one passes. */
export const FIRST_HEALTH_MS = 1_000;
/** The server-side timeout of a registration. It bounds how late an abandoned put can still be applied. */
export const REGISTER_TIMEOUT_MS = 3_000;
/** Deregistering waits this long for a put in flight, and for the `draining` status to be confirmed. */
export const LEAVE_WAIT_MS = 1_000;
/** Deregistering gives up after this long and lets the lease expire. Docker kills a container after ten seconds. */
export const DEREGISTER_TIMEOUT_MS = 3_000;

/** If a member's name takes longer to resolve, the route to the next member is looked for too. */
export const ROUTE_LOOKUP_MS = 250;
/** The pause before looking again if there is no route to any member. */
export const ROUTE_RETRY_MS = 1_000;
/** A registered server checks at this interval that its host still has the address. */
export const ADDRESS_CHECK_MS = 3_000;

/** A stopping instance waits at most this long for its callers to see that it is draining. */
export const DRAIN_MS = 5_000;
/** A stopping instance serves at least this long if it may have callers that send no acknowledgements. */
export const STOP_LINGER_MS = 1_000;
/** Requests that were sent just before a caller saw the drain get this long to arrive. */
export const LAST_CALLS_MS = 50;
/** In the first process of a container, a server gets this long to finish its requests in flight, and what the drain has left of its time. */
export const FINISH_MS = 2_500;
/** After that time, `stop` gets so much more, and then deregistering does. Docker kills a container after ten seconds. */
export const STOP_MS = 1_500;
export const LAST_DELETE_MS = 500;
/** A closing server accepts the connections that are waiting for at most this long. */
export const BACKLOG_MS = 1_000;
/** Its idle connections stay open for this long, because a request that crosses the close is lost. */
export const IDLE_LINGER_MS = 200;
/** A client gets this long to close a connection that the server has ended. */
export const HANG_UP_MS = 250;
/** A closing server looks at its connections at this interval. */
export const IDLE_CHECK_MS = 50;
/** An HTTP health check that takes longer than this counts as `critical`. */
export const CHECK_TIMEOUT_MS = 3_000;
/** The duration of one long poll for observers. */
export const OBSERVERS_POLL_MS = 500;
/** If that poll is overdue by this much, the registry counts as unreachable. */
export const OBSERVERS_GRACE_MS = 2_000;

/** A waiting call logs a warning after the first of these times, and repeats it at the second. */
export const WAIT_WARN_MS = 3_000;
export const WAIT_REPEAT_MS = 60_000;
/** The time allowed for the probes of a diagnosis. */
export const PROBE_TIMEOUT_MS = 1_000;

/** A caller asks who else is registered at so many URLs in one request, and pauses between rounds. */
export const ADDRESS_REUSE_CHECK = { urls: 32, pauseMs: 1_000 } as const;

/** The default ttl of a lock, which bounds how long a dead holder blocks others. */
export const LOCK_TTL = '15s';
/** A holder gives up this fraction of the ttl early, because clocks drift and its work takes a moment to stop. */
export const LOCK_MARGIN = 1 / 10;
/** Holders check the clock at this interval, because timers do not count the time that a machine sleeps. */
export const LOCK_TICK_MS = 1_000;
/** A holder watches its key for deletion after this time. A briefer one is spared the watch and its socket. */
export const LOCK_WATCH_AFTER_MS = 10;
/** Each request of a lock gets at least this long, even if less of `wait` remains. */
export const LOCK_CALL_MS = 3_000;
/** `release` waits this long for the registry, and `close` waits this long for functions that hold a lock. */
export const LOCK_RELEASE_MS = 3_000;
/** The page size for reading a lock's queue. A page may include keys to skip, such as those of the lock `a/b` under `a`. */
export const LOCK_PAGE_SIZE = 16;
/** Locks and registrations watch on another socket if one has this many subscriptions. A member allows 256. */
export const SOCKET_SHARE_MAX = 64;
/** At most this many calls of one client can wait for locks. */
export const LOCK_WAITERS_MAX = 10_000;
/** The backoff before rejoining a lock's queue after a failure. */
export const QUEUE_BACKOFF = { firstMs: 100, maxMs: 5_000 } as const;

/** `muster.agent` keeps an idle connection for at most this long, as Node's global agents do. */
export const AGENT_IDLE_MS = 5_000;
/** A new view waits this long for the registry before it starts with the instances of the `cacheFile`. */
export const CACHE_FALLBACK_MS = 500;
/** The `cacheFile` is written at most this often. */
export const CACHE_WRITE_MS = 1_000;
/** Calls by name track at most this many services, and evict the least recently used one. */
export const TRACKED_SERVICES_MAX = 4_096;
/**
 * This many services get their own subscription, and the rest share one. A member allows 256 per socket, and the
 * application needs some too.
 */
export const NAMES_ALONE_MAX = 128;
/** The delay before a view that began from the cache is opened again, after the registry has refused it. */
export const VIEW_RETRY_MS = 10_000;
/** A write of a configuration waits for its readers' checks, which may be commands. */
export const CONFIG_OFFER_TIMEOUT_MS = 120_000;
/** One selection has at most this many configurations, and a socket this many selections. */
export const CONFIG_NAMES_MAX = 16;
export const CONFIGS_MAX = 20_000;
/** A reader waits this long for its asynchronous `change` listeners before it answers. */
export const CONFIG_LISTENERS_MS = 5_000;
/** A reader that still checks or takes a value says so this often. */
export const CONFIG_PROGRESS_MS = 1_000;
/** A server keeps this much of a reader's reason, so many of its instances, and so many of the paths that it ignores. */
export const CONFIG_REASON_CHARS_MAX = 500;
export const CONFIG_INSTANCES_MAX = 16;
export const CONFIG_IGNORED = { countMax: 100, charsMax: 100 } as const;
/** A program that starts while its configuration is invalid tries at most so many earlier values. */
export const CONFIG_EARLIER_MAX = 100;
/** The first call to a name waits this long for the registry, and then for the shared view, before it finds nobody. */
export const NAME_CHECK_MS = 1_000;
/** The list of service names in error messages is cached for this long. */
export const NAMES_CACHE_MS = 1_000;

// These assertions are marked as pure so that bundlers drop them. They compare constants, so checking them in tests is
// enough. They read no members of objects, because a bundler would keep those reads.
/* @__PURE__ */ assert(HEDGE_DELAY_MS < CALL_TIMEOUT_MS, 'there must be time left to ask another member');
/* @__PURE__ */ assert(FALLBACK_MS < SOCKET_OPEN_TIMEOUT_MS, 'an upgrade must get some time');
/* @__PURE__ */ assert(
  3 * OBSERVERS_POLL_MS < OBSERVERS_POLL_MS + OBSERVERS_GRACE_MS,
  'a long poll ends before it would be hedged',
);
/* @__PURE__ */ assert(RECONNECT_DELAY_MAX_MS < CALLER_RETURN_MS, 'a caller returns while drains expect it');
/* @__PURE__ */ assert(
  DRAIN_MS + FINISH_MS + STOP_MS + LAST_DELETE_MS < 10_000,
  'a shutdown fits the grace period of Docker',
);
/* @__PURE__ */ assert(2 * LEAVE_WAIT_MS < DEREGISTER_TIMEOUT_MS, 'there must be time left to delete it');
/* @__PURE__ */ assert(LEASE_TTL_MIN_MS <= REGISTRATION_TTL_MS, 'the default ttl is one that is allowed');
