/** Reads the versions of a key from the revisions that the store retains. */
import type { KeyPage, StreamFrame } from '@muster/contract';
import { codeOf, messageOf } from '../../api/errors.ts';
import { keyRange, rangeParams } from '../../api/key-ranges.ts';
import { type KeyEntry, rawParam } from '../../api/raw-names.ts';
import { call, json } from '../../api/session.ts';
import { readKey } from '../../store/reads.ts';

export const PAGE_VERSIONS = 10;

/** A write of the key, or without `entry` its deletion. */
export type Write = { readonly revision: number; readonly entry?: KeyEntry };

export type History = {
  /** Newest first. There is one more than fits on a page, unless the history ends. */
  readonly writes: readonly Write[];
  /** Why it ends: at a compaction, at the key's creation, with the last that is retained, or with a failure. */
  readonly end?: 'compacted' | 'created' | 'complete' | { readonly failure: string };
};

type Wanted = {
  readonly key: string;
  readonly epoch: string;
  /** The newest revision to look at. */
  readonly from: number | undefined;
  /** Whether to go on before the key's creation. A key that does not exist always does. */
  readonly passesDeletions: boolean;
};

/** Each version leads to the one before it, by a read at the revision before its own. */
export async function readHistory(wanted: Wanted, signal: AbortSignal): Promise<History> {
  const writes: Write[] = [];
  let deletions: readonly number[] | undefined;
  for (let at = wanted.from; writes.length <= PAGE_VERSIONS; at = (writes.at(-1) as Write).revision - 1) {
    const isCreation = writes.at(-1)?.entry?.version === 1;
    let isReplaying = false;
    try {
      const entry = isCreation ? undefined : await readKey(wanted.key, signal, at);
      if (!entry && isCreation && !wanted.passesDeletions && !deletions) return { writes, end: 'created' };
      isReplaying = !entry;
      if (!entry) deletions ??= await deletionsOf(wanted, at ?? Infinity, signal);
      const revision = entry?.modRevision ?? deletions?.findLast((one) => one <= (at ?? Infinity));
      if (revision === undefined) return { writes, end: 'complete' };
      writes.push({ revision, ...(entry && { entry }) });
    } catch (error) {
      if (codeOf(error) === 'COMPACTED') return { writes, end: 'compacted' };
      // The page repeats a read that fails, but a replay costs the server too much for that.
      if (isReplaying) return { writes, end: { failure: messageOf(error) } };
      throw error;
    }
  }
  return { writes };
}

/** Finds the oldest revision that can be read, by bisection, because etcd's refusal does not name it. */
async function oldestRevision(key: string, signal: AbortSignal): Promise<number> {
  const query = { ...rangeParams(keyRange(key)), keysOnly: true };
  const read = (at?: number) => json<KeyPage>({ path: '/v1/kv', query: { ...query, at } }, signal);
  let [compacted, retained] = [0, (await read()).revision];
  for (let at = 1; retained - compacted > 1; at = Math.floor((compacted + retained) / 2)) {
    try {
      await read(at);
      retained = at;
    } catch (error) {
      if (codeOf(error) !== 'COMPACTED') throw error;
      compacted = at;
    }
  }
  return retained;
}

/** No read shows when a key was deleted, so this has the server replay its history. Returns the last page up to `until`. */
async function deletionsOf(
  { key, epoch }: Wanted,
  until: number,
  signal: AbortSignal,
): Promise<readonly number[]> {
  const since = `${epoch}.${await oldestRevision(key, signal)}`;
  const query = { ...rawParam('key', key), since, only: 'delete' };
  const response = await call({ path: '/v1/watch', query, timeoutMs: 30_000 }, signal);
  let [revisions, last] = [[] as number[], until];
  for await (const frame of framesOf(response)) {
    if (frame.t === 'gap' || frame.t === 'end') break;
    if (frame.t === 'subd') last = Math.min(until, frame.newest ?? frame.rev);
    if (frame.t === 'ev' && frame.rev <= until) revisions = [...revisions.slice(-PAGE_VERSIONS), frame.rev];
    if ('rev' in frame && frame.rev >= last) return revisions;
  }
  throw new Error('The server stopped replaying its history.');
}

async function* framesOf(response: Response): AsyncGenerator<StreamFrame> {
  const reader = (response.body as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
  try {
    let rest = '';
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const lines = (rest + read.value).split('\n');
      rest = lines.pop() as string;
      for (const line of lines) if (line !== '') yield JSON.parse(line);
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}
