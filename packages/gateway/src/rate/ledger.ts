import type { Readable } from 'node:stream';
import type { Ledger } from '@muster/admission';
import type { Clock, Log } from '@muster/base';
import type { Redis } from 'ioredis';
import { RateLimiterMemory, RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';

export type LedgerOptions = {
  readonly clock: Clock;
  /** Requests per window. */
  readonly max: number;
  readonly windowMs: number;
  /** `redis://[user:password@]host:port[/db]`, or `rediss:` for TLS. Without it the ledger is local. */
  readonly redisUrl?: string | undefined;
  /** Members and gateways have separate budgets, because a request to a gateway reaches a member too. */
  readonly role: 'member' | 'gateway';
  readonly log: Log;
};

type OpenLedger = { readonly ledger: Ledger; close(): void };

const KEY_PREFIX = 'muster:rate';
const REDIS_TIMEOUT_MS = 500;
const RECONNECT_MS_MAX = 2000;
/** A connection that leaves a command unanswered for this long is replaced. */
const SILENCE_MS_MAX = 3000;
/** A replica refuses a script that writes with one of these errors. */
const DEMOTED = /\b(?:READONLY|MASTERDOWN|NOREPLICAS)\b/;
/** Redis counts as recovered only after this long without a failure. */
const CALM_MS = 2000;

/** Succeeds even if Redis is unreachable. Each server counts locally until it is back. */
export async function openLedger(options: LedgerOptions): Promise<OpenLedger> {
  const { clock, max, windowMs, redisUrl, role, log } = options;
  const budget = { points: max, duration: windowMs / 1000, keyPrefix: `${KEY_PREFIX}:${role}` };
  const memory = new RateLimiterMemory(budget);
  if (redisUrl === undefined || redisUrl === '') return { ledger: memory, close: () => {} };
  // ioredis loads lazily: it would be a tenth of the code loaded at startup, and few setups use it.
  const { Redis } = await import('ioredis');
  const redis = new Redis(redisUrl, {
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    connectTimeout: REDIS_TIMEOUT_MS,
    commandTimeout: REDIS_TIMEOUT_MS,
    // After a failover the address leads to the new primary, but the former one keeps its connections.
    reconnectOnError: ({ message }) => DEMOTED.test(message),
    // A primary that has vanished closes no connection.
    socketTimeout: SILENCE_MS_MAX,
    retryStrategy: (tries) => Math.min(tries * 100, RECONNECT_MS_MAX),
  });
  const health = new RedisHealth(clock, log);
  redis.on('error', (error: Error) => health.failed(error));
  redis.on('connect', () => containErrors(redis.stream));
  redis.on('ready', () => health.connected());
  const heard = {
    // Without a connection, the `error` event gives the better reason.
    failed: (error: Error) => redis.status === 'ready' && health.failed(error),
    answered: () => health.answered(),
  };
  return { ledger: sharedLedger(redis, budget, memory, heard), close: () => redis.disconnect() };
}

/** Makes an exception in a `data` listener an error of the stream. ioredis lets those of its parser end the process. */
export function containErrors(stream: Readable): void {
  const emit = stream.emit.bind(stream) as (event: string | symbol, ...args: unknown[]) => boolean;
  stream.emit = (event: string | symbol, ...args: unknown[]) => {
    if (event !== 'data') return emit(event, ...args);
    try {
      return emit(event, ...args);
    } catch (error) {
      stream.destroy(error as Error);
      return true;
    }
  };
}

/** Counts in Redis, and in `meanwhile` from a failure until Redis answers again. */
export function sharedLedger(
  redis: Redis,
  budget: { readonly points: number; readonly duration: number; readonly keyPrefix: string },
  meanwhile: RateLimiterMemory,
  heard?: { failed(error: Error): void; answered(): void },
): Ledger {
  const shared = new RateLimiterRedis({ ...budget, storeClient: redis, rejectIfRedisNotReady: true });
  let isFailing = false;
  let isProbing = false;
  // A budget lasts until the end that Redis names, even if Redis is gone by then.
  const isSound = ({ consumedPoints, msBeforeNext }: RateLimiterRes) =>
    Number.isFinite(consumedPoints) && msBeforeNext <= (budget.duration + 1) * 1000;
  const ask = async (key: string, points: number): Promise<RateLimiterRes | undefined> => {
    const reply = await shared.consume(key, points).catch((thrown: RateLimiterRes | Error) => thrown);
    const answer =
      reply instanceof Error || isSound(reply)
        ? reply
        : new Error('a reply is not a count within one window');
    // The limiter rejects with a result when the budget is spent; Redis is working.
    isFailing = !(answer instanceof RateLimiterRes);
    if (!(answer instanceof RateLimiterRes)) return void heard?.failed(answer);
    heard?.answered();
    return answer;
  };
  return {
    consume: async (key, points) => {
      // A frozen Redis later runs the commands that have timed out, all in one window, so it gets no charges.
      if (isFailing && !isProbing) {
        isProbing = true;
        void ask('probe', 0).finally(() => {
          isProbing = false;
        });
      }
      const answer = isFailing ? undefined : await ask(key, points);
      return answer ?? meanwhile.consume(key, points);
    },
  };
}

/** Logs once when Redis fails and once when it recovers. */
class RedisHealth {
  readonly #clock: Clock;
  readonly #log: Log;
  #failedMs: number | undefined;
  /** Whether the latest failure was a replica's refusal, which a new connection may meet again. */
  #isReplica = false;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  failed({ message }: Error): void {
    const isNew = this.#failedMs === undefined;
    this.#failedMs = this.#clock.nowMs();
    this.#isReplica = DEMOTED.test(message);
    if (!isNew) return;
    const what = `the Redis of --redis-url ${describeFailure(message)}`;
    this.#log.warn({ error: message }, `${what}, this server applies the rate limit locally`);
  }

  connected(): void {
    if (!this.#isReplica) this.#noteRecovery();
  }

  answered(): void {
    if (this.#failedMs !== undefined && this.#clock.nowMs() - this.#failedMs >= CALM_MS) this.#noteRecovery();
  }

  #noteRecovery(): void {
    if (this.#failedMs === undefined) return;
    this.#failedMs = undefined;
    this.#log.info({}, 'the Redis of --redis-url is back: the rate limit is shared again');
  }
}

function describeFailure(message: string): string {
  if (/^(?:NOAUTH|WRONGPASS|NOPERM)/.test(message))
    return 'rejects the user or password: until they are corrected';
  if (DEMOTED.test(message)) return 'takes no writes: until its address leads to the primary';
  return 'does not answer: until it is reachable again';
}
