import type { Socket } from 'node:net';
import type { Balancer } from '../../balancer/balancer.ts';
import type { Outcome, Target } from '../../balancer/target.ts';
import { nodeClock } from '../node-clock.ts';
import type { Decoding } from './decoding.ts';
import { type Ending, type ResponseHeaders, ResponseProgress } from './response-progress.ts';

/** These errors mean that the request is invalid, so a retry on another instance would fail too. */
const OWN_MISTAKES: ReadonlySet<unknown> = new Set([
  'UND_ERR_INVALID_ARG',
  'UND_ERR_NOT_SUPPORTED',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
]);
/** While a request is being sent, errors with these names come from a body that cannot be encoded or read. */
const BODY_MISTAKES: ReadonlySet<unknown> = new Set(['TypeError', 'NotReadableError']);
/**
 * These errors mean that this machine is out of descriptors or buffers, so they do not count against the instance.
 * EADDRNOTAVAIL does count, because it depends on the destination: there is no local address or port for it.
 */
const OWN_TROUBLE: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'ENOBUFS']);
/** The codes of undici's `bodyTimeout`, and of the timeouts of libraries such as axios. */
const TIMEOUTS: ReadonlySet<unknown> = new Set(['UND_ERR_BODY_TIMEOUT', 'ETIMEDOUT']);

/** The call that an attempt belongs to. */
type Owner = {
  /** The source of the request's body has failed, for example because it is an upload that was abandoned. */
  readonly hasBodyFailed: boolean;
  /**
   * Called after a failure without a response. Returns whether the request was retried, in which case the error is not
   * reported.
   */
  sendAgain(failed: Target, wasSent: boolean): boolean;
  /** Called when no further attempt can follow. */
  settled(): void;
};

/** One request to one instance. It reports its outcome to the balancer. */
export class Attempt {
  readonly #balancer: Balancer;
  readonly #target: Target;
  readonly #owner: Owner;
  readonly #decoding: Decoding | undefined;
  readonly #sinceMs = nodeClock.nowMs();
  #wasSent = false;
  #response: ResponseProgress | undefined;

  constructor(balancer: Balancer, target: Target, owner: Owner, decoding?: Decoding) {
    this.#balancer = balancer;
    this.#target = target;
    this.#owner = owner;
    this.#decoding = decoding;
    target.inFlight++;
  }

  /** Records that the request is being written to a connection. */
  sent(): void {
    this.#wasSent = true;
  }

  answered(status: number, headers: ResponseHeaders): void {
    // An informational response is followed by the final one.
    if (this.#response || (status < 200 && status !== 101)) return;
    this.#response = new ResponseProgress(status, headers, this.#sinceMs, nodeClock.nowMs());
    this.#balancer.heard(this.#target, status < 500 ? 'began' : 'failed', this.#sinceMs);
    this.#owner.settled();
  }

  /** Records that a part of the body has arrived. */
  received(): void {
    this.#response?.received(nodeClock.nowMs());
  }

  /** Records that the response is complete. */
  finished(): void {
    this.#target.inFlight--;
    this.#ended(this.#response?.complete);
  }

  /** An upgraded connection counts as a request in flight until it closes. */
  upgraded(status: number, headers: ResponseHeaders, socket: Socket): void {
    this.answered(status, headers);
    const read = socket.bytesRead - socket.readableLength;
    const written = socket.bytesWritten;
    let isEndedByInstance = false;
    socket.prependOnceListener('end', () => {
      isEndedByInstance = !socket.writableEnded;
    });
    socket.once('close', () => {
      const isReset = (socket.errored as { code?: unknown } | null)?.code === 'ECONNRESET';
      // A WebSocket that closes in order carries a frame in each direction.
      const isOneWay = socket.bytesRead === read || socket.bytesWritten === written;
      if (this.#response?.isWebSocket && isOneWay && (isEndedByInstance || isReset))
        this.failed(null, false, false);
      else this.finished();
    });
  }

  /**
   * Called instead of `finished`. `isPaused` means that the caller was not reading the body. Returns whether the request
   * was retried on another instance.
   */
  failed(error: unknown, isAborted: boolean, isPaused: boolean): boolean {
    this.#target.inFlight--;
    const { code, name } = (error ?? {}) as { code?: unknown; name?: unknown };
    // Every failure to connect has a code. A `URIError` comes from encoding the query.
    const isMalformed = this.#wasSent
      ? !this.#response && BODY_MISTAKES.has(name)
      : code === undefined || name === 'URIError';
    const isOwn = isAborted || isMalformed || OWN_MISTAKES.has(code) || this.#owner.hasBodyFailed;
    if (this.#response) {
      const isTimeout = name === 'TimeoutError' || TIMEOUTS.has(code);
      const ending: Ending = isTimeout ? 'timeout' : isOwn || OWN_TROUBLE.has(code) ? 'cancelled' : 'cut';
      this.#ended(this.#response.incomplete(ending, isPaused, nodeClock.nowMs()));
      return false;
    }
    if (isAborted) this.#balancer.heard(this.#target, 'aborted', this.#sinceMs);
    if (!isOwn && !OWN_TROUBLE.has(code)) {
      this.#balancer.heard(this.#target, this.#wasSent ? 'failed' : 'unreachable', this.#sinceMs);
    }
    if (!isOwn && this.#owner.sendAgain(this.#target, this.#wasSent)) return true;
    this.#owner.settled();
    return false;
  }

  #ended(outcome: Outcome | undefined): void {
    // A status of 500 or above has been counted already.
    if (!outcome || !this.#response || this.#response.status >= 500) return;
    const { latencyMs, status } = this.#response;
    const tell = (heard: Outcome) => this.#balancer.heard(this.#target, heard, this.#sinceMs, latencyMs);
    // After a redirect, the body that `fetch` returns is not this one.
    if (this.#decoding && outcome !== 'broken' && status < 300 && this.#response.isEncoded) {
      void this.#decoding().then((isCorrupt) => tell(isCorrupt ? 'broken' : outcome));
    } else tell(outcome);
  }
}
