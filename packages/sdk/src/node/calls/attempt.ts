import type { Balancer } from '../../balancer/balancer.ts';
import type { Target } from '../../balancer/target.ts';
import { nodeClock } from '../node-clock.ts';

/** These errors mean that the request is invalid, so a retry on another instance would fail too. */
const OWN_MISTAKES: ReadonlySet<unknown> = new Set([
  'UND_ERR_INVALID_ARG',
  'UND_ERR_NOT_SUPPORTED',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
]);
/** These errors mean that this machine is out of descriptors or ports, so they do not count against the instance. */
const OWN_TROUBLE: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'EADDRNOTAVAIL', 'ENOBUFS']);

/** The call that an attempt belongs to. */
type Owner = {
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
  readonly #sinceMs = nodeClock.nowMs();
  #wasSent = false;
  #hasAnswer = false;

  constructor(balancer: Balancer, target: Target, owner: Owner) {
    this.#balancer = balancer;
    this.#target = target;
    this.#owner = owner;
    target.inFlight++;
  }

  /** Records that the request is being written to a connection. */
  sent(): void {
    this.#wasSent = true;
  }

  answered(status: number): void {
    // An informational response is followed by the final one.
    if (this.#hasAnswer || (status < 200 && status !== 101)) return;
    this.#hasAnswer = true;
    this.#balancer.heard(this.#target, status < 500 ? 'answered' : 'failed', this.#sinceMs);
    this.#owner.settled();
  }

  /** Records that the response is complete. */
  finished(): void {
    this.#target.inFlight--;
  }

  /** Called instead of `finished`. Returns whether the request was retried on another instance. */
  failed(error: unknown, isAborted: boolean): boolean {
    this.#target.inFlight--;
    const code = (error as { code?: unknown } | undefined)?.code;
    const isOwn = isAborted || OWN_MISTAKES.has(code);
    if (isAborted && !this.#hasAnswer) this.#balancer.heard(this.#target, 'aborted', this.#sinceMs);
    if (!isOwn && !OWN_TROUBLE.has(code)) {
      this.#balancer.heard(this.#target, this.#wasSent ? 'failed' : 'unreachable', this.#sinceMs);
    }
    if (!isOwn && !this.#hasAnswer && this.#owner.sendAgain(this.#target, this.#wasSent)) return true;
    this.#owner.settled();
    return false;
  }
}
