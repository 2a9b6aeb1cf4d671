/** Reads the store's history, which the SDK's watches cannot do with previous values. */
import {
  type EntryResource,
  type Instance,
  instanceOfKey,
  type KeyPage,
  type StreamFrame,
  shownInstance,
} from '@muster/contract';
import { getErrorCode } from './errors.ts';
import type { Query } from './http.ts';
import { keyRange, rangeParams } from './key-ranges.ts';
import { call, json } from './session.ts';

/** The longest delay that a timer can have. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * Returns the cursor that lies `revisions` back, or the oldest that is retained. It needs to read `key`, and searches by
 * bisection, because etcd's refusal does not name the oldest revision.
 */
export async function retainedSince(key: string, signal: AbortSignal, revisions = Infinity): Promise<string> {
  const query = { ...rangeParams(keyRange(key)), keysOnly: true };
  const read = (at?: number) => json<KeyPage>({ path: '/v1/kv', query: { ...query, at } }, signal);
  const { revision, cursor } = await read();
  let [compacted, retained] = [Math.max(0, revision - revisions), revision];
  for (let at = compacted + 1; retained - compacted > 1; at = Math.floor((compacted + retained) / 2)) {
    try {
      await read(at);
      retained = at;
    } catch (error) {
      if (getErrorCode(error) !== 'COMPACTED') throw error;
      compacted = at;
    }
  }
  return cursor.replace(/\d+$/, String(retained));
}

/** Yields the frames of `GET /v1/watch`. It rejects when the stream ends or skips a part of the history. */
export async function* readFrames(
  query: Query,
  signal: AbortSignal,
  timeoutMs = NO_TIMEOUT_MS,
): AsyncGenerator<StreamFrame> {
  const { body } = await call({ path: '/v1/watch', query, timeoutMs }, signal);
  const reader = (body as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
  try {
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = (rest + chunk.value).split('\n');
      rest = lines.pop() as string;
      for (const frame of lines.filter(Boolean).map((line): StreamFrame => JSON.parse(line))) {
        if (frame.t === 'gap') throw new Error('The history was compacted or replaced meanwhile.');
        if (frame.t === 'end') throw new Error(frame.problem?.detail ?? 'The server has ended the watch.');
        yield frame;
      }
    }
    throw new Error('The server has ended the watch.');
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** Returns the instance that a key held, as a server would have shown it, or `undefined` for any other key. */
export function instanceOfEntry(entry: EntryResource): Instance | undefined {
  const name = instanceOfKey(entry.key ?? '');
  const value = new TextEncoder().encode(entry.value);
  return name && shownInstance(name, { ...entry, value, lease: BigInt(`0x${entry.lease ?? 0}`) });
}
