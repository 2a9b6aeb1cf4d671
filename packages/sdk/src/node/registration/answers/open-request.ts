/** Decides with which status a server's answer counts, and when. The statuses are those that a caller would report. */
import { BODY_MAX_MS, type BodyKind, isStreamType, LONG_MS, MISDIRECTED } from '@muster/calls';
import { type CallStatus, classifyStatus } from '@muster/contract';
import type { Answer } from './answer.ts';
import type { Tally } from './instance-counter.ts';

/** A request that a server of another service has refused is no business of this one. */
const REFUSED = String(MISDIRECTED);

export class OpenRequest {
  readonly #answer: Answer;
  readonly #operation: string;
  readonly #tallies: readonly Tally[];
  readonly #sinceMs = performance.now();
  #isPending = false;
  #isCounted = false;

  /** The request counts in each of the `tallies`, of which there is at least one. */
  constructor(answer: Answer, operation: string, tallies: readonly Tally[]) {
    this.#answer = answer;
    this.#operation = operation;
    this.#tallies = tallies;
  }

  /** Call this once the server's listeners have had the request. */
  follow(): void {
    if (this.#answer.isComplete) return this.#end();

    const unwatch = (this.#tallies[0] as Tally).meter.watch(() => this.#reportIfLong());
    this.#answer.onEnd(() => {
      unwatch();
      this.#end();
    });
  }

  #end(): void {
    const answer = this.#answer;
    const { status } = answer;
    const latencyMs = performance.now() - this.#sinceMs;
    if (status === undefined || !answer.isComplete) return this.#count(this.#judgeCut());
    if (status !== '200') return this.#count(status, latencyMs);

    const { contentType } = answer;
    if (isStreamType(contentType)) return this.#count(status);
    this.#count(status, latencyMs, answer.hasData ? findKind(contentType) : 'empty');
  }

  /** A client leaves a stream when it has got enough, and an error as soon as it has the status. */
  #judgeCut(): CallStatus {
    const { status, contentType, hasClientLeft } = this.#answer;
    if (!hasClientLeft) return 'reset';
    if (status === undefined) return 'cancelled';
    return isStreamType(contentType) || classifyStatus(status) !== 'success' ? status : 'cancelled';
  }

  /** Counts a stream without waiting for its end, and shows a request that hangs. Returns whether the request has been counted. */
  #reportIfLong(): boolean {
    const waitedMs = performance.now() - this.#sinceMs;
    if (waitedMs < LONG_MS) return false;

    const { status, contentType, hasData, isCut } = this.#answer;
    const isStream = isStreamType(contentType) || (hasData && waitedMs >= BODY_MAX_MS);
    // Node does not close the response to a pipelined request that has never had the socket.
    if (isCut) this.#end();
    else if (status !== undefined && isStream) this.#count(status);
    else if (!hasData && !this.#isPending) this.#count('pending');
    return this.#isCounted;
  }

  #count(status: CallStatus, latencyMs?: number, body?: BodyKind): void {
    if (this.#isCounted) return;
    this.#isPending = status === 'pending';
    this.#isCounted = !this.#isPending;
    if (status === REFUSED) return;

    for (const tally of this.#tallies) tally.count(this.#operation, status, latencyMs, body);
  }
}

const findKind = (contentType: string): BodyKind | undefined =>
  contentType.startsWith('text/html') ? 'html' : undefined;
