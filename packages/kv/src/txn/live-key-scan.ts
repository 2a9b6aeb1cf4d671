import { binaryString, type Steps } from '@muster/base';
import { IntervalSet } from '../intervals/interval-set.ts';
import { boundsOf, intervalBetween, type KeyInterval } from '../intervals/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { eachHead } from '../mvcc/range.ts';
import { decodeHead, isDeletion, type KeyHead } from '../storage/key-records.ts';
import { weightOf } from '../storage/work-meter.ts';

/** Passing deleted keys of this weight again costs about as much as the iterator that would skip them. */
const SKIPPED_WEIGHT_MIN = 8;
/**
 * A scan forgets its stretches when they count as this many bytes. Each one follows from a live key or a compare, and
 * those are limited, so a transaction starts over only a few times.
 */
const REMEMBERED_BYTES_MAX = 32 * 1024 * 1024;
/** What a stretch counts as besides its bounds. It limits their number, since adding one may move all others. */
const STRETCH_BYTES = 1024;

/** Visits a live key, and returns whether the scan goes on. */
type TakeLive = (key: Uint8Array, head: KeyHead) => boolean;

/**
 * Scans ranges of a store that does not change meanwhile, and skips the stretches of deleted keys that it has passed
 * before. No limit can count those keys at apply, because members purge them at different times.
 */
export class LiveKeyScan {
  readonly #store: MvccStore;
  #vacant = new IntervalSet();
  #bytes = 0;

  constructor(store: MvccStore) {
    this.#store = store;
  }

  *each(range: KeyInterval, take: TakeLive): Steps<void> {
    const [start, end] = boundsOf(range);
    let gap = this.#vacant.firstGap(start, end);
    while (gap !== undefined && (yield* this.#scan(gap[0], gap[1], take))) {
      if (this.#store.meter.spend()) yield;
      gap = this.#vacant.firstGap(gap[1], end);
    }
  }

  /** Returns false if `take` ended the scan. */
  *#scan(from: string, to: string, take: TakeLive): Steps<boolean> {
    let lastLive: Uint8Array | undefined;
    let deletedWeight = 0;
    let goesOn = true;
    const stretchStart = () => (lastLive === undefined ? from : `${binaryString(lastLive)}\0`);
    const range = intervalBetween(from, to);
    yield* eachHead(this.#store, range, (key, record) => {
      if (isDeletion(record)) {
        deletedWeight += weightOf(key.length);
        return 1;
      }
      if (deletedWeight >= SKIPPED_WEIGHT_MIN) this.#remember(stretchStart(), binaryString(key));
      lastLive = key;
      deletedWeight = 0;
      goesOn = take(key, decodeHead(record));
      return goesOn ? 1 : undefined;
    });
    // A gap without a live key is closed however small it is, because no limit would count its iterators.
    if (lastLive === undefined || deletedWeight >= SKIPPED_WEIGHT_MIN) this.#remember(stretchStart(), to);
    return goesOn;
  }

  #remember(start: string, end: string): void {
    if (this.#bytes > REMEMBERED_BYTES_MAX) {
      this.#vacant = new IntervalSet();
      this.#bytes = 0;
    }
    this.#bytes += STRETCH_BYTES + start.length + end.length;
    this.#vacant.add(start, end);
  }
}
