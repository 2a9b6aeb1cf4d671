import { MusterError } from '../core/errors.ts';

/** A position in the store's history, `<epoch>.<revision>`. Treat it as opaque: store it and pass it back. */
export type Cursor = string;

/** A parsed cursor. Revisions of different epochs cannot be compared. */
export type Position = { readonly epoch: string; readonly rev: number };

export function toCursor(position: Position): Cursor {
  return `${position.epoch}.${position.rev}`;
}

export function parseCursor(cursor: Cursor): Position {
  const [, epoch, rev] = /^(.+)\.(\d{1,15})$/.exec(cursor) ?? [];
  if (epoch && rev) return { epoch, rev: Number(rev) };
  throw new MusterError('BAD_REQUEST', `expected a cursor from a watch, got ${JSON.stringify(cursor)}`);
}
