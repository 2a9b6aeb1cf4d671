/**
 * Input in pooled memory is only lent to the code that handles it, and is overwritten afterwards. Whatever needs such bytes for longer
 * calls `keep`, or finishes with them in `beforeLoanEnds`.
 */
import { assert } from '@muster/base';
import { isPooled } from './buffer-pool.ts';

/** What must run at the end of the current loan. It is `undefined` between loans. */
let lastUses: (() => void)[] | undefined;

/** Runs `use`, which passes on views of pooled memory. When this returns, nothing needs that memory any more. */
export function lend<Result>(use: () => Result): Result {
  assert(lastUses === undefined, 'a loan begins in a callback of its own');
  const uses: (() => void)[] = [];
  lastUses = uses;
  try {
    return use();
  } finally {
    lastUses = undefined;
    for (const lastUse of uses) lastUse();
  }
}

/** Whether these bytes will be overwritten after the current loan. */
export const isLent = (bytes: Buffer): boolean => lastUses !== undefined && isPooled(bytes);

/** Returns the same bytes in memory that stays as it is. Only lent bytes are copied. */
export const keep = (bytes: Buffer): Buffer => (isLent(bytes) ? Buffer.from(bytes) : bytes);

/** Runs `lastUse` at the end of the current loan, while its bytes are still there. */
export function beforeLoanEnds(lastUse: () => void): void {
  lastUses?.push(lastUse);
}
