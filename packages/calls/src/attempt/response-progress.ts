import { type CallStatus, GrpcCode } from '@muster/contract';
import { MISDIRECTED, type RawHeaders, readHeader, SERVICE_HEADER } from './headers.ts';

/** A streamed response or a WebSocket that has lasted this long is a success, however it ends. */
const STREAM_STABLE_MS = 5_000;
/** A part of the body that arrives within this time after the headers counts as sent together with the headers. */
const AT_ONCE_MS = 50;

/** The cause that ended a response before it was complete: the caller cancelled it, a timeout expired, or the connection was cut. */
export type Ending = 'cancelled' | 'timeout' | 'cut';

/** Responses of these types may be silent for any length of time. */
const STREAM_TYPES =
  /event-stream|ndjson|jsonl|json-seq|stream\+json|stream=|x-mixed-replace|application\/grpc/i;

/** The names of gRPC's statuses, by number. */
export const GRPC_STATUSES = Object.keys(GrpcCode);

/** Servers compress a body once, and a proxy at most once more. */
const CODINGS_MAX = 2;

/** Throws if the head of a response that is no upgrade is not fit to be passed on. The pool then fails the request. */
export function checkHead(status: number, headers: RawHeaders): void {
  if (status === 101) throw new Error('the instance switched protocols although no upgrade took place');
  const codings = readHeader(headers, 'content-encoding')?.split(',').length ?? 0;
  if (codings > CODINGS_MAX)
    throw new Error(
      `the instance's response has ${codings} content codings; expected at most ${CODINGS_MAX}`,
    );
}

/** Follows a response from its headers on, to tell whose fault it is if the response does not complete. */
export class ResponseProgress {
  readonly status: number;
  /** The time from the request to the headers. */
  readonly latencyMs: number;
  readonly #headers: RawHeaders;
  readonly #beganMs: number;
  /** The time at which the last part arrived. */
  heardMs: number;
  hasData = false;

  constructor(status: number, headers: RawHeaders, sinceMs: number, nowMs: number) {
    this.status = status;
    this.latencyMs = nowMs - sinceMs;
    this.#headers = headers;
    this.#beganMs = nowMs;
    this.heardMs = nowMs;
  }

  received(nowMs: number): void {
    this.heardMs = nowMs;
    this.hasData = true;
  }

  /** Returns the status of a response that has ended well. gRPC sends its failures with the HTTP status 200, and without `grpc-status` it has failed. */
  readStatus(trailers: RawHeaders): CallStatus {
    const code = readHeader(trailers, 'grpc-status') ?? this.#header('grpc-status');
    if (code === undefined && !/^application\/grpc(?!-)/.test(this.#header('content-type') ?? ''))
      return String(this.status);
    return GRPC_STATUSES[Number(code)] ?? 'UNKNOWN';
  }

  /** Whether a server of another service has refused the request unread. */
  get isMisdirected(): boolean {
    return this.status === MISDIRECTED && this.#header(SERVICE_HEADER) !== undefined;
  }

  get isEncoded(): boolean {
    return this.#header('content-encoding') !== undefined;
  }

  get isWebSocket(): boolean {
    return this.#header('upgrade')?.toLowerCase() === 'websocket';
  }

  get isLabelledStream(): boolean {
    return this.isWebSocket || STREAM_TYPES.test(this.#header('content-type') ?? '');
  }

  /** Whether a part of the body has arrived noticeably later than the headers. */
  get isFlowing(): boolean {
    return this.heardMs - this.#beganMs > AT_ONCE_MS;
  }

  /**
   * Returns the status of a response that did not complete, or `undefined` if that is no fault of the instance. `isPaused` means that
   * the caller was not reading, so the instance could not send more. `hasExpired` means that the deadline of a gRPC call has passed.
   */
  incomplete(ending: Ending, isPaused: boolean, nowMs: number, hasExpired = false): CallStatus | undefined {
    if (isPaused) return undefined;

    const flowedMs = this.heardMs - this.#beganMs;
    const silentMs = nowMs - this.heardMs;
    if (hasExpired && silentMs > flowedMs) return 'timeout';
    if (this.#isEndOfStream(ending, flowedMs, nowMs)) return undefined;
    if (ending === 'cut') return 'reset';
    if (ending === 'timeout') return silentMs > flowedMs ? 'timeout' : undefined;

    const wasWaiting = silentMs > Math.min(this.latencyMs, AT_ONCE_MS) + flowedMs;
    return wasWaiting ? 'cancelled' : undefined;
  }

  /** The end of a stream is no failure: a caller leaves when it has got enough, and proxies often cut streams that have lasted long. */
  #isEndOfStream(ending: Ending, flowedMs: number, nowMs: number): boolean {
    const hasLength = this.#header('content-length') !== undefined;
    const isStream = !hasLength && (this.isLabelledStream || flowedMs >= STREAM_STABLE_MS);
    if (!isStream) return false;

    return ending === 'cut' ? nowMs - this.#beganMs >= STREAM_STABLE_MS : this.hasData;
  }

  #header(name: string): string | undefined {
    return readHeader(this.#headers, name);
  }
}
