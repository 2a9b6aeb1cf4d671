/** Reads the store's history, which the SDK's watches cannot do with previous values. */
import type { KeyPage, StreamFrame } from '@muster/contract';
import { encodeQuery, type Query } from '@muster/sdk/admin';
import { MusterError } from '@muster/sdk/browser';
import { endpoint } from './endpoint.ts';
import { getErrorCode } from './errors.ts';
import { keyRange, rangeParams } from './key-ranges.ts';
import { json, session } from './session.ts';

/**
 * Returns the oldest cursor that is retained. It needs to read `key`, and searches by
 * bisection, because etcd's refusal does not name the oldest revision.
 */
export async function findRetainedCursor(key: string, signal: AbortSignal): Promise<string> {
  const query = { ...rangeParams(keyRange(key)), keysOnly: true };
  const read = (at?: number) => json<KeyPage>({ path: '/v1/kv', query: { ...query, at } }, signal);
  const { revision, cursor } = await read();
  let compacted = 0;
  let retained = revision;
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

/**
 * Yields the frames of `GET /v1/watch`. It rejects when the stream ends or skips a part of the history. It follows
 * `findRetainedCursor`, which has renewed the login if that was needed.
 */
export async function* readFrames(query: Query, signal: AbortSignal): AsyncGenerator<StreamFrame> {
  const { token } = session.peek() ?? {};
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const url = `${endpoint.peek()}/v1/watch${encodeQuery(query)}`;
  const response = await fetch(url, { headers, signal, cache: 'no-store' });
  if (!response.ok) throw MusterError.fromProblem(await response.json().catch(() => ({})), response.status);
  const reader = (response.body as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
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
