import type { BudgetShare } from '@muster/admission';
import { BLOCK_BYTES, takeBuffer } from './buffer-pool.ts';

/**
 * Buffers a body while its reader is paused. The bytes are copied into blocks, because a small view would
 * keep a whole read buffer alive. The blocks are charged to the peer.
 */
export class ReceiveBuffer {
  readonly #share: BudgetShare;
  readonly #blocks: Buffer[] = [];
  /** The bytes in the last block. All others are full. */
  #filled = BLOCK_BYTES;

  constructor(share: BudgetShare) {
    this.#share = share;
  }

  get isEmpty(): boolean {
    return this.#blocks.length === 0;
  }

  push(data: Buffer): void {
    for (let at = 0; at < data.length;) {
      if (this.#filled === BLOCK_BYTES) {
        this.#blocks.push(takeBuffer(BLOCK_BYTES));
        this.#filled = 0;
      }
      const copied = data.copy(this.#blocks.at(-1) as Buffer, this.#filled, at);
      this.#filled += copied;
      at += copied;
    }
    this.#share.hold(this.#blocks.length * BLOCK_BYTES);
  }

  /** Removes and returns the oldest bytes, at most 16 KiB. The caller may recycle them. */
  shift(): Buffer | undefined {
    const block = this.#blocks.shift();
    this.#share.hold(this.#blocks.length * BLOCK_BYTES);
    if (!this.isEmpty) return block;
    const filled = this.#filled;
    this.#filled = BLOCK_BYTES;
    return block?.subarray(0, filled);
  }

  clear(): void {
    this.#blocks.length = 0;
    this.#share.hold(0);
  }
}
