import { equalBytes } from '@muster/base';
import { KvError } from '@muster/contract';
import type { RequestOp, TxnRequest } from '@muster/kv';
import type { EtcdClient } from '../client.ts';
import { Failure } from '../failure.ts';
import { pause } from '../pause.ts';
import type { Marker, MarkerKey } from './marker.ts';

const TRIES_MAX = 20;
const RETRY_MS = 250;

/** Writes operations to the destination together with the marker, so that each is applied once. */
export class ImportTarget {
  readonly #client: EtcdClient;
  readonly #marker: MarkerKey;
  readonly #opsMax: number;
  readonly #signal: AbortSignal;
  /** The destination's revision after the last write. */
  revision = 0;

  constructor(client: EtcdClient, marker: MarkerKey, opsMax: number, signal: AbortSignal) {
    this.#client = client;
    this.#marker = marker;
    this.#opsMax = opsMax;
    this.#signal = signal;
  }

  /** Operations that do not fit into the marker's transaction are written first. Repeating them is harmless. */
  async apply(operations: readonly RequestOp[], marker: Marker): Promise<void> {
    const room = this.#opsMax - 1;
    let from = 0;
    for (; operations.length - from > room; from += room)
      await this.#commit(operations.slice(from, from + room));
    await this.#commit(operations.slice(from), marker);
  }

  /**
   * Writes without waiting for earlier writes; the guard refuses it unless they are applied. Resolves with false if it
   * was refused, is too large for one transaction, or has an unknown outcome. `settle` then finds out.
   */
  async send(operations: readonly RequestOp[], marker: Marker): Promise<boolean> {
    const request = this.#request(operations, marker);
    // The next write's guard expects this marker.
    this.#marker.wrote(this.#marker.encode(marker));
    if (operations.length >= this.#opsMax) return false;
    try {
      const { succeeded, header } = await this.#client.api.txn(request, this.#client.options(this.#signal));
      this.revision = Math.max(this.revision, header.revision ?? 0);
      return succeeded;
    } catch {
      return false;
    }
  }

  /** Returns how many of the markers sent after `before` have been written. */
  async settle(before: Marker, sent: readonly Marker[]): Promise<number> {
    const held = await this.#marker.read(this.#signal);
    const isHeld = (marker: Marker) =>
      held !== undefined && this.#marker.encode(marker).equals(this.#marker.encode(held));
    const at = sent.findLastIndex(isHeld);
    const isUntouched = held === undefined ? before.revision === 0 : isHeld(before);
    if (at < 0 && !isUntouched) throw otherImport();
    return at + 1;
  }

  #request(operations: readonly RequestOp[], marker: Marker | undefined): TxnRequest {
    const { key } = this.#marker;
    const written: RequestOp[] = marker
      ? [{ type: 'put', put: { key, value: this.#marker.encode(marker) } }]
      : [];
    // A source that was imported itself may have a key of this name.
    const others = operations.filter((one) => !isAt(one, key));
    return { compare: [this.#marker.guard()], success: [...others, ...written], failure: [] };
  }

  /** A failure that leaves open whether it was done is settled by reading the marker. */
  async #commit(operations: readonly RequestOp[], marker?: Marker): Promise<void> {
    const next = marker && this.#marker.encode(marker);
    const request = this.#request(operations, marker);
    for (let attempt = 1; ; attempt++) {
      try {
        const { succeeded, header } = await this.#client.api.txn(request, this.#client.options(this.#signal));
        if (!succeeded && !(attempt > 1 && next && (await this.#holds(next)))) {
          throw otherImport();
        }
        this.revision = header.revision ?? this.revision;
        if (next) this.#marker.wrote(next);
        return;
      } catch (error) {
        const again = error instanceof KvError && error.row.retryable && attempt < TRIES_MAX;
        if (!again || this.#signal.aborted) throw error;
        await pause(RETRY_MS, this.#signal);
      }
    }
  }

  async #holds(bytes: Uint8Array): Promise<boolean> {
    const { kvs } = await this.#client.api.range(
      { key: this.#marker.key },
      this.#client.options(this.#signal),
    );
    return kvs[0] !== undefined && Buffer.from(kvs[0].value).equals(bytes);
  }
}

function isAt(operation: RequestOp, key: Uint8Array): boolean {
  if (operation.type === 'put') return equalBytes(operation.put.key, key);
  return operation.type === 'deleteRange' && equalBytes(operation.deleteRange.key, key);
}

function otherImport(): Failure {
  return new Failure('the marker key changed: another import writes to the same destination');
}
