import type { Clock, Timer } from '@muster/base';

/** If connecting takes longer than this, the request also connects to another instance. RFC 8305 recommends this delay. */
const CONNECT_ATTEMPT_DELAY_MS = 250;

export type CallClock = Pick<Clock, 'nowMs' | 'wallMs' | 'schedule' | 'cancel'>;

/** One call's wait for a connection. The waits of a service form a ring, oldest first. */
export class ConnectWait {
  readonly call: { connectToAnother(): void } | undefined;
  readonly sinceMs: number;
  previous: ConnectWait = this;
  next: ConnectWait = this;

  constructor(call: ConnectWait['call'], sinceMs: number) {
    this.call = call;
    this.sinceMs = sinceMs;
  }

  /** Removes the wait from the ring. Calling `end` again has no effect. */
  end(): void {
    this.previous.next = this.next;
    this.next.previous = this.previous;
    this.previous = this;
    this.next = this;
  }
}

/**
 * Tells calls when they have waited too long for a connection. The calls share one timer, because nearly all calls get a connection at
 * once, and a timer for each call would cost a twentieth of the throughput.
 */
export class ConnectTimer {
  readonly #clock: CallClock;
  readonly #ring = new ConnectWait(undefined, 0);
  #timer: Timer | undefined;

  constructor(clock: CallClock) {
    this.#clock = clock;
  }

  start(call: NonNullable<ConnectWait['call']>, nowMs: number): ConnectWait {
    const wait = new ConnectWait(call, nowMs);
    wait.next = this.#ring;
    wait.previous = this.#ring.previous;
    wait.previous.next = wait;
    this.#ring.previous = wait;

    this.#timer ??= this.#clock.schedule(CONNECT_ATTEMPT_DELAY_MS, this.#fire);
    return wait;
  }

  close(): void {
    if (this.#timer) this.#clock.cancel(this.#timer);
  }

  readonly #fire = (): void => {
    const nowMs = this.#clock.nowMs();
    for (let wait = this.#ring.next; wait.call; wait = this.#ring.next) {
      const leftMs = wait.sinceMs + CONNECT_ATTEMPT_DELAY_MS - nowMs;
      if (leftMs > 0.001) {
        this.#timer = this.#clock.schedule(leftMs, this.#fire);
        return;
      }
      wait.end();
      wait.call.connectToAnother();
    }
    this.#timer = undefined;
  };
}
