import { backoffDelayMs, type Chance, type Timer } from '@muster/base';
import type { ClientFrame, ServerFrame, SubFrame } from '@muster/contract';
import { closedError, type MusterError, type ProblemLike } from '../core/errors.ts';
import { type ConnectionStatus, Listeners, type Logger, type Off } from '../core/events.ts';
import {
  SOCKET_BACKOFF,
  SOCKET_OPEN_TIMEOUT_MAX_MS,
  SOCKET_OPEN_TIMEOUT_MS,
  SOCKET_STABLE_MS,
  SUBSCRIBE_BACKOFF,
} from '../core/limits.ts';
import type { Endpoints } from './endpoints.ts';
import { type SessionHandlers, type SessionOptions, SocketSession } from './socket-session.ts';
import { type TransportError, UPGRADE } from './transport.ts';

/** A frame that names a subscription. */
export type NamedFrame = Extract<ServerFrame, { readonly id: string }>;

/** What to do after a frame: continue, resubscribe after a backoff, or leave this member. */
export type FrameOutcome = 'ok' | 'again' | { readonly violation: string };

/** A subscription as the connection sees it. It is resubscribed on each new socket. */
export interface Subscriber {
  /** Returns the `sub` frame, or `undefined` to wait for `Attachment.subscribe`. */
  subscribe(id: string, epoch: string): SubFrame | undefined;
  /** `source` is the frame's text, in which long numbers still have their digits. */
  receive(frame: NamedFrame, source: string): FrameOutcome;
  bookmark(rev: number): void;
  /** The socket is gone; `subscribe` follows when there is another. */
  detached(cause: string): void;
  /**
   * The credentials were rejected. A subscriber that already has data keeps retrying, because users and passwords can
   * change.
   */
  refused?(error: MusterError): void;
  /** The client was closed. No other call follows. */
  closed(): void;
}

export type Attachment = {
  /** Sends a frame of this subscription. Without a socket the frame is dropped, because the next `sub` frame supersedes it. */
  send(frame: ClientFrame): void;
  /** Subscribes now if a socket is open and no subscription is active or scheduled. */
  subscribe(): void;
  close(): void;
};

/** The last failure of a socket or of a subscription on it. */
export type SocketFailure = {
  readonly endpoint: string;
  readonly cause: string;
  readonly opened: boolean;
  /** The problem document that the member sent. */
  readonly problem: ProblemLike | undefined;
  readonly unreachable?: TransportError | undefined;
  readonly isLate?: boolean | undefined;
};

type ConnectionOptions = Omit<SessionOptions, 'endpoint' | 'timeoutMs'> & {
  readonly endpoints: Endpoints;
  readonly prng: Chance;
  readonly logger: Logger;
};

type State =
  | { readonly kind: 'idle' }
  | { readonly kind: 'paused' }
  | { readonly kind: 'connecting'; readonly link: SocketSession }
  | { readonly kind: 'open'; readonly link: SocketSession; readonly sinceMs: number }
  /** `link` still delivers; `next` is the socket that will follow it, once it is being opened. */
  | {
      readonly kind: 'draining';
      readonly link: SocketSession;
      readonly sinceMs: number;
      /** Whether `next` may go to the same member. */
      readonly mayStay: boolean;
      next?: SocketSession | undefined;
      timer?: Timer | undefined;
    }
  | {
      readonly kind: 'backoff';
      readonly timer: Timer;
      readonly delayMs: number;
      readonly cause: string;
      end(): void;
    }
  | { readonly kind: 'closed' };

type SubscriberState = {
  id?: string | undefined;
  /** The token that the subscription began with, and with which it ends. The socket may have a newer one. */
  token?: string | undefined;
  timer?: Timer | undefined;
  attempts: number;
  /** Why the server has ended the subscription, until it accepts it again. */
  failure?: SocketFailure | undefined;
};

/**
 * Manages the socket that all subscriptions of a client share. The socket exists only while there are subscriptions.
 * When it is lost, the connection reconnects to any member, one attempt at a time, with full-jitter backoff and no limit on attempts.
 */
export class Connection {
  readonly #options: ConnectionOptions;
  readonly #subscribers = new Map<Subscriber, SubscriberState>();
  readonly #byId = new Map<string, Subscriber>();
  readonly #listeners = new Listeners<ConnectionStatus>();
  #state: State = { kind: 'idle' };
  #attempt = 0;
  /** It grows while attempts time out, or a server with a long queue would work only for clients that have left. */
  #timeoutMs = SOCKET_OPEN_TIMEOUT_MS;
  /** Whether the open socket has delivered data. If so, its loss resets the backoff. */
  #progressed = false;
  /** Whether a member has refused a token since the last welcome. */
  #wasRefused = false;
  /** Whether a socket has ever been full. The log says so once, however many subscriptions wait for room. */
  #wasLimited = false;
  #nextId = 0;
  #revision = 0;
  #lastFailure: SocketFailure | undefined;
  #stopRenewing: Off | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  get status(): ConnectionStatus {
    const state = this.#state;
    switch (state.kind) {
      case 'connecting':
        return { state: 'connecting', endpoint: state.link.endpoint, attempt: this.#attempt };
      case 'open': {
        const { endpoint, welcome } = state.link;
        return { state: 'open', endpoint, revision: this.#revision, epoch: welcome?.epoch ?? '' };
      }
      case 'draining':
        return { state: 'draining', endpoint: state.link.endpoint };
      case 'backoff':
        return { state: 'backoff', attempt: this.#attempt, delayMs: state.delayMs, cause: state.cause };
      default:
        return { state: state.kind };
    }
  }

  /** Whether the next attempt waits for its turn, because other clients of this process are connecting. */
  get isQueued(): boolean {
    return this.#state.kind === 'connecting' && this.#state.link.isQueued;
  }

  /** The number of subscriptions. */
  get size(): number {
    return this.#subscribers.size;
  }

  /** This is `undefined` while the socket and all its subscriptions are healthy. */
  get lastFailure(): SocketFailure | undefined {
    return this.#lastFailure ?? [...this.#subscribers.values()].find(({ failure }) => failure)?.failure;
  }

  onStatus(listener: (status: ConnectionStatus) => void): Off {
    return this.#listeners.add(listener);
  }

  attach(subscriber: Subscriber): Attachment {
    if (this.#state.kind === 'closed') throw closedError('the client');
    this.#subscribers.set(subscriber, { attempts: 0 });
    const link = this.link();
    if (link) this.#subscribe(subscriber, link);
    else if (this.#state.kind === 'idle') this.#dial();
    return {
      send: (frame) => this.#subscribers.get(subscriber)?.id !== undefined && this.link()?.send(frame),
      subscribe: () => {
        const entry = this.#subscribers.get(subscriber);
        const live = this.link();
        if (live && entry?.id === undefined && !entry?.timer) this.#subscribe(subscriber, live);
      },
      close: () => this.#detach(subscriber),
    };
  }

  /** Closes the socket until `resume`. Hidden pages use this. */
  pause(): void {
    if (this.#state.kind === 'closed' || this.#state.kind === 'paused') return;
    this.#closeSockets('paused');
    this.#setState({ kind: 'paused' });
  }

  resume(): void {
    if (this.#state.kind !== 'paused') return;
    this.#setState({ kind: 'idle' });
    this.#attempt = 0;
    if (this.#subscribers.size > 0) this.#dial();
  }

  /** Skips the current backoff, or checks that the socket is alive. Call it when the network may have changed. */
  nudge(): void {
    const state = this.#state;
    if (state.kind === 'backoff') {
      this.#options.clock.cancel(state.timer);
      state.end();
    } else {
      this.link()?.check();
    }
  }

  close(): void {
    if (this.#state.kind === 'closed') return;
    this.#closeSockets('closed');
    this.#setState({ kind: 'closed' });
    const subscribers = [...this.#subscribers.keys()];
    this.#subscribers.clear();
    for (const subscriber of subscribers) subscriber.closed();
    this.#listeners.clear();
  }

  #detach(subscriber: Subscriber): void {
    const entry = this.#subscribers.get(subscriber);
    if (!entry) return;
    this.#subscribers.delete(subscriber);
    if (entry.timer) this.#options.clock.cancel(entry.timer);
    if (entry.id !== undefined) {
      this.#byId.delete(entry.id);
      this.link()?.send({ t: 'unsub', id: entry.id });
    }
    if (this.#subscribers.size > 0 || this.#state.kind === 'closed' || this.#state.kind === 'paused') return;
    this.#closeSockets('idle');
    this.#setState({ kind: 'idle' });
  }

  #dial(avoid = this.#lastFailure?.endpoint ?? ''): void {
    this.#setState({ kind: 'connecting', link: this.#open([avoid]) });
  }

  #open(avoid: readonly string[]): SocketSession {
    const endpoint = this.#options.endpoints.pick(new Set(avoid));
    const handlers: SessionHandlers = {
      onWelcome: () => this.#adopt(link),
      onFrame: (frame, source) => this.#onFrame(link, frame, source),
      onGone: (cause) => this.#onGone(link, cause),
      onRefused: (error) => {
        for (const subscriber of [...this.#subscribers.keys()]) subscriber.refused?.(error);
      },
    };
    const link: SocketSession = new SocketSession(
      { ...this.#options, endpoint, timeoutMs: this.#timeoutMs },
      handlers,
    );
    return link;
  }

  #adopt(link: SocketSession): void {
    const state = this.#state;
    const wanted =
      state.kind === 'connecting' ? state.link : state.kind === 'draining' ? state.next : undefined;
    if (wanted !== link) return;
    const before = this.link();
    this.#options.endpoints.succeeded(link.endpoint);
    this.#revision = link.welcome?.rev ?? 0;
    this.#timeoutMs = SOCKET_OPEN_TIMEOUT_MS;
    this.#progressed = false;
    this.#wasRefused = false;
    this.#lastFailure = undefined;
    link.present(this.#options.login?.latest);
    // A planned move is not reported as a loss. The subscriptions simply resume on the new socket.
    if (before) this.#unbind();
    this.#setState({ kind: 'open', link, sinceMs: this.#options.clock.nowMs() });
    before?.close('moved');
    for (const subscriber of [...this.#subscribers.keys()]) this.#subscribe(subscriber, link);
  }

  #subscribe(subscriber: Subscriber, link: SocketSession): void {
    const entry = this.#subscribers.get(subscriber);
    if (!entry || !link.welcome) return;
    if (entry.timer) this.#options.clock.cancel(entry.timer);
    entry.timer = undefined;
    const id = `s${++this.#nextId}`;
    const frame = subscriber.subscribe(id, link.welcome.epoch);
    if (!frame) return;
    entry.id = id;
    entry.token = link.token;
    this.#byId.set(id, subscriber);
    link.send(frame);
  }

  /** A subscription ends with the token that it began with, so each one resumes from its cursor with the new token. */
  #onToken(): void {
    const link = this.link();
    if (!link) this.nudge();
    if (!link?.present(this.#options.login?.latest)) return;
    this.#lastFailure = undefined;
    for (const subscriber of [...this.#subscribers.keys()]) this.renew(subscriber);
  }

  /** Replaces a subscription by a new one. Without a socket, the next one does that anyway. */
  renew(subscriber: Subscriber): void {
    const entry = this.#subscribers.get(subscriber);
    const link = this.link();
    if (!entry || !link) return;
    const { id } = entry;
    entry.id = undefined;
    // The new subscription comes first, so that a drain or a rollout always finds this client.
    this.#subscribe(subscriber, link);
    if (id === undefined) return;
    this.#byId.delete(id);
    link.send({ t: 'unsub', id });
  }

  #onFrame(link: SocketSession, frame: ServerFrame, source: string): void {
    if (link !== this.link()) return;
    if (frame.t === 'goaway')
      this.#drain(this.#options.prng.float() * frame.afterMs, frame.reason === UPGRADE);
    else if (frame.t === 'err')
      this.#options.logger.warn('the server reports a problem', { ...frame.problem });
    else if (frame.t === 'bm') this.#onBookmark(frame.rev, frame.id);
    else if ('id' in frame) this.#onNamed(link, frame as NamedFrame, source);
  }

  #onBookmark(rev: number, id: string | undefined): void {
    this.#revision = Math.max(this.#revision, rev);
    if (id !== undefined) this.#byId.get(id)?.bookmark(rev);
    else for (const subscriber of [...this.#byId.values()]) subscriber.bookmark(rev);
  }

  #onNamed(link: SocketSession, frame: NamedFrame, source: string): void {
    const subscriber = this.#byId.get(frame.id);
    const entry = subscriber && this.#subscribers.get(subscriber);
    if (!entry) return;
    const isData = frame.t === 'ev' || frame.t === 'snap' || frame.t === 'config';
    if (isData) this.#revision = Math.max(this.#revision, frame.rev);
    const problem = frame.t === 'end' ? frame.problem : undefined;
    if (problem && this.#options.login?.refused(entry.token, problem.status))
      return this.#resubscribe(subscriber, entry, link, true);
    const verdict = subscriber.receive(frame, source);
    // The frame may have closed the subscriber.
    if (!this.#subscribers.has(subscriber)) return;
    if (verdict === 'ok') {
      entry.failure = undefined;
      if (isData || frame.t === 'cluster') entry.attempts = 0;
      if (isData) {
        this.#progressed = true;
        this.#lastFailure = undefined;
      }
    } else if (verdict === 'again') {
      if (problem?.code === 'RATE_LIMITED' && !this.#wasLimited) {
        this.#wasLimited = true;
        this.#options.logger.warn('the server reports a problem', { ...problem });
      }
      this.#lastFailure = { endpoint: link.endpoint, cause: 'the watch was ended', opened: true, problem };
      entry.failure = this.#lastFailure;
      this.#resubscribe(subscriber, entry, link, false, problem?.retryAfterMs);
      // A 503 means that the member is cut off from its cluster, which affects all subscriptions.
      if (problem?.status === 503) this.failOver(link);
    } else {
      this.#options.logger.warn('leaving a member that breaks the protocol', {
        endpoint: link.endpoint,
        violation: verdict.violation,
      });
      link.fail(verdict.violation);
    }
  }

  /** Resubscribes after a pause. A login follows the pause, because any change of users or roles ends a JWT. */
  #resubscribe(
    subscriber: Subscriber,
    entry: SubscriberState,
    link: SocketSession,
    needsLogin: boolean,
    retryAfterMs = 0,
  ): void {
    const { clock, prng } = this.#options;
    const id = entry.id as string;
    this.#byId.delete(id);
    entry.id = undefined;
    link.send({ t: 'unsub', id });
    const subscribe = (error?: MusterError): void => {
      if (entry.timer !== timer) return;
      if (error) {
        const cause = `login failed: ${error.message}`;
        // A new password has ended all subscriptions, so the socket as a whole retries, and warns that it does.
        if (error.status === 401) {
          subscriber.refused?.(error);
          link.problem = error.problem;
          return link.fail(cause);
        }
        this.#lastFailure = { endpoint: link.endpoint, cause, opened: true, problem: error.problem };
        subscriber.detached(cause);
      }
      this.#subscribe(subscriber, link);
    };
    const backoffMs = backoffDelayMs(SUBSCRIBE_BACKOFF, entry.attempts++, prng);
    const delayMs = backoffMs + (retryAfterMs && retryAfterMs * (1 + prng.float()));
    // The loss of the link clears this timer.
    const timer = clock.schedule(delayMs, () =>
      needsLogin ? link.authorize().then(subscribe, subscribe) : subscribe(),
    );
    entry.timer = timer;
  }

  /** Leaves a member that cannot serve. A single endpoint is dialled again, because it may be a load balancer. */
  failOver(link: SocketSession): void {
    const { endpoints, prng } = this.#options;
    const state = this.#state;
    if (state.kind !== 'open') return;
    endpoints.failed(link.endpoint);
    this.#countLoss(state.sinceMs);
    const delayMs = this.#attempt === 0 ? 0 : backoffDelayMs(SUBSCRIBE_BACKOFF, this.#attempt - 1, prng);
    this.#drain(delayMs);
  }

  /** Resets the backoff if the socket delivered data or stayed open for a while, and increases it otherwise. */
  #countLoss(sinceMs: number): void {
    const wasStable = this.#progressed || this.#options.clock.nowMs() - sinceMs >= SOCKET_STABLE_MS;
    this.#attempt = wasStable ? 0 : this.#attempt + 1;
  }

  /** Opens the next socket before closing the current one, so that delivery does not pause. */
  #drain(delayMs: number, mayStay = false): void {
    const state = this.#state;
    if (state.kind !== 'open') return;
    const { link, sinceMs } = state;
    this.#setState({ kind: 'draining', link, sinceMs, mayStay });
    this.#openNext(delayMs);
  }

  #openNext(delayMs: number): void {
    const state = this.#state;
    if (state.kind !== 'draining') return;
    state.timer = this.#options.clock.schedule(delayMs, () => {
      if (this.#state !== state) return;
      state.timer = undefined;
      state.next = this.#open(state.mayStay ? [] : [state.link.endpoint]);
    });
  }

  #onGone(link: SocketSession, cause: string): void {
    const { clock, endpoints, prng, login } = this.#options;
    const state = this.#state;
    const { endpoint, opened, problem, unreachable, isLate } = link;
    this.#lastFailure = { endpoint, cause, opened, problem, unreachable, isLate };
    if (isLate) this.#timeoutMs = Math.min(2 * this.#timeoutMs, SOCKET_OPEN_TIMEOUT_MAX_MS);
    if (state.kind === 'draining' && link === state.next) {
      endpoints.failed(endpoint);
      state.next = undefined;
      this.#openNext(backoffDelayMs(SOCKET_BACKOFF, this.#attempt++, prng));
      return;
    }
    if (state.kind === 'draining' && link === state.link) {
      this.#unbind(cause);
      if (state.timer) clock.cancel(state.timer);
      if (state.next) this.#setState({ kind: 'connecting', link: state.next });
      else this.#dial();
      return;
    }
    if ((state.kind !== 'open' && state.kind !== 'connecting') || state.link !== link) return;
    // A restarted member has forgotten its tokens. It is back, so it gets the login, and without a second long backoff.
    const isFirstRefusal = problem?.status === 401 && !this.#wasRefused;
    this.#wasRefused ||= isFirstRefusal;
    if (isFirstRefusal) endpoints.succeeded(endpoint);
    else endpoints.failed(endpoint);
    if (state.kind === 'open') this.#countLoss(state.sinceMs);
    else this.#attempt++;
    this.#unbind(`${endpoint}: ${cause}`);
    // An attempt that has timed out has waited long enough, and the next member may be well.
    const attempt = isFirstRefusal || isLate ? 0 : Math.max(0, this.#attempt - 1);
    const delayMs = backoffDelayMs(SOCKET_BACKOFF, attempt, prng);
    const dial = () => this.#state === waiting && this.#dial(isFirstRefusal ? '' : endpoint);
    // The login comes first, so that the socket can take over its connection.
    const end = () => (isFirstRefusal && login ? login.token(true).then(dial, dial) : dial());
    const waiting: State = { kind: 'backoff', timer: clock.schedule(delayMs, end), delayMs, cause, end };
    this.#setState(waiting);
  }

  /** Detaches all subscriptions from the socket. A planned move gives no `cause`, and subscribers are not notified of it. */
  #unbind(cause?: string): void {
    this.#byId.clear();
    for (const [subscriber, entry] of [...this.#subscribers]) {
      const { id, timer } = entry;
      if (timer) this.#options.clock.cancel(timer);
      entry.timer = undefined;
      // A subscriber that waits for another token has not been told of an interruption yet.
      if (cause !== undefined && (id !== undefined || timer)) subscriber.detached(cause);
      entry.id = undefined;
    }
  }

  #closeSockets(cause: string): void {
    const state = this.#state;
    if (state.kind === 'backoff') this.#options.clock.cancel(state.timer);
    if (state.kind === 'draining') {
      if (state.timer) this.#options.clock.cancel(state.timer);
      state.next?.close();
    }
    if ('link' in state) state.link.close(cause);
    this.#unbind(cause);
  }

  /** Returns the socket that delivers at present. */
  link(): SocketSession | undefined {
    const state = this.#state;
    return state.kind === 'open' || state.kind === 'draining' ? state.link : undefined;
  }

  #setState(state: State): void {
    this.#state = state;
    // Without a socket or the wish for one, no token is needed.
    if ('link' in state) this.#stopRenewing ??= this.#options.login?.keepFresh?.(() => this.#onToken());
    else if (state.kind !== 'backoff') this.#stopRenewing = void this.#stopRenewing?.();
    this.#listeners.emit(this.status);
  }
}
