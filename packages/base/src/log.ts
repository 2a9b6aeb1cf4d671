import type { Clock } from './clock.ts';

/** A structured logger with pino's signature. `Level` names the methods that its user calls. */
export type Log<Level extends 'debug' | 'info' | 'warn' | 'error' = 'info' | 'warn'> = {
  readonly [level in Level]: (fields: Readonly<Record<string, unknown>>, message: string) => void;
};

/** Allows `lines` log lines per period, so that clients cannot flood the log. */
export class LogThrottle {
  readonly #lines: number;
  readonly #periodMs: number;
  #endMs = Number.NEGATIVE_INFINITY;
  #seen = 0;

  constructor(lines: number, periodMs: number) {
    this.#lines = lines;
    this.#periodMs = periodMs;
  }

  /** Returns `undefined` to suppress a line. Otherwise `others` counts the lines suppressed since the previous one. */
  admit(nowMs: number): { readonly others?: number } | undefined {
    if (nowMs < this.#endMs) return ++this.#seen > this.#lines ? undefined : {};
    const others = this.#seen - this.#lines;
    this.#endMs = nowMs + this.#periodMs;
    this.#seen = 1;
    return others > 0 ? { others } : {};
  }
}

/** Returns a function that logs a warning, but only `lines` with the same text in a period. The texts must be few. */
export function throttleWarnings(
  log: Log<'warn'>,
  clock: Clock,
  lines: number,
  periodMs: number,
): Log['warn'] {
  const throttles = new Map<string, LogThrottle>();
  return (fields, text) => {
    if (!throttles.has(text)) throttles.set(text, new LogThrottle(lines, periodMs));
    const admitted = throttles.get(text)?.admit(clock.nowMs());
    if (admitted) log.warn({ ...fields, ...admitted }, text);
  };
}
