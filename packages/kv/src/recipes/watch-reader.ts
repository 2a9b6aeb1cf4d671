import { keyCharge } from '@muster/admission';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '../api/call.ts';
import type { EtcdApi, WatchHandle, WatchRequest, WatchResponse } from '../api/etcd-api.ts';
import { onAbort, uncancelable } from './abort.ts';

/** The most batches buffered for a slow reader before the watch is paused. */
const QUEUE_MAX = 16;

type EventsResponse = Extract<WatchResponse, { type: 'events' }>;

/** The estimated memory of an event, without its key and value. */
const EVENT_BYTES = 200;

function bytesOf({ batch }: EventsResponse): number {
  return batch.events.reduce((sum, { kv }) => sum + EVENT_BYTES + kv.key.length + kv.value.length, 0);
}

/**
 * One watch, read batch by batch. Has to be closed. The caller is charged for the key, for the batches that wait, and
 * for the one that it has got last.
 */
export class WatchReader {
  readonly #handle: WatchHandle;
  readonly #stopListening: () => void;
  readonly #queue: EventsResponse[] = [];
  #waiting: PromiseWithResolvers<EventsResponse | 'compacted'> | undefined;
  #end: KvError | 'compacted' | undefined;
  #full = false;
  readonly #caller: EtcdCallOptions['caller'];
  #chargedBytes = 0;
  #givenBytes = 0;

  constructor(api: Pick<EtcdApi, 'watch'>, request: WatchRequest, options: EtcdCallOptions) {
    this.#caller = options.caller;
    this.#handle = api.watch(request, (response) => this.#take(response), uncancelable(options));
    this.#stopListening = onAbort(options.signal, (reason) => {
      this.#finish(reason);
      this.#handle.cancel();
    });
    this.#charge(keyCharge(request.key.length));
  }

  /**
   * The next events; `compacted` when those that would come next are gone, after which the state has to be read again.
   * Rejects when the watch is canceled, and when the signal fires.
   */
  next(): Promise<EventsResponse | 'compacted'> {
    const first = this.#queue.shift();
    const releasedBytes = this.#givenBytes;
    this.#givenBytes = first === undefined ? 0 : bytesOf(first);
    this.#charge(-releasedBytes);
    if (first !== undefined) {
      if (this.#full && this.#queue.length === 0) {
        this.#full = false;
        this.#handle.resume();
      }
      return Promise.resolve(first);
    }
    if (this.#end === 'compacted') return Promise.resolve(this.#end);
    if (this.#end !== undefined) return Promise.reject(this.#end);
    this.#waiting = Promise.withResolvers();
    return this.#waiting.promise;
  }

  close(): void {
    this.#stopListening();
    this.#handle.cancel();
    this.#charge(-this.#chargedBytes);
  }

  #charge(bytes: number): void {
    if (bytes === 0) return;
    this.#chargedBytes += bytes;
    this.#caller?.hold?.(this.#chargedBytes);
  }

  #take(response: WatchResponse): boolean {
    if (response.type === 'events') {
      const bytes = bytesOf(response);
      if (this.#waiting === undefined) this.#queue.push(response);
      else this.#givenBytes = bytes;
      this.#settle((waiting) => waiting.resolve(response));
      this.#charge(bytes);
      this.#full = this.#queue.length >= QUEUE_MAX;
      return !this.#full;
    }
    if (response.type === 'canceled') {
      const { compactRevision, reason } = response;
      this.#finish(compactRevision > 0 ? 'compacted' : canceled(reason));
    }
    return true;
  }

  #finish(end: KvError | 'compacted'): void {
    this.#end ??= end;
    this.#settle((waiting) => (end === 'compacted' ? waiting.resolve(end) : waiting.reject(end)));
  }

  #settle(how: (waiting: PromiseWithResolvers<EventsResponse | 'compacted'>) => void): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined) how(waiting);
  }
}

function canceled(reason: string): KvError {
  return KvError.fromText(reason) ?? new KvError('WATCH_CANCELED', { detail: reason });
}
