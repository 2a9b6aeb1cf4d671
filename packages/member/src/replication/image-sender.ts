import { backoffDelayMs, mark } from '@muster/base';
import type { Message, NodeId, SnapshotMeta } from '@muster/raft';
import type { MemberState } from '../state.ts';
import { decodeRaftMeta } from './raft-meta.ts';

type SnapshotMessage = Message & { readonly type: 'snapshot' };

/** The backoff between attempts to send to one peer. */
const RETRY = { firstMs: 100, maxMs: 10_000 } as const;

/**
 * Sends an image to a peer whose next entries are no longer in the log. The image may be newer than raft asked for, so
 * the message carries the image's own index.
 */
export class ImageSender {
  readonly #member: MemberState;
  readonly #sending = new Set<NodeId>();
  /** Counts consecutive failures per peer. */
  readonly #failures = new Map<NodeId, number>();
  #image: { readonly name: string; readonly meta: SnapshotMeta } | undefined;
  #waiters: ((error: Error | undefined) => void)[] = [];

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Returns the index of the image being sent. Its receiver will need the log entries after it. */
  holdIndex(): number {
    if (this.#sending.size === 0) return Number.POSITIVE_INFINITY;
    return this.#image ? this.#image.meta.index : 0;
  }

  send(message: SnapshotMessage): void {
    const to = message.to;
    if (this.#sending.has(to)) return;
    this.#sending.add(to);
    this.#withImage(message.snapshot.index, (error) => {
      const image = this.#image;
      if (error || !image) return this.#finish(to, error ?? new Error('no image was made'));
      this.#member.options.log('info', 'sending an image', {
        to: to.toString(16),
        index: image.meta.index,
        name: image.name,
      });
      const { transport } = this.#member.options;
      transport.sendImage(to, { ...message, snapshot: image.meta }, image.name, (failure) =>
        this.#finish(to, failure),
      );
    });
  }

  /** Raft retries as soon as it learns of a failure, so the backoff works by delaying the report. */
  #finish(to: NodeId, error: Error | undefined): void {
    const { snapshots, log, clock, prng } = this.#member.options;
    this.#sending.delete(to);
    if (!error) {
      this.#member.counters.imagesSent++;
      this.#failures.delete(to);
      if (this.#image) snapshots.prune(this.#member.limits.imagesKept, this.#image.name);
      return this.#report(to, true);
    }
    mark('member: image-not-sent');
    this.#member.counters.imagesFailed++;
    this.#image = undefined;
    const failures = this.#failures.get(to) ?? 0;
    this.#failures.set(to, failures + 1);
    log('warn', 'sending an image failed', { to: to.toString(16), error: error.message });
    clock.schedule(backoffDelayMs(RETRY, failures, prng), () => this.#report(to, false));
  }

  #report(to: NodeId, ok: boolean): void {
    this.#member.raft.reportSnapshot(to, ok);
    this.#member.wake();
  }

  /** Provides an image at `index` or later. Peers that need one while it is being created share it. */
  #withImage(index: number, done: (error: Error | undefined) => void): void {
    if (this.#image && this.#image.meta.index >= index) return done(undefined);
    this.#waiters.push(done);
    if (this.#waiters.length > 1) {
      mark('member: peers-share-an-image');
      return;
    }
    this.#member.options.snapshots.create((error, image) => {
      if (!error) this.#image = { name: image.name, meta: decodeRaftMeta(image.raftMeta) };
      const waiters = this.#waiters;
      this.#waiters = [];
      for (const waiter of waiters) waiter(error);
    });
  }
}
