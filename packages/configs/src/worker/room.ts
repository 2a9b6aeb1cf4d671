/** Bounds the lists in an answer, because the main thread has to receive and encode them. */

/** What a list may take. */
export type Room = {
  readonly rows: number;
  /** The characters of all paths and values. */
  readonly chars: number;
};

/** The room of one answer. Any single field fits into it, with its former and its new value. */
export const ANSWER_ROOM: Room = { rows: 10_000, chars: 4_000_000 };

export function divideRoom({ rows, chars }: Room, lists: number): Room {
  return { rows: Math.floor(rows / lists), chars: Math.floor(chars / lists) };
}

/** Keeps the rows that fit, in their order. `more` counts the others. */
export function fitRows<Row extends object>(all: readonly Row[], room: Room): { rows: Row[]; more?: number } {
  const rows: Row[] = [];
  let chars = 0;
  for (const row of all) {
    if (rows.length === room.rows) break;

    const size = Object.values(row).join('').length;
    if (chars + size > room.chars) continue;
    rows.push(row);
    chars += size;
  }
  return rows.length < all.length ? { rows, more: all.length - rows.length } : { rows };
}
