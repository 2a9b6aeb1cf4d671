/** Marked texts, and the search for them. */
import type { Prng } from '@muster/base';

const LETTERS = 'abcdefghijklmnopqrstuvwxyz';
const MARK_LETTERS = 18;

/** What one place has held, such as a response or a file. */
export type Sample = { readonly place: string; readonly content: string | Uint8Array };

export class Marks {
  readonly #prng: Prng;
  /** What each mark stands for. */
  readonly #kinds = new Map<string, string>();

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** Returns a new text that is valid as a name and as a value in every format. */
  create(kind: string): string {
    const mark = Array.from({ length: MARK_LETTERS }, () => this.#prng.pick([...LETTERS])).join('');
    this.#kinds.set(mark, kind);
    return mark;
  }

  /** Returns a line such as `a value in the backup` for each kind of mark in each place. */
  search(samples: readonly Sample[]): string[] {
    const wanted = Array.from(this.#kinds, ([mark, kind]) => ({ kind, spellings: listSpellings(mark) }));
    const found = samples.flatMap(({ place, content }) => {
      const text = Buffer.from(content).toString('latin1').toLowerCase();
      const present = wanted.filter(({ spellings }) => spellings.some((spelling) => text.includes(spelling)));
      return present.map(({ kind }) => `${kind} in ${place}`);
    });
    return [...new Set(found)];
  }
}

/** In lower case. Base64 spells a text in three ways, by its offset, and its first and last characters depend on the neighbours. */
function listSpellings(mark: string): string[] {
  const inBase64 = (['base64', 'base64url'] as const).flatMap((encoding) =>
    ['', '-', '--'].map((before) =>
      Buffer.from(before + mark)
        .toString(encoding)
        .slice(4, -4),
    ),
  );
  return [
    ...new Set([mark, Buffer.from(mark).toString('hex'), ...inBase64].map((text) => text.toLowerCase())),
  ];
}
