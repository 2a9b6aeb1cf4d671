import type { Clock } from '@muster/base';
import type { SubFrame } from '@muster/contract';
import { closedError, type MusterError } from '../core/errors.ts';
import { BURST_CHANGES, BURST_PAUSE_MS, VIEW_CREDIT, WATCH_CREDIT } from '../core/limits.ts';
import type {
  Attachment,
  Connection,
  FrameOutcome,
  NamedFrame,
  Subscriber,
} from '../transport/connection.ts';
import type { Position } from './cursor.ts';
import {
  type Item,
  type SessionBatch,
  type SessionStatus,
  WatchSession,
  type WatchSessionOptions,
} from './watch-session.ts';

type SubscriptionHandlers<I> = {
  /** Receives a complete batch. The handler must pass it to `consumed` when it is done. */
  onBatch(batch: SessionBatch<I>): void;
  onBookmark?(at: Position): void;
  onRouting?(frame: Extract<NamedFrame, { t: 'routing' }>): void;
  onStatus?(status: SessionStatus, cause: string | undefined): void;
  /** The server refused the subscription. It is retried unless the handler closes it. */
  onFailed(error: MusterError): void;
};

type SubscriptionOptions<I, E> = Omit<WatchSessionOptions<I, E>, 'credit' | 'repair'> & {
  readonly connection: Connection;
  readonly clock: Clock;
  /** Whether to report the difference after a gap. Default: true. */
  readonly repair?: boolean;
};

/** Connects a watch session to the client's socket. It passes outputs to the handlers and sends acknowledgements back. */
export class WatchSubscription<I extends Item, E> implements Subscriber {
  readonly #session: WatchSession<I, E>;
  readonly #handlers: SubscriptionHandlers<I>;
  readonly #clock: Clock;
  readonly #attachment: Attachment;
  /** A view needs only the latest state of each instance, whereas a watch of keys needs every change. */
  readonly #isView: boolean;
  #ack: { at: Position; credit: number; changes: number } | undefined;
  #closed = false;

  constructor(options: SubscriptionOptions<I, E>, handlers: SubscriptionHandlers<I>) {
    this.#handlers = handlers;
    this.#clock = options.clock;
    this.#isView = 'service' in options.selection;
    this.#session = new WatchSession({
      repair: true,
      ...options,
      credit: this.#isView ? VIEW_CREDIT : WATCH_CREDIT,
    });
    this.#attachment = options.connection.attach(this);
  }

  get status(): SessionStatus {
    return this.#session.status;
  }

  /** The number of known items. After a snapshot, that is the whole selection. */
  get size(): number {
    return this.#session.size;
  }

  /** Acknowledges a batch. Acknowledgements made together share one frame. */
  consumed({ at, credit, synced, changes }: SessionBatch<I>): void {
    const isFirst = !this.#ack;
    const ack = (this.#ack ??= { at, credit: 0, changes: 0 });
    ack.at = at;
    ack.credit += credit;
    if (this.#isView && !synced) ack.changes += changes.length;
    if (!isFirst) return;
    const send = (): void => {
      this.#ack = undefined;
      if (this.#closed) return;
      const frame = this.#session.consumed(ack.at, ack.credit);
      if (frame) this.#attachment.send(frame);
      else if (this.#session.status.state === 'detached' && !this.#session.full) this.#attachment.subscribe();
    };
    this.#clock.defer(() =>
      ack.changes < BURST_CHANGES ? send() : this.#clock.schedule(BURST_PAUSE_MS, send),
    );
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#session.end();
    this.#attachment.close();
  }

  subscribe(id: string, epoch: string): SubFrame | undefined {
    // A planned move does not detach the session, and `consumed` subscribes only a detached one.
    const frame = this.#session.full ? void this.#session.detach() : this.#session.subscribe(id, epoch);
    this.#reportStatus();
    // An attempt that ended before its snapshot may have brought rules, and a server is silent about those that are gone.
    if (frame?.snapshot) this.#handlers.onRouting?.({ t: 'routing', id, services: [], replace: true });
    return frame && this.#isView ? { ...frame, coalesce: 'key' } : frame;
  }

  detached(cause: string): void {
    if (this.#closed) return;
    this.#session.detach();
    this.#reportStatus(cause);
  }

  refused(error: MusterError): void {
    if (!this.#session.hasBegun) this.#fail(error);
  }

  closed(): void {
    this.#fail(closedError('the client'));
  }

  #reportStatus(cause?: string): void {
    this.#handlers.onStatus?.(this.#session.status, cause);
  }

  #fail(error: MusterError): void {
    if (this.#closed) return;
    this.close();
    this.#handlers.onFailed(error);
  }

  bookmark(rev: number): void {
    this.#handle(this.#session.bookmark(rev));
  }

  receive(frame: NamedFrame): FrameOutcome {
    if (frame.t === 'routing') this.#handlers.onRouting?.(frame);
    return this.#handle(this.#session.receive(frame as Parameters<WatchSession<I, E>['receive']>[0]));
  }

  #handle(outputs: ReturnType<WatchSession<I, E>['receive']>): FrameOutcome {
    for (const output of outputs) {
      switch (output.type) {
        case 'batch':
          this.#handlers.onBatch(output.batch);
          break;
        case 'bookmark':
          this.#handlers.onBookmark?.(output.at);
          break;
        case 'status':
          this.#reportStatus();
          break;
        case 'violation':
          return { violation: output.detail };
        case 'ended':
          if (output.error.retryable) this.#reportStatus(output.error.message);
          else this.#handlers.onFailed(output.error);
          return 'again';
      }
    }
    return 'ok';
  }
}
