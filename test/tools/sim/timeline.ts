const LINES_MAX = 4000;
const STORY_LINES = 40;

/** The kinds of lines, most important first. */
const KINDS = ['verdict', 'fault', 'member', 'call'] as const;
type LineKind = (typeof KINDS)[number];

type Line = { readonly atMs: number; readonly text: string; readonly kind: LineKind };

/** What happened in a run, for people: kept short, the oldest lines go first. */
export class Timeline {
  readonly #lines: Line[] = [];
  readonly enabled: boolean;

  constructor(enabled: boolean) {
    this.enabled = enabled;
  }

  add(atMs: number, text: string, kind: LineKind = 'member'): void {
    // Callbacks that are due in the same millisecond still run after a violation, but the verdict stays the last line.
    if (!this.enabled || this.#lines.at(-1)?.kind === 'verdict') return;
    this.#lines.push({ atMs, text, kind });
    if (this.#lines.length > 2 * LINES_MAX) this.#lines.splice(0, LINES_MAX);
  }

  /** Fields of a log line as text. */
  fields(fields: object | undefined): string {
    if (!this.enabled || !fields) return '';
    return Object.entries(fields)
      .map(([name, value]) => `${name}=${typeof value === 'object' ? JSON.stringify(value) : value}`)
      .join(' ');
  }

  lines(): string[] {
    return this.#lines.map(textOf);
  }

  /** Selects the most relevant lines, by their kind, by whether they name the verdict's keys, and by recency. */
  story(): string[] {
    const verdict = this.#lines.find(({ kind }) => kind === 'verdict')?.text ?? '';
    // Keys and values of clients: letters and a number.
    const named = new Set(verdict.match(/\b(?!m\d+\b)[a-z][a-z/]*\d+\b/g) ?? []);
    const isNamed = ({ text }: Line) => text.split(/[^\w/]+/).some((word) => named.has(word));
    const rank = (line: Line) => (isNamed(line) ? 1 : KINDS.indexOf(line.kind));
    const ranked = this.#lines.map((line, at) => ({ at, rank: rank(line) }));
    ranked.sort((a, b) => a.rank - b.rank || b.at - a.at);
    const chosen = ranked.slice(0, STORY_LINES).map(({ at }) => at);
    return chosen.sort((a, b) => a - b).map((at) => textOf(this.#lines[at] as Line));
  }
}

function textOf({ atMs, text }: Line): string {
  return `${(atMs / 1000).toFixed(3).padStart(9)} s  ${text}`;
}
