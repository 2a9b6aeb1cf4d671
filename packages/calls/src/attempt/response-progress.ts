import { type CallStatus, GrpcCode, type ReportRow } from '@muster/contract';
import { type HandlerHeaders, MISDIRECTED, readHeader, SERVICE_HEADER } from '../transport/headers.ts';

/** A streamed response or a WebSocket that has lasted this long is a success, however it ends. */
const STREAM_STABLE_MS = 5_000;
/** A part of the body that arrives within this time after the headers counts as sent together with the headers. */
const AT_ONCE_MS = 50;

/** The cause that ended a response before it was complete: the caller cancelled it, a timeout expired, or the connection was cut. */
export type Interruption = 'cancelled' | 'timeout' | 'cut';

/** Responses of these types may be silent for any length of time. */
const STREAM_TYPES =
  /event-stream|ndjson|jsonl|json-seq|stream\+json|stream=|x-mixed-replace|application\/grpc/i;

export const isStreamType = (contentType: string): boolean => STREAM_TYPES.test(contentType);

/** A message of gRPC begins with a flag, and its length in four bytes. */
const GRPC_PREFIX_BYTES = 5;

/** The kinds of body that a rollout tells from all others. */
export type BodyKind = keyof NonNullable<ReportRow['bodies']>;

/** The names of gRPC's statuses, by number. */
export const GRPC_STATUSES = Object.keys(GrpcCode);

/** Servers compress a body once, and a proxy at most once more. */
const CODINGS_MAX = 2;

/** Throws if the head of a response that is no upgrade is not fit to be passed on. The pool then fails the request. */
export function checkHead(status: number, headers: HandlerHeaders): void {
  if (status === 101) throw new Error('the instance switched protocols although no upgrade took place');
  const codings = readHeader(headers, 'content-encoding')?.split(',').length ?? 0;
  if (codings > CODINGS_MAX)
    throw new Error(
      `the instance's response has ${codings} content codings; expected at most ${CODINGS_MAX}`,
    );
}

/** Follows a response from its headers on, to tell how long it takes, and whose fault it is if the response does not complete. */
export class ResponseProgress {
  readonly status: number;
  /** The time from the request to the headers. */
  readonly latencyMs: number;
  readonly #headers: HandlerHeaders;
  readonly #beganMs: number;
  /** The time at which the last part arrived. */
  heardMs: number;
  hasData = false;
  readonly #contentType: string;
  readonly #isGrpc: boolean;
  /** The bytes of a gRPC response so far, and the length that its first message announces. */
  #bytes = 0;
  #messageBytes = 0;
  #completedMs: number | undefined;

  constructor(status: number, headers: HandlerHeaders, sinceMs: number, nowMs: number) {
    this.status = status;
    this.latencyMs = nowMs - sinceMs;
    this.#headers = headers;
    this.#contentType = this.#header('content-type') ?? '';
    this.#isGrpc = /^application\/grpc(?!-)/.test(this.#contentType);
    this.#beganMs = nowMs;
    this.heardMs = nowMs;
  }

  received(nowMs: number, chunk?: Uint8Array): void {
    this.heardMs = nowMs;
    this.hasData = true;
    if (chunk && this.#isGrpc) this.#countGrpcBytes(chunk);
  }

  /** The prefix of the first message may arrive in several chunks. */
  #countGrpcBytes(chunk: Uint8Array): void {
    const before = this.#bytes;
    this.#bytes += chunk.length;
    for (let at = Math.max(1, before); at < Math.min(GRPC_PREFIX_BYTES, this.#bytes); at++)
      this.#messageBytes = 256 * this.#messageBytes + (chunk[at - before] as number);
  }

  completed(nowMs: number): void {
    this.#completedMs = nowMs;
  }

  /** Returns the time from the request to the end of the response, or to `nowMs` if it has not completed. A stream is timed to its headers. */
  measureDurationMs(nowMs: number): number {
    if (this.#isStream) return this.latencyMs;

    // A gRPC call that stays open after one message may be a quiet stream.
    const mayBeStream = this.#isGrpc && this.hasData;
    const endMs = this.#completedMs ?? (mayBeStream ? this.heardMs : nowMs);
    return this.latencyMs + endMs - this.#beganMs;
  }

  /** Only a second message tells a stream of gRPC from a unary call. */
  get #isStream(): boolean {
    if (this.#isGrpc) return this.#bytes > GRPC_PREFIX_BYTES + this.#messageBytes;
    return (
      this.status === 101 ||
      (STREAM_TYPES.test(this.#contentType) && this.#header('content-length') === undefined)
    );
  }

  get bodyKind(): BodyKind | undefined {
    if (this.#completedMs !== undefined && !this.hasData) return 'empty';
    return /^text\/html/i.test(this.#contentType) ? 'html' : undefined;
  }

  /** Returns the status of a response that has ended well. gRPC sends its failures with the HTTP status 200, and without `grpc-status` it has failed. */
  readStatus(trailers: HandlerHeaders): CallStatus {
    const code = readHeader(trailers, 'grpc-status') ?? this.#header('grpc-status');
    if (code === undefined && !this.#isGrpc) return String(this.status);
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
    return this.isWebSocket || STREAM_TYPES.test(this.#contentType);
  }

  /** Whether a part of the body has arrived noticeably later than the headers. */
  get isFlowing(): boolean {
    return this.heardMs - this.#beganMs > AT_ONCE_MS;
  }

  /**
   * Returns the status of a response that did not complete, or `undefined` if that is no fault of the instance. `isPaused` means that
   * the caller was not reading, so the instance could not send more. `hasExpired` means that the deadline of a gRPC call has passed.
   */
  incomplete(
    ending: Interruption,
    isPaused: boolean,
    nowMs: number,
    hasExpired = false,
  ): CallStatus | undefined {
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
  #isEndOfStream(ending: Interruption, flowedMs: number, nowMs: number): boolean {
    const hasLength = this.#header('content-length') !== undefined;
    const isStream = !hasLength && (this.isLabelledStream || flowedMs >= STREAM_STABLE_MS);
    if (!isStream) return false;

    return ending === 'cut' ? nowMs - this.#beganMs >= STREAM_STABLE_MS : this.hasData;
  }

  #header(name: string): string | undefined {
    return readHeader(this.#headers, name);
  }
}
