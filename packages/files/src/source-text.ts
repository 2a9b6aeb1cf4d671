import { abridged } from '@muster/base';
import { quote } from '@muster/contract';

/** A mistake in one line of a text. It may name a field, but never quotes a value, which may be a password. */
export class TextMistake extends Error {
  override readonly name = 'TextMistake';
  /** What is wrong, without the line. */
  readonly problem: string;
  /** The line, counted from 1. */
  readonly line: number;

  constructor(problem: string, line: number) {
    super(`line ${line}: ${problem}`);
    this.problem = problem;
    this.line = line;
  }
}

const NAME_CHARS_MAX = 200;
/** Some parsers stumble only in the line after the cause. */
const NEARBY_CHARS = 80;

/** These come with a text that was copied from a page, a chat or a terminal, and look like others or like nothing. */
const LOOK_ALIKES: readonly (readonly [RegExp, string])[] = [
  [/[\u00a0\u202f]/, 'a no-break space'],
  [/[\u2000-\u200a\u3000]/, 'a typographic space'],
  [/\ufeff/, 'a byte order mark'],
  [/[^\P{Cc}\t\r\n]|\p{Cf}/u, 'an invisible character'],
  [/[\u2018\u2019\u201c-\u201e]/, 'a typographic quote'],
  [/\uff1a/, 'a full-width colon'],
  [/^ *[\u2013\u2014] /m, 'a typographic dash'],
];

/** Finds the lines of a text, for messages about it. */
export class SourceText {
  readonly text: string;
  /** The offset of each line, once one has been asked for. */
  #starts: number[] | undefined;

  constructor(text: string) {
    this.text = text;
  }

  /** Returns the line of the character at `offset`, counted from 1. */
  findLine(offset: number): number {
    const starts = this.#listStarts();
    let [low, high] = [1, starts.length];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((starts[middle - 1] as number) <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Returns a line without its line break. */
  getLine(line: number): string {
    const starts = this.#listStarts();
    return this.text.slice(starts[line - 1], (starts[line] ?? this.text.length + 1) - 1);
  }

  /** Returns the `problem` at `offset`, with a hint if a character near it is not what it seems. */
  describe(offset: number, problem: string): TextMistake {
    const before = this.text.slice(Math.max(0, offset - NEARBY_CHARS), offset);
    const [after] = this.text.slice(offset, offset + NEARBY_CHARS).split('\n');
    const [, lookAlike] = LOOK_ALIKES.find(([pattern]) => pattern.test(before + after)) ?? [];
    const hint = lookAlike ? ` (there is ${lookAlike} near this place)` : '';
    return new TextMistake(problem + hint, this.findLine(offset));
  }

  /** Works like `describe`, for the beginning of a line. */
  describeLine(line: number, problem: string): TextMistake {
    return this.describe(this.#listStarts()[line - 1] ?? 0, problem);
  }

  #listStarts(): number[] {
    this.#starts ??= [0, ...Array.from(this.text.matchAll(/\n/g), ({ index }) => index + 1)];
    return this.#starts;
  }
}

export function describeRepeatedName(name: string): string {
  return `the name ${quote(abridged(name, NAME_CHARS_MAX))} is repeated`;
}
