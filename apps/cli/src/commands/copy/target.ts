import { equalBytes } from '@muster/base';
import { ifAbsent, KvError } from '@muster/contract';
import type { Compare, KeyValue, RequestOp, TxnRequest } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { Failure } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';
import { type Change, isSame, keyText } from './change.ts';
import type { Marker, MarkerKey } from './marker.ts';

const TRIES_MAX = 20;
const RETRY_MS = 250;

/** Decides whether a change is written over `found`, which the destination has and which differs from its outcome. */
type ChangeFilter = (change: Change, found: KeyValue | undefined) => Promise<boolean>;

/**
 * Writes changes to the destination together with the marker, so that each is applied once. Every write is conditional
 * on what its key holds, because clients that have switched write there too.
 */
export class ImportTarget {
  readonly #client: EtcdClient;
  readonly #marker: MarkerKey;
  readonly #opsMax: number;
  readonly #signal: AbortSignal;
  /** The markers that `settle` found unwritten and `apply` has not finished. A write that timed out may still arrive. */
  #late: Buffer[] = [];

  constructor(client: EtcdClient, marker: MarkerKey, opsMax: number, signal: AbortSignal) {
    this.#client = client;
    this.#marker = marker;
    this.#opsMax = opsMax;
    this.#signal = signal;
  }

  /**
   * Reads the keys and writes the changes that `admits` accepts. Changes that do not fit into the marker's transaction
   * are written first. Repeating them is harmless.
   */
  async apply(all: readonly Change[], marker: Marker, admits: ChangeFilter): Promise<void> {
    const changes = this.#withoutMarker(all);
    let room = this.#opsMax - 1;
    for (let from = 0; ; ) {
      const part = changes.slice(from, from + room);
      const isLast = from + room >= changes.length;
      try {
        await this.#commit(part, isLast ? marker : undefined, admits);
        if (isLast) break;
        from += room;
      } catch (error) {
        if (!isTooLarge(error) || !part[0]) throw error;
        if (part.length === 1) throw tooLarge(part[0]);
        room = part.length >> 1;
      }
    }
    this.#late.shift();
  }

  /**
   * Writes without waiting for earlier writes. It is refused unless they are applied and each key holds what it held at
   * the source. Resolves with false if it was refused, is too large, or has an unknown outcome. `settle` then finds out.
   */
  async send(all: readonly Change[], marker: Marker): Promise<boolean> {
    const changes = this.#withoutMarker(all);
    const request = this.#request(changes, changes.flatMap(ifAsBefore), marker);
    // The next write's guard expects this marker.
    this.#marker.wrote(this.#marker.encode(marker));
    if (request.compare.length > this.#opsMax) return false;
    try {
      return (await this.#client.api.txn(request, this.#client.options(this.#signal))).succeeded;
    } catch {
      return false;
    }
  }

  /** Returns how many of the markers sent after `before` have been written. `apply` must follow for each of the others. */
  async settle(before: Marker, sent: readonly Marker[]): Promise<number> {
    const held = await this.#marker.read(this.#signal);
    const isHeld = (marker: Marker) =>
      held !== undefined && this.#marker.encode(marker).equals(this.#marker.encode(held));
    const at = sent.findLastIndex(isHeld);
    const isUntouched = held === undefined ? before.revision === 0 : isHeld(before);
    if (at < 0 && !isUntouched) throw otherImport();
    this.#late = sent.slice(at + 1).map((marker) => this.#marker.encode(marker));
    return at + 1;
  }

  /** A source that was imported itself may have a key with the marker's name. */
  #withoutMarker(changes: readonly Change[]): Change[] {
    return changes.filter(({ key }) => !equalBytes(key, this.#marker.key));
  }

  #request(changes: readonly Change[], compares: readonly Compare[], marker: Marker | undefined): TxnRequest {
    const success = changes.map(toOperation);
    if (marker)
      success.push({ type: 'put', put: { key: this.#marker.key, value: this.#marker.encode(marker) } });
    return { compare: [this.#marker.guard(), ...compares], success, failure: [] };
  }

  /** Starts over if a client writes one of the keys meanwhile, or if the outcome is unknown. */
  async #commit(changes: readonly Change[], marker: Marker | undefined, admits: ChangeFilter): Promise<void> {
    const next = marker && this.#marker.encode(marker);
    for (let attempt = 1; attempt <= TRIES_MAX; attempt++) {
      try {
        const [held, ...found] = await this.#read([this.#marker.key, ...changes.map(({ key }) => key)]);
        if (held && this.#late.some((late) => late.equals(held.value))) return this.#marker.wrote(held.value);
        if (!this.#marker.isAsLastSeen(held?.value)) {
          if (attempt > 1 && next && held && next.equals(held.value)) return this.#marker.wrote(next);
          throw otherImport();
        }
        const admitted: Change[] = [];
        const compares: Compare[] = [];
        for (const [i, change] of changes.entries()) {
          if (isSame(found[i], change.after) || !(await admits(change, found[i]))) continue;
          admitted.push(change);
          const operand = { kind: 'mod', number: found[i]?.modRevision ?? 0 } as const;
          compares.push({ key: change.key, target: 'mod', result: 'equal', operand });
        }
        const request = this.#request(admitted, compares, marker);
        if (!(await this.#client.api.txn(request, this.#client.options(this.#signal))).succeeded) continue;
        if (next) this.#marker.wrote(next);
        return;
      } catch (error) {
        const mayPass = error instanceof KvError && (error.row.retryable || error.code === 'LEASE_NOT_FOUND');
        if (!mayPass || isTooLarge(error) || attempt === TRIES_MAX || this.#signal.aborted) throw error;
        await pause(RETRY_MS, this.#signal);
      }
    }
    throw new Failure('clients of the destination keep changing keys that the import writes: run it again');
  }

  async #read(keys: readonly Uint8Array[]): Promise<(KeyValue | undefined)[]> {
    const success = keys.map((key): RequestOp => ({ type: 'range', range: { key } }));
    const request = { compare: [], success, failure: [] };
    const { responses } = await this.#client.api.txn(request, this.#client.options(this.#signal));
    return responses.map((response) => (response.type === 'range' ? response.range.kvs[0] : undefined));
  }
}

function toOperation({ key, after }: Change): RequestOp {
  if (!after) return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: after.value, lease: after.lease } };
}

function ifAsBefore({ key, before }: Change): Compare[] {
  if (!before) return [ifAbsent(key)];
  return [
    { key, target: 'value', result: 'equal', operand: { kind: 'value', bytes: before.value } },
    { key, target: 'lease', result: 'equal', operand: { kind: 'lease', id: before.lease } },
  ];
}

/** Far beyond the limit, it is gRPC that refuses a request. */
function isTooLarge(error: unknown): boolean {
  if (!(error instanceof KvError)) return false;
  return (
    error.code === 'REQUEST_TOO_LARGE' || /message larger than max/.test(`${error.message} ${error.detail}`)
  );
}

function tooLarge({ key, after }: Change): Failure {
  return new Failure(
    `the destination refuses the key ${keyText(key)} with its ${after?.value.length ?? 0} bytes as too large, since ` +
      'the import adds its marker to each request: raise --max-request-bytes there, and run the import again',
  );
}

function otherImport(): Failure {
  return new Failure('the marker key changed: another import writes to the same destination');
}
