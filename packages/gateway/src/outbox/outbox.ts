/**
 * Batches writes to sockets. Sockets that get the same pieces (by identity) in the same order share the framed bytes,
 * so an event for a thousand sockets is copied once, not a thousand times.
 */
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import type { BudgetShare, ClientId, MemoryBudget } from '@muster/admission';
import type { Clock } from '@muster/base';
import { type Framing, joined, measurePiece, type Piece } from './framing.ts';

/** A sequence of pieces, stored as a node in a prefix tree. */
class Run {
  readonly size: number;
  /** The number of outboxes that write this run in the current flush and share the charge for it. */
  takers = 0;
  readonly #before: Run | undefined;
  readonly #piece: Piece | undefined;
  /** Most runs have only one successor, which needs no map. */
  #nextPiece: Piece | undefined;
  #next: Run | undefined;
  #others: Map<Piece, Run> | undefined;
  #buffers: readonly Buffer[] | undefined;

  constructor(before?: Run, piece?: Piece) {
    this.#before = before;
    this.#piece = piece;
    this.size = (before?.size ?? 0) + (piece === undefined ? 0 : measurePiece(piece));
  }

  with(piece: Piece): Run {
    if (this.#nextPiece === piece) return this.#next as Run;
    if (!this.#nextPiece) {
      this.#nextPiece = piece;
      this.#next = new Run(this, piece);
      return this.#next;
    }
    this.#others ??= new Map();
    let next = this.#others.get(piece);
    if (!next) {
      next = new Run(this, piece);
      this.#others.set(piece, next);
    }
    return next;
  }

  /** The result is cached, so all callers must pass the same framing. */
  buffers(framing: Framing): readonly Buffer[] {
    if (!this.#buffers) {
      const pieces: Piece[] = [];
      for (let run: Run | undefined = this; run !== undefined; run = run.#before) {
        if (run.#piece) pieces.push(run.#piece);
      }
      this.#buffers = framing(pieces.reverse(), this.size);
    }
    return this.#buffers;
  }
}

const PAUSE_MS_MAX = 5;
/** Timers cannot wait for less. */
const PAUSE_MS_MIN = 1;
/** This gives a proxy time to read the previous write. */
const APART_MS = 2;

/**
 * Flushes the outboxes of all sockets of one kind together. A slow flush is followed by a pause of the same length, up
 * to `PAUSE_MS_MAX`. That leaves time for other work and batches more into each write.
 */
export class Outboxes {
  readonly #clock: Clock;
  /** @internal */
  readonly framing: Framing;
  /** @internal */
  root = new Run();
  #waiting: Outbox[] = [];
  #pausedUntilMs = 0;

  constructor(clock: Clock, framing: Framing = joined) {
    this.#clock = clock;
    this.framing = framing;
  }

  /** @internal */
  enlist(outbox: Outbox): void {
    if (this.#waiting.push(outbox) > 1) return;
    const pauseMs = this.#pausedUntilMs - this.#clock.nowMs();
    if (pauseMs < PAUSE_MS_MIN) this.#clock.defer(() => this.#flush());
    else this.#clock.schedule(pauseMs, () => this.#flush());
  }

  /** @internal */
  later(run: () => void): void {
    this.#clock.schedule(APART_MS, () => {
      run();
      // No flush is due that would drop the pieces of a stream that has ended or is quiet.
      if (this.#waiting.length === 0) this.root = new Run();
    });
  }

  #flush(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.root = new Run();
    const startMs = this.#clock.nowMs();
    for (const outbox of waiting) outbox.announce();
    for (const outbox of waiting) outbox.flush();
    const endMs = this.#clock.nowMs();
    this.#pausedUntilMs = endMs + Math.min(endMs - startMs, PAUSE_MS_MAX);
  }
}

type OutboxOptions = {
  /** `hasRoom` is false from this size on. It is raised to the target's high-water mark if that is larger. */
  readonly limitBytes: number;
  /** Called when there is room again after `hasRoom` was false, and never from inside a push. */
  readonly onRoom: () => void;
  /** Returns false if a writable target must get no more data, such as a WebSocket after its close frame. */
  readonly isOpen?: () => boolean;
  /** The budget that unsent bytes are charged to. If it evicts this client, the target is destroyed. */
  readonly client?: { readonly budget: MemoryBudget; readonly clientId: ClientId };
};

/** Queues one socket's output for the next flush: control frames first, then the pieces in order. */
export class Outbox {
  readonly #shared: Outboxes;
  readonly #target: Writable;
  readonly #options: OutboxOptions;
  readonly #limitBytes: number;
  readonly #share: BudgetShare | undefined;
  /** Bytes written since the target last drained. Shared bytes are divided among their outboxes. */
  #owedBytes = 0;
  #control: Buffer[] = [];
  #controlBytes = 0;
  #run: Run | undefined;
  #listed = false;
  /** True during the pause after `pushFirst`. */
  #isApart = false;
  /** `hasRoom` has returned false, so `onRoom` is due. */
  #refused = false;
  #awaitsDrain = false;

  /** Other code may also write to `target`, but only whole frames. */
  constructor(shared: Outboxes, target: Writable, options: OutboxOptions) {
    this.#shared = shared;
    this.#target = target;
    this.#options = options;
    this.#limitBytes = Math.max(options.limitBytes, target.writableHighWaterMark);
    const { client } = options;
    this.#share = client?.budget.share(client.clientId, () => target.destroy());
  }

  get hasRoom(): boolean {
    if (this.bufferedBytes < this.#limit) return true;
    this.#refused = true;
    // A scheduled flush checks for room itself.
    if (!this.#listed) this.#awaitDrain();
    return false;
  }

  get #limit(): number {
    return this.#share?.crowded === true ? this.#target.writableHighWaterMark : this.#limitBytes;
  }

  /** Bytes queued here (without framing) and in the target. */
  get bufferedBytes(): number {
    return this.#target.writableLength + this.#controlBytes + (this.#run?.size ?? 0);
  }

  push(piece: Piece): void {
    this.#run = (this.#run ?? this.#shared.root).with(piece);
    this.#enlist();
  }

  /**
   * Sends the first piece at once and delays the following ones briefly. A proxy merges what it reads together into one
   * chunk, and some clients parse only one message per chunk.
   */
  pushFirst(piece: Piece): void {
    this.#run = this.#shared.root.with(piece);
    this.flush();
    this.#isApart = true;
    this.#shared.later(() => {
      this.#isApart = false;
      if (this.#run !== undefined || this.#control.length > 0) this.#enlist();
    });
  }

  /** Queues a complete frame ahead of all pieces. */
  pushControl(frame: Buffer): void {
    this.#control.push(frame);
    this.#controlBytes += frame.length;
    this.#enlist();
  }

  /** @internal Called on all outboxes of a flush before any of them writes. */
  announce(): void {
    if (this.#run !== undefined) this.#run.takers++;
  }

  flush(): void {
    this.#listed = false;
    const control = this.#control;
    const run = this.#run;
    this.#run = undefined;
    if (control.length > 0) {
      this.#control = [];
      this.#controlBytes = 0;
      this.#write(joined(control));
    }
    if (run) {
      this.#owedBytes += run.size / Math.max(1, run.takers);
      this.#write(run.buffers(this.#shared.framing));
    }
    this.#count();
    this.#maybeRoom();
  }

  /** Charges the client if the kernel did not accept the write at once. */
  #count(): void {
    const target = this.#target;
    if (this.#share === undefined || !target.writableNeedDrain || target.destroyed) {
      this.#owedBytes = 0;
      return;
    }
    this.#awaitDrain();
    this.#share.hold(Math.ceil(this.#owedBytes));
  }

  #write(buffers: readonly Buffer[]): void {
    const target = this.#target;
    // Only sockets are corked: an HTTP response would merge corked writes into one chunk.
    const corked = buffers.length > 1 && target instanceof Socket;
    if (corked) target.cork();
    for (const buffer of buffers) if (this.#isOpen()) target.write(buffer);
    if (corked) target.uncork();
  }

  #isOpen(): boolean {
    const target = this.#target;
    return target.writable && !target.destroyed && (this.#options.isOpen?.() ?? true);
  }

  #maybeRoom(): void {
    if (!this.#refused) return;
    // No `drain` event follows a write that the kernel accepted in full.
    if (this.#target.writableNeedDrain) {
      this.#awaitDrain();
      return;
    }
    if (this.bufferedBytes >= this.#limit) return;
    this.#refused = false;
    this.#options.onRoom();
  }

  /** Removes its listeners afterwards, because the target may outlive this outbox. */
  #awaitDrain(): void {
    if (this.#awaitsDrain) return;
    this.#awaitsDrain = true;
    const target = this.#target;
    const settle = (): void => {
      target.off('drain', settle);
      target.off('close', settle);
      this.#awaitsDrain = false;
      this.#owedBytes = 0;
      this.#share?.hold(0);
      if (!target.destroyed) this.#maybeRoom();
    };
    target.on('drain', settle);
    target.on('close', settle);
  }

  #enlist(): void {
    if (this.#listed || this.#isApart) return;
    this.#listed = true;
    this.#shared.enlist(this);
  }
}
