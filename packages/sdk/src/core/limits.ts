import { assert } from '@muster/base';

/** Every bound and every time of the SDK, in one place. Times are milliseconds. */

/** A call's whole budget, over all its attempts, unless it says otherwise. */
export const CALL_TIMEOUT_MS = 10_000;
/** A repeatable call that has no answer after this long asks another member as well. */
export const PATIENCE_MS = 3_000;
/** The longest that a server lets a request take. */
export const SERVER_TIMEOUT_MAX_MS = 60_000;
/** Pause between attempts of one call. */
export const CALL_BACKOFF = { firstMs: 20, maxMs: 1_000 } as const;
/** How long an endpoint that failed is passed over while others are left. */
export const ENDPOINT_COOLDOWN = { firstMs: 500, maxMs: 15_000 } as const;
/** The largest answer taken in. */
export const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

/** Opening a socket up to and including `welcome`. */
export const SOCKET_OPEN_TIMEOUT_MS = 5_000;
/** What the upgrade gets of it before event streams are tried: some proxies never answer one. */
export const SOCKET_ANSWER_MS = 3_000;
/** How often a member speaks on an event stream, and after what silence the stream counts as dead. */
export const STREAM_HEARTBEAT_MS = 15_000;
export const STREAM_SILENT_MS = 20_000;
/** Pause before a lost socket is opened again. The first try waits at most `firstMs`. */
export const SOCKET_BACKOFF = { firstMs: 40, maxMs: 5_000 } as const;
/** A socket that held this long was sound: its loss is not one more failure in a row. */
export const SOCKET_SOUND_MS = 2_000;
/** A member says something every heartbeat. One that is later than that by this much is asked whether it is there. */
export const HEARTBEAT_GRACE_MS = 2_000;
/** Without an answer for this long the socket counts as dead. */
export const PING_ANSWER_MS = 3_000;
/** Pause before a subscription that the server ended is made again. */
export const SUBSCRIBE_BACKOFF = { firstMs: 100, maxMs: 10_000 } as const;

/** Revisions a subscription may hold that its consumer has not taken. */
export const WATCH_CREDIT = 256;

/** Time to live of a registration and the least there is. */
export const REGISTRATION_TTL_MS = 15_000;
export const LEASE_TTL_MIN_MS = 1_000;
/** A lease is renewed when this part of its time has passed. */
export const RENEW_AFTER = 1 / 3;
/** Lease ids in one keepalive request. */
export const KEEPALIVE_IDS_MAX = 500;
/** Retry of a keepalive that failed. */
export const KEEPALIVE_BACKOFF = { firstMs: 100, maxMs: 1_000 } as const;
/** Retry of a registration, for ever. */
export const REGISTER_BACKOFF = { firstMs: 100, maxMs: 10_000 } as const;
/** A registration that holds this long is sound again: its repair backoff starts anew. */
export const REPAIR_CALM_MS = 30_000;
/** A registration remembers this many of its lease ids, to recognize its own late puts. */
export const OWN_LEASES_MAX = 16;
/** How long the first registration waits for the instance to say how it is. */
export const FIRST_HEALTH_MS = 1_000;
/** How long a member may take to carry out a registration: what was given up must not come back to life after that. */
export const REGISTER_TIMEOUT_MS = 3_000;
/** How long deregistering waits for a put under way, or to be marked as draining. */
export const LEAVE_WAIT_MS = 1_000;
/** Deregistering gives up after this, everything included: the lease ends what is left. Docker kills after ten seconds. */
export const DEREGISTER_TIMEOUT_MS = 3_000;

/** How long an instance that is told to stop goes on serving at most, until all who call it have seen that it drains. */
export const DRAIN_MS = 5_000;
/** And at least where somebody may call it who acknowledges nothing: a moment to hear of it. */
export const STOP_LINGER_MS = 1_000;
/** What callers had sent before they saw it is there by then. */
export const LAST_CALLS_MS = 50;
/** How long a server may take to finish what is in flight. Kubernetes kills after thirty seconds. */
export const FINISH_MS = 20_000;
/** How often it looks meanwhile for connections that have nothing more to do. */
export const IDLE_LOOK_MS = 50;
/** An instance that takes longer to say how it is, is not well. */
export const CHECK_TIMEOUT_MS = 3_000;
/** How long a member holds the answer to the question whether all have seen it. */
export const OBSERVERS_HELD_MS = 500;
/** Without it for this much longer nobody will hear anything: the registry is away. */
export const OBSERVERS_LATE_MS = 2_000;

/** What waits for longer than this says so, and again this often. */
export const WAIT_WARN_MS = 3_000;
export const WAIT_REPEAT_MS = 60_000;
/** How long a member that is asked why nothing comes may take. */
export const PROBE_TIMEOUT_MS = 1_000;

/** Mass-loss guard: this many, and more than this part, expiring within the window are kept as suspects a while. */
export const MASS_LOSS_MIN = 3;
export const MASS_LOSS_PART = 0.5;
export const MASS_LOSS_WINDOW_MS = 10_000;
export const SUSPECT_MAX_MS = 60_000;

/** Time to live of a lock whose holder has died. */
export const LOCK_TTL_MS = 15_000;
/** A holder lets go this part of the ttl early: clocks do not run alike, and what it does takes a moment to stop. */
export const LOCK_MARGIN = 1 / 10;
/**
 * How often holders look at the clock, for a machine that has slept: timers do not count that time. A lock that is held for longer
 * is watched, as somebody may delete its key.
 */
export const LOCK_TICK_MS = 1_000;
/** What one call of a lock may take where `wait` leaves less. */
export const LOCK_CALL_MS = 3_000;
/** So long `release` waits for the registry, and closing the client for functions that hold a lock. */
export const LOCK_RELEASE_MS = 3_000;
/** So many that wait are looked at together: those of names below, such as `a/b` for `a`, are passed over. */
export const LOCK_LOOK_ITEMS = 16;
/** Watches of locks on one socket: a member takes 256 there, and the application has its own. */
export const LOCK_WATCHES_MAX = 64;
/** Calls of one client that wait for locks. */
export const LOCK_WAITERS_MAX = 10_000;
/** Pause before somebody who has lost his place in a queue, or could not reach it, gets in line again. */
export const QUEUE_BACKOFF = { firstMs: 100, maxMs: 5_000 } as const;

/** How fast what is known of an instance's latency fades. */
export const LATENCY_MEMORY_MS = 10_000;
/** An instance counts as slower than another only when it takes more than this many times as long. */
export const LATENCY_TOLERANCE = 2;
/** So many failures in a row, or one connection that cannot be made, and an instance is left out. */
export const FAILURES_IN_ROW = 5;
/** For how long: longer than the registry keeps what died, by default. Doubled each time until it answers again. */
export const LEFT_OUT = { firstMs: 30_000, maxMs: 300_000 } as const;
/** Second attempts that are allowed: this part of the calls of the last while, and some always. */
export const RETRY_PART = 0.2;
export const RETRY_MEMORY_MS = 10_000;
export const RETRY_RESERVE = { most: 100, perSecond: 10 } as const;
/** What a request may have sent and still be sent again, where `fetch` hands its body over as a stream. */
export const REPEATABLE_BODY_BYTES_MAX = 64 * 1024;
/** Then another instance gets the call. */
export const INSTANCE_CONNECT_TIMEOUT_MS = 3_000;
/** Services that are called by name and so kept in view; the one whose last call is oldest makes room. */
export const NAMES_IN_VIEW_MAX = 4_096;
/**
 * So many have a view each, and those beyond share one of all services: a member takes 256 subscriptions on a socket, and the
 * application has its own.
 */
export const NAMES_ALONE_MAX = 128;
/** Pause before configuration that the registry refused is asked for again. */
export const CONFIG_RETRY_MS = 10_000;
/** How long the names of all services are good for another error that lists them. */
export const NAMES_KNOWN_MS = 1_000;

// Marked as pure, so that bundlers drop them: they hold for everybody once they held in a test.
/* @__PURE__ */ assert(PATIENCE_MS < CALL_TIMEOUT_MS, 'there must be time left to ask another member');
/* @__PURE__ */ assert(
  SOCKET_ANSWER_MS < SOCKET_OPEN_TIMEOUT_MS,
  'there must be time left for event streams',
);
/* @__PURE__ */ assert(
  OBSERVERS_HELD_MS + OBSERVERS_LATE_MS < PATIENCE_MS,
  'no other member is asked while one holds its answer',
);
/* @__PURE__ */ assert(DRAIN_MS + FINISH_MS < 30_000, 'Kubernetes has not killed it by then');
/* @__PURE__ */ assert(2 * LEAVE_WAIT_MS < DEREGISTER_TIMEOUT_MS, 'there must be time left to delete it');
/* @__PURE__ */ assert(LEASE_TTL_MIN_MS <= REGISTRATION_TTL_MS, 'the default ttl is one that is allowed');
/* @__PURE__ */ assert(
  MASS_LOSS_WINDOW_MS < SUSPECT_MAX_MS,
  'a suspect outlives the window that made it one',
);
/* @__PURE__ */ assert(
  REGISTRATION_TTL_MS < LEFT_OUT.firstMs,
  'what died is gone from the registry before it is tried again',
);
