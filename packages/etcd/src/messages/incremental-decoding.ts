/** Decodes large requests in slices, because one request can consist of a hundred thousand operations. */

import type { Scheduler } from '@muster/admission';
import { whileWanted } from '@muster/admission';
import type { Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Caller } from '@muster/kv';
import { ITEM_BYTES } from './sizes.ts';

/** A shorter request is decoded at once. */
export const LONG_REQUEST_BYTES = 16 * 1024;
const STEP_ITEMS = 64;
/** A step of decoding a transaction yields this: the memory of the operations and compares that it made. */
export const ITEM_STEP_BYTES = STEP_ITEMS * ITEM_BYTES;

/** Counts the operations and compares of one transaction, at all depths. */
export class ItemCount {
  readonly #max: number;
  #fields = 0;
  #items = 0;

  constructor(max = Number.POSITIVE_INFINITY) {
    this.#max = max;
  }

  /** Counts one field, and returns whether it ends a step. */
  endsStep(): boolean {
    return ++this.#fields % STEP_ITEMS === 0;
  }

  /** Returns the decoded operation or compare, or throws TOO_MANY_OPS if it is one too many. */
  keep<T>(item: T): T {
    if (++this.#items > this.#max) throw new KvError('TOO_MANY_OPS');
    return item;
  }
}

/**
 * Runs the steps that decode a request of `length` bytes, and passes the result to `call`. Meanwhile the request and
 * what the steps yield are charged to the caller. If the caller is gone or evicted, `call` is never called.
 */
export async function callWhenDecoded<T, R>(
  scheduler: Scheduler,
  { steps, length }: { readonly steps: Steps<T>; readonly length: number },
  caller: Caller | undefined,
  call: (request: T) => Promise<R>,
): Promise<R> {
  let request: T | Promise<T>;
  try {
    request = scheduler.run(
      whileWanted(steps, caller, length),
      caller,
      () => new KvError('TOO_MANY_REQUESTS'),
    );
    if (request instanceof Promise) {
      request = await request;
      if (caller?.aborted) throw new KvError('CANCELED');
    }
  } finally {
    caller?.hold?.(0);
  }
  return call(request);
}
