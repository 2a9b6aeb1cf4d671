import { setImmediate } from 'node:timers/promises';

/** A shorter text is parsed within a few milliseconds. */
const LONG_TEXT_CHARS = 32 * 1024;

/** Lets Raft and the clients have the thread between two passes over a long text. */
export async function pauseIfLong(text: string): Promise<void> {
  if (text.length >= LONG_TEXT_CHARS) await setImmediate();
}
