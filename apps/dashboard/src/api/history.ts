/** Reads the store's history, which the SDK's watches cannot do with previous values. */
import {
  type EntryResource,
  type Instance,
  instanceOfKey,
  type KeyPage,
  type StreamFrame,
  shownInstance,
} from '@muster/contract';
import { MusterError } from '@muster/sdk/browser';
import type { Query } from './http.ts';
import { call, json } from './session.ts';

/** The longest delay that a timer can have. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

/** Returns the cursor that lies `revisions` back, or the oldest that is retained. It needs to read `prefix`. */
export async function retainedSince(prefix: string, revisions: number, signal: AbortSignal): Promise<string> {
  const read = (at?: number) =>
    json<KeyPage>({ path: '/v1/kv', query: { prefix, countOnly: true, at } }, signal);
  const { revision, cursor } = await read();
  const wanted = Math.max(1, revision - revisions);
  const oldest = await read(wanted).then(
    () => wanted,
    (error) => {
      if (error instanceof MusterError && error.code === 'COMPACTED')
        return Number(error.problem?.compactRevision);
      throw error;
    },
  );
  return cursor.replace(/\d+$/, String(oldest));
}

/** Yields the frames of `GET /v1/watch`. It rejects when the stream ends or skips a part of the history. */
export async function* framesOf(query: Query, signal: AbortSignal): AsyncGenerator<StreamFrame> {
  const { body } = await call({ path: '/v1/watch', query, timeoutMs: NO_TIMEOUT_MS }, signal);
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
