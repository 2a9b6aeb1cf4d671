/** Serializes each batch of events once for all sockets and streams that receive it. */
import { binaryString } from '@muster/base';
import type { Event, WatchBatch } from '@muster/kv';
import type { Selection } from './selection.ts';

/** A revision caches frames for this many subscription ids and formats. Others are built per socket. */
const FRAMES_CACHED_MAX = 64;

/** The events of one revision (or of several, if coalesced), as one JSON array per frame. */
export class EncodedRevision {
  readonly rev: number;
  readonly parts: readonly string[];
  /** The approximate size of `parts`. */
  readonly bytes: number;
  readonly #frames = new Map<string, readonly Buffer[]>();

  constructor(rev: number, parts: readonly string[]) {
    this.rev = rev;
    this.parts = parts;
    this.bytes = parts.reduce((sum, part) => sum + part.length, 0);
  }

  /** `build` wraps each part's members and closing brace in a frame. Callers with the same `key` share the frames. */
  frames(key: string, build: (members: string, isLast: boolean) => Buffer): readonly Buffer[] {
    const known = this.#frames.get(key);
    if (known) return known;
    const built = this.parts.map((events, i, { length }) => {
      const part = length === 1 ? '' : `"part":[${i + 1},${length}],`;
      return build(`"rev":${this.rev},${part}"events":${events}}`, i === length - 1);
    });
    if (this.#frames.size < FRAMES_CACHED_MAX) this.#frames.set(key, built);
    return built;
  }
}

/** An entry is collected together with its batch. */
const cache = new WeakMap<WatchBatch, Map<string, readonly EncodedRevision[]>>();

/** Encodes the selected events by revision. `merge` yields a single revision with the last event of each key. */
export function encodeBatch(
  batch: WatchBatch,
  selection: Selection,
  merge: boolean,
  partBytes: number,
): readonly EncodedRevision[] {
  let shapes = cache.get(batch);
  if (!shapes) cache.set(batch, (shapes = new Map()));
  const key = merge ? `${selection.shape} merged` : selection.shape;
  let encoded = shapes.get(key);
  if (!encoded)
    shapes.set(
      key,
      (encoded = merge ? merged(batch, selection, partBytes) : each(batch, selection, partBytes)),
    );
  return encoded;
}

function each(batch: WatchBatch, selection: Selection, partBytes: number): EncodedRevision[] {
  const out: EncodedRevision[] = [];
  const { events } = batch;
  for (let at = 0; at < events.length; ) {
    const rev = (events[at] as Event).kv.modRevision;
    const texts: string[] = [];
    for (; events[at]?.kv.modRevision === rev; at++) {
      const text = selection.event(events[at] as Event);
      if (text !== undefined) texts.push(text);
    }
    if (texts.length > 0) out.push(new EncodedRevision(rev, jsonArrays(texts, partBytes)));
  }
  return out;
}

function merged(batch: WatchBatch, selection: Selection, partBytes: number): EncodedRevision[] {
  const last = new Map<string, string>();
  for (const event of batch.events) {
    const text = selection.event(event);
    if (text === undefined) continue;
    const key = binaryString(event.kv.key);
    last.delete(key);
    last.set(key, text);
  }
  if (last.size === 0) return [];
  return [new EncodedRevision(batch.lastRevision, jsonArrays([...last.values()], partBytes))];
}

/** Packs JSON texts into arrays of up to about `partBytes` characters. A single text is never split. */
export function jsonArrays(texts: readonly string[], partBytes: number): string[] {
  const out: string[] = [];
  let part: string[] = [];
  let size = 0;
  for (const text of texts) {
    if (part.length > 0 && size + text.length > partBytes) {
      out.push(`[${part.join(',')}]`);
      part = [];
      size = 0;
    }
    part.push(text);
    size += text.length;
  }
  out.push(`[${part.join(',')}]`);
  return out;
}
