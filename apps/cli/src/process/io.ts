import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { rawText } from '@muster/base';

/** The process as commands see it; tests give their own. */
export type Io = {
  out(chunk: string | Uint8Array): void;
  err(chunk: string): void;
  /** Resolves when the reader of the output has taken enough of it for more. */
  drained(): Promise<void>;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly outIsTerminal: boolean;
  /** Standard error is a terminal: progress may be drawn there. */
  readonly errIsTerminal: boolean;
};

/** Returns `drained` for a stream. All who wait share one listener, because removing one of many searches them all. */
export function createDrainWait(stream: Writable): Io['drained'] {
  let drain: Promise<unknown> | undefined;
  return async () => {
    if (!stream.writableNeedDrain) return;
    drain ??= once(stream, 'drain').finally(() => {
      drain = undefined;
    });
    await drain;
  };
}

/** Yields lines without their endings, preserving invalid UTF-8. The last line needs no line ending. */
export async function* readLines(stdin: NodeJS.ReadableStream, signal?: AbortSignal): AsyncGenerator<string> {
  const { createInterface } = await import('node:readline');
  const lines = createInterface({
    input: stdin.setEncoding('latin1'),
    crlfDelay: Number.POSITIVE_INFINITY,
    signal,
  });
  try {
    for await (const line of lines) yield rawText(Buffer.from(line, 'latin1'));
  } finally {
    lines.close();
  }
}
