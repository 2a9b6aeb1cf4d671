import {
  backoffDelayMs,
  type Chance,
  type Clock,
  conflictPauseMs,
  onAbort,
  sleep,
  utf8Text,
} from '@muster/base';
import { type Duration, durationMs } from '../core/duration.ts';
import {
  abortedError,
  MusterError,
  type MusterErrorCode,
  parseProblem,
  REQUEST_TIMEOUT,
  toMusterError,
} from '../core/errors.ts';
import type { FirstReads } from '../core/first-reads.ts';
import {
  CALL_BACKOFF,
  CALL_TIMEOUT_MS,
  HEDGE_DELAY_MS,
  SERVER_TIMEOUT_MAX_MS,
  SINGLE_ENDPOINT_ATTEMPTS_MAX,
} from '../core/limits.ts';
import type { Endpoints } from './endpoints.ts';
import { decideRetry, mayHaveApplied, type RetryPolicy, retryAfterMs } from './retry.ts';
import type { Tokens } from './tokens.ts';
import { type HttpRequest, type HttpResponse, type Transport, TransportError } from './transport.ts';

/** Options that every call to the registry accepts. */
export type CallOptions = {
  /**
   * The time allowed for the whole call, including retries. After it the call rejects with `DEADLINE`. Default: the
   * `timeout` of `connect`, or 10 s. A number, such as the time that is left of your own deadline, counts milliseconds.
   */
  readonly timeout?: Duration | number;
  /** Cancels the call, which rejects with `ABORTED`. By default only the `timeout` ends it. */
  readonly signal?: AbortSignal;
  /**
   * Declares that applying this write twice is harmless, so it is retried even if the server may have received it.
   * Default: false.
   */
  readonly idempotent?: boolean;
};

/** The option names, for `checkOptions`. */
export const CALL_OPTIONS = { timeout: 1, signal: 1, idempotent: 1 } as const;

/** The headers of a call that receives JSON, and of one that sends JSON too. */
export const ACCEPT_JSON = { accept: 'application/json' } as const;
export const JSON_HEADERS = { accept: 'application/json', 'content-type': 'application/json' } as const;

/** Calls share this abort reason, because a stack trace is costly. With a falsy one, undici would still send the request. */
const CALL_ENDED = /* @__PURE__ */ new Error('aborted');

type CallSpec = {
  /**
   * Proxies repeat PUT and DELETE when a member fails, and do not say so. A write must be a POST if a second copy could
   * do harm, or if its caller relies on `repeated`.
   */
  readonly method: Exclude<HttpRequest['method'], 'PUT'>;
  /** The path and query, starting with `/v1`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly repeat: RetryPolicy;
  /**
   * After this long without a response, the request also goes to another member. Default: `HEDGE_DELAY_MS`. It is cut
   * to a third of the call's timeout, so that two silent members leave time for a third. A call that sets it is in a
   * hurry, so its further attempts do not queue behind other calls.
   */
  readonly hedgeDelayMs?: number | undefined;
  /** The codes of problems that are returned instead of thrown. A status would not do, since a proxy can send any. */
  readonly accept?: readonly MusterErrorCode[];
  /** The response may name no revision, so a member is also recognised by the kind of its body. */
  readonly lacksRevision?: boolean;
  /** The call is neither hedged nor retried, because its caller repeats it or has no connection to spare. */
  readonly isSingleAttempt?: boolean;
  /** The server holds the request on purpose, so the call is retried but not hedged. */
  readonly isLongPoll?: boolean | undefined;
  /** The first attempt goes to another member than this one, if there is any. */
  readonly avoid?: string | undefined;
};

export type CallResult = HttpResponse & {
  readonly endpoint: string;
  /** An earlier attempt of this call may have taken effect before the one that answered. */
  readonly repeated: boolean;
};

type RestClientOptions = {
  readonly endpoints: Endpoints;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly prng: Chance;
  readonly headers: Readonly<Record<string, string>>;
  /** Without a login, requests carry no token. */
  readonly login?: Tokens | undefined;
  readonly firstReads?: FirstReads;
  /** The timeout of calls that name none. */
  readonly timeout?: Duration | undefined;
};

type Attempt =
  | { readonly ok: true; readonly endpoint: string; readonly response: HttpResponse }
  | {
      readonly ok: false;
      readonly endpoint: string;
      readonly error: MusterError;
      readonly maybeSent: boolean;
      readonly pauseMs: number;
    };

/** An attempt in flight. Its outcome names it, because an endpoint can have several. */
type PendingAttempt = Promise<Attempt & { readonly pending: PendingAttempt }>;

/** The state that all attempts of one call share. */
type CallState = {
  readonly spec: CallSpec;
  readonly repeat: RetryPolicy;
  readonly timeoutMs: number;
  readonly deadlineMs: number;
  /** Fires when the call ends for any reason, and aborts its attempts. */
  readonly callSignal: AbortSignal;
  /** The application's signal. */
  readonly signal: AbortSignal | undefined;
};

/**
 * Makes HTTP calls to the registry. One deadline covers a call and its retries, which `retry.ts` governs. A slow
 * attempt is hedged rather than cancelled: the request also goes to another member, and the first response wins. A call
 * therefore survives both a frozen member and a slow cluster.
 */
export class RestClient {
  readonly #options: RestClientOptions;
  /** Each call in flight has a controller here, so that `close` can abort it. */
  readonly #active = new Set<AbortController>();
  readonly #defaultTimeoutMs: number;
  #closed = false;

  constructor(options: RestClientOptions) {
    this.#options = options;
    this.#defaultTimeoutMs = durationMs(options.timeout ?? `${CALL_TIMEOUT_MS}ms`, 'timeout');
  }

  get endpoints(): Endpoints {
    return this.#options.endpoints;
  }

  call(spec: CallSpec, options: CallOptions = {}): Promise<CallResult> {
    const result = this.#call(spec, options);
    return (spec.method === 'GET' && this.#options.firstReads?.guard(result)) || result;
  }

  async #call(spec: CallSpec, options: CallOptions): Promise<CallResult> {
    const { clock } = this.#options;
    const { signal } = options;
    const timeoutMs = this.timeoutMs(options);
    const repeat = spec.repeat === 'once' && options.idempotent === true ? 'safe' : spec.repeat;
    const controller = new AbortController();
    const end = () => controller.abort(CALL_ENDED);
    const timer = clock.schedule(timeoutMs, end);
    this.#active.add(controller);
    signal?.addEventListener('abort', end, { once: true });
    const deadlineMs = clock.nowMs() + timeoutMs;
    try {
      this.#throwIfEnded(spec, signal);
      return await this.#run({ spec, repeat, timeoutMs, deadlineMs, callSignal: controller.signal, signal });
    } finally {
      end();
      clock.cancel(timer);
      this.#active.delete(controller);
      signal?.removeEventListener('abort', end);
    }
  }

  /** Returns the time that a call with these options is allowed. */
  timeoutMs(options: CallOptions): number {
    const timeout = options.timeout ?? this.#defaultTimeoutMs;
    const isMs = typeof timeout === 'number' && timeout >= 0 && timeout < Infinity;
    return isMs ? timeout : durationMs(timeout as Duration, 'timeout');
  }

  /**
   * Starts the deadline of a compare-and-set loop. The returned function pauses after a conflict, and then tells whether there
   * is time for another try. The pause ends early if the call is aborted or the client is closed, which the next try reports.
   */
  startRetries(options: CallOptions): () => Promise<boolean> {
    const { clock, prng } = this.#options;
    const endMs = clock.nowMs() + this.timeoutMs(options);
    let conflicts = 0;
    return async () => {
      const leftMs = endMs - clock.nowMs();
      if (leftMs <= 0) return false;

      const pause = new AbortController();
      const stop = onAbort(options.signal, () => pause.abort());
      this.#active.add(pause);
      await sleep(clock, Math.min(leftMs / 2, conflictPauseMs(conflicts++, prng)), pause.signal);
      this.#active.delete(pause);
      stop();
      return true;
    };
  }

  /** Rejects every call in flight with `CLOSED`. */
  close(): void {
    this.#closed = true;
    for (const controller of this.#active) controller.abort();
  }

  async #run(state: CallState): Promise<CallResult> {
    const { clock, endpoints } = this.#options;
    const { spec, repeat, timeoutMs, deadlineMs, callSignal } = state;
    const { length: members } = endpoints.urls;
    const mayHedge = repeat !== 'once' && !spec.isSingleAttempt && !spec.isLongPoll;
    const inFlightMax = mayHedge ? (members > 1 ? members : SINGLE_ENDPOINT_ATTEMPTS_MAX) : 1;
    const hedgeDelayMs = Math.min(spec.hedgeDelayMs ?? HEDGE_DELAY_MS, timeoutMs / 3);
    const inFlight = new Map<PendingAttempt, string>();
    const tried = new Set<string>();
    let failures = 0;
    let ambiguous = false;
    /** The error to report at the deadline. */
    let failed: MusterError | undefined;
    /** The refusal of a conditional write. An earlier attempt that is still in flight may have caused it. */
    let refusal: MusterError | undefined;
    /** The member that got the most recent attempt. */
    let latest: string | undefined;
    /** The time until the next attempt. */
    let waitMs = 0;
    for (;;) {
      const attempt = await firstToFinish(clock, inFlight.keys(), waitMs, callSignal);
      const inDoubt = (ambiguous || inFlight.size > 0) && repeat !== 'safe';
      this.#throwIfEnded(spec, state.signal, inDoubt);
      if (attempt?.ok) {
        return { ...attempt.response, endpoint: attempt.endpoint, repeated: ambiguous || inFlight.size > 1 };
      }
      if (attempt === undefined) {
        if (latest !== undefined) endpoints.failed(latest);
        if (refusal) throw markAmbiguous(refusal);
        if (callSignal.aborted) {
          if (!failed) throw deadlineError(state, [...new Set(inFlight.values())]);
          throw markAmbiguous(failed, inDoubt);
        }
        // If the deadline cuts a late retry short, the error before it says more than that there was no answer.
        if (deadlineMs - clock.nowMs() > timeoutMs / 2) failed = undefined;
        latest = endpoints.pick(tried.size === 0 && spec.avoid ? new Set([spec.avoid]) : tried);
        tried.add(latest);
        const urgent = inFlight.size > 0 && spec.hedgeDelayMs !== undefined;
        const pending: PendingAttempt = this.#attempt(state, latest, urgent).then((ended) => ({
          ...ended,
          pending,
        }));
        inFlight.set(pending, latest);
        waitMs = inFlight.size < inFlightMax ? hedgeDelayMs : Number.POSITIVE_INFINITY;
        continue;
      }
      inFlight.delete(attempt.pending);
      latest = undefined;
      const { error, maybeSent } = attempt;
      const failure = { maybeSent, retryable: error.retryable, code: error.code };
      const verdict = decideRetry(repeat, failure, ambiguous || inFlight.size > 0);
      ambiguous ||= mayHaveApplied(failure);
      const delayMs = Math.max(attempt.pauseMs, this.#backoffMs(tried, failures++));
      const late = clock.nowMs() + delayMs >= deadlineMs;
      if (inFlight.size > 0 && (refusal || late || verdict === 'fail-ambiguous')) {
        // An earlier attempt may still succeed.
        if (verdict === 'fail-ambiguous') refusal ??= error;
        waitMs = refusal ? HEDGE_DELAY_MS : Number.POSITIVE_INFINITY;
      } else if (refusal) {
        throw markAmbiguous(refusal);
      } else if (verdict === 'again' && !late && !spec.isSingleAttempt) {
        if (tried.size >= members) startRound(tried, inFlight);
        failed = error;
        waitMs = delayMs;
      } else {
        throw markAmbiguous(error, verdict === 'fail-ambiguous' || (late && ambiguous && repeat !== 'safe'));
      }
    }
  }

  /** The next endpoint is tried at once. Backoff starts only after all of them have failed. */
  #backoffMs(tried: ReadonlySet<string>, failures: number): number {
    const { endpoints, prng } = this.#options;
    const { length: members } = endpoints.urls;
    return tried.size < members ? 0 : backoffDelayMs(CALL_BACKOFF, Math.floor(failures / members), prng);
  }

  /** Never rejects. */
  async #attempt(state: CallState, endpoint: string, urgent: boolean): Promise<Attempt> {
    const { login } = this.#options;
    try {
      const token = await login?.token();
      const outcome = await this.#send(state, endpoint, token, urgent);
      // A request with a rejected token had no effect, so it is safe to resend with a new token.
      if (outcome.ok || !login?.refused(token, outcome.error.status)) return outcome;
      return await this.#send(state, endpoint, await login.token(), urgent);
    } catch (thrown) {
      // The login has failed, so the request had no effect.
      return { ok: false, endpoint, error: toMusterError(thrown), maybeSent: false, pauseMs: 0 };
    }
  }

  async #send(
    { spec, deadlineMs, callSignal }: CallState,
    endpoint: string,
    token: string | undefined,
    urgent: boolean,
  ): Promise<Attempt> {
    const { clock, transport, endpoints, headers } = this.#options;
    const leftMs = Math.max(1, Math.ceil(deadlineMs - clock.nowMs()));
    try {
      const response = await transport.request({
        method: spec.method,
        url: endpoint + spec.path,
        headers: {
          ...headers,
          'x-timeout': `${Math.min(SERVER_TIMEOUT_MAX_MS, leftMs)}ms`,
          ...spec.headers,
          ...(token !== undefined && { authorization: `Bearer ${token}` }),
        },
        ...(spec.body !== undefined && { body: spec.body }),
        signal: callSignal,
        urgent,
      });
      return this.#checkResponse(spec, endpoint, response);
    } catch (thrown) {
      if (!callSignal.aborted) endpoints.failed(endpoint);
      return failedAttempt(thrown, endpoint);
    }
  }

  #checkResponse(spec: CallSpec, endpoint: string, response: HttpResponse): Attempt {
    const { endpoints } = this.#options;
    const { status } = response;
    const isOk = (status >= 200 && status < 300) || status === 304;
    const problem = isOk ? undefined : parseProblem(utf8Text(response.body));
    const isNotMember = isOk ? !isSuccessOfMember(spec, response) : status === 404 && !problem?.code;
    if (status >= 500 || isNotMember) endpoints.failed(endpoint);
    else endpoints.succeeded(endpoint);
    if (isOk ? !isNotMember : spec.accept?.includes(problem?.code as MusterErrorCode))
      return { ok: true, endpoint, response };
    const details = isNotMember
      ? {
          title: `${endpoint} answers ${status}, but not as a member: check endpoints and the routes of any proxy`,
        }
      : // A member refuses a host name in plain text, which names the flag.
        { ...(status === 421 && { title: utf8Text(response.body).trim() }), ...problem };
    const error = MusterError.fromProblem(details, status, endpoint, codeOfStatus(status));
    return {
      ok: false,
      endpoint,
      error,
      maybeSent: response.status !== REQUEST_TIMEOUT,
      // Only a 429 sets the pause. A 503 during an election is retried sooner, with the normal backoff.
      pauseMs: error.retryable && error.status === 429 ? retryAfterMs(response) : 0,
    };
  }

  #throwIfEnded({ method, path }: CallSpec, signal: AbortSignal | undefined, inDoubt = false): void {
    if (signal?.aborted) throw markAmbiguous(abortedError(signal), inDoubt);
    if (this.#closed) {
      const text = `${method} ${path}: the client was closed. Is an await missing?`;
      throw markAmbiguous(new MusterError('CLOSED', text), inDoubt);
    }
  }
}

/** A stale endpoint or a wrong route may lead to a server that agrees to everything. */
function isSuccessOfMember({ lacksRevision }: CallSpec, response: HttpResponse): boolean {
  if (response.header('x-store-revision')) return true;
  if (!lacksRevision) return false;

  const hasNoContent = response.status === 204 || response.status === 304;
  const isLayerText = Boolean(response.header('muster-config-version'));
  return hasNoContent || isLayerText || isJsonResponse(response);
}

export function isJsonResponse(response: HttpResponse): boolean {
  return response.header('content-type')?.includes('json') ?? false;
}

/** Resolves with the first attempt to finish, or with `undefined` after `waitMs` or when the call ends. */
async function firstToFinish(
  clock: Clock,
  attempts: Iterable<PendingAttempt>,
  waitMs: number,
  callSignal: AbortSignal,
): Promise<Awaited<PendingAttempt> | undefined> {
  const known = new AbortController();
  const timeout = sleep(clock, waitMs, AbortSignal.any([known.signal, callSignal]));
  try {
    return await Promise.race([...attempts, timeout.then(() => undefined)]);
  } finally {
    known.abort(0);
  }
}

/** Returns the error marked as `ambiguous`, unless `inDoubt` is false. */
function markAmbiguous(error: MusterError, inDoubt = true): MusterError {
  if (error.ambiguous || !inDoubt) return error;
  const { code, message, cause } = error;
  const options = { ...error, ambiguous: true, ...(cause !== undefined && { cause }) };
  return new MusterError(code, `${message} (the write may have been carried out)`, options);
}

function deadlineError({ repeat, timeoutMs }: CallState, inFlight: readonly string[]): MusterError {
  const [endpoint] = inFlight;
  const text = `no answer from ${inFlight.join(', ')} within ${Math.round(timeoutMs)} ms`;
  const error = new MusterError('DEADLINE', text, { retryable: true, ...(endpoint && { endpoint }) });
  return markAmbiguous(error, repeat !== 'safe');
}

/** Starts another round over the members, skipping those that still have an attempt in flight. */
function startRound(tried: Set<string>, inFlight: ReadonlyMap<PendingAttempt, string>): void {
  tried.clear();
  for (const endpoint of inFlight.values()) tried.add(endpoint);
}

/** Parses the body as JSON. Its shape is checked by the contract's tests, not at run time. */
export function parseJsonBody<T>(response: HttpResponse): T {
  try {
    return JSON.parse(utf8Text(response.body)) as T;
  } catch (cause) {
    throw new MusterError('BAD_RESPONSE', 'expected a JSON body', { status: response.status, cause });
  }
}

/** Reads a JSON resource, with retries. */
export async function getJson<T>(client: RestClient, path: string, options?: CallOptions): Promise<T> {
  return parseJsonBody<T>(
    await client.call({ method: 'GET', path, headers: ACCEPT_JSON, repeat: 'safe' }, options),
  );
}

/** Derives an error code for a response that has none, such as one from a proxy. */
function codeOfStatus(status: number): MusterErrorCode {
  if (status < 300) return 'BAD_RESPONSE';
  if (status === 404) return 'NOT_FOUND';
  if (status === REQUEST_TIMEOUT) return 'CONNECT_FAILED';
  if (status === 412) return 'PRECONDITION_FAILED';
  if (status === 429) return 'RATE_LIMITED';
  if (status === 504) return 'DEADLINE';
  return status >= 500 ? 'INTERNAL' : 'BAD_REQUEST';
}

function failedAttempt(thrown: unknown, endpoint: string): Attempt {
  const sent = thrown instanceof TransportError ? thrown.sent : true;
  const reason = toMusterError(thrown).message;
  const text = sent ? `the connection to ${endpoint} broke` : `cannot connect to ${endpoint}`;
  const error = new MusterError(sent ? 'CONNECTION_LOST' : 'CONNECT_FAILED', `${text}: ${reason}`, {
    retryable: true,
    endpoint,
    cause: thrown,
  });
  return { ok: false, endpoint, error, maybeSent: sent, pauseMs: 0 };
}
