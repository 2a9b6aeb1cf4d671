/** Serializes each batch of events once for all sockets and streams that receive it. */
import { binaryString, type Steps, TextMap } from '@muster/base';
import { chained } from '@muster/etcd';
import type { Event, WatchBatch } from '@muster/kv';
import type { FeedSelection } from './selection.ts';

/** A revision caches frames for this many subscription ids and formats. Others are built per socket. */
const FRAMES_CACHED_MAX = 64;
/** A batch caches its encoding for this many shapes. Others are encoded per subscription. */
const SHAPES_CACHED_MAX = 64;

/** The events of one revision (or of several, if coalesced), as one JSON array per frame. */
export class EncodedRevision {
  readonly rev: number;
  /** The first of the revisions that were merged into this one. */
  readonly firstRev: number;
  readonly parts: readonly string[];
  /** The approximate size of `parts`. */
  readonly bytes: number;
  readonly #frames = new Map<string, readonly Buffer[]>();

  constructor(rev: number, parts: readonly string[], firstRev = rev) {
    this.rev = rev;
    this.firstRev = firstRev;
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

/** Encodes one batch for one shape, an event at a time. Any feed that shares it may take the next step. */
export class BatchEncoding {
  readonly batch: WatchBatch;
  readonly #steps: Steps<readonly EncodedRevision[]>;
  /** The result, once the last step has run. */
  revisions: readonly EncodedRevision[] | undefined;
  /** The approximate size of what has been encoded so far. */
  bytes = 0;

  constructor(batch: WatchBatch, steps: Steps<readonly EncodedRevision[]>) {
    this.batch = batch;
    this.#steps = steps;
  }

  /** Returns the bytes that the step added. */
  step(): number {
    if (this.revisions) return 0;
    const step = this.#steps.next();
    if (step.done) this.revisions = step.value;
    const added = step.done ? 0 : (step.value ?? 0);
    this.bytes += added;
    return added;
  }
}

/** An entry is collected together with its events. */
const cache = new WeakMap<readonly Event[], Map<string, BatchEncoding>>();

/** Selected events are encoded by revision. `merge` yields a single revision with the last event of each key. */
export function getEncoding(
  batch: WatchBatch,
  selection: FeedSelection,
  merge: boolean,
  partBytes: number,
): BatchEncoding {
  let shapes = cache.get(batch.events);
  if (!shapes) cache.set(batch.events, (shapes = new Map()));
  const key = merge ? `${selection.shape} merged` : selection.shape;
  const known = shapes.get(key);
  if (known) return known;
  const encoding = new BatchEncoding(batch, (merge ? encodeMerged : encodeEach)(batch, selection, partBytes));
  if (shapes.size < SHAPES_CACHED_MAX) shapes.set(key, encoding);
  return encoding;
}

function eventsFor({ prevKv }: FeedSelection, events: readonly Event[]): Iterable<Event> {
  return prevKv ? chained(events) : events;
}

function* encodeEach(
  { events }: WatchBatch,
  selection: FeedSelection,
  partBytes: number,
): Steps<EncodedRevision[]> {
  const out: EncodedRevision[] = [];
  let texts: string[] = [];
  let next = 0;
  for (const event of eventsFor(selection, events)) {
    next++;
    const text = selection.event(event);
    if (text !== undefined) texts.push(text);
    const rev = event.kv.modRevision;
    if (texts.length > 0 && events[next]?.kv.modRevision !== rev) {
      out.push(new EncodedRevision(rev, yield* packTexts(texts, partBytes)));
      texts = [];
    }
    yield text?.length;
  }
  return out;
}

function* encodeMerged(
  batch: WatchBatch,
  selection: FeedSelection,
  partBytes: number,
): Steps<EncodedRevision[]> {
  const last = new TextMap<string>();
  for (const event of eventsFor(selection, batch.events)) {
    const key = binaryString(event.kv.key);
    // The client has the previous state, unless that is merged away. It then needs it to tell why an instance has left.
    const text = selection.event(event, event.type === 'put' || !last.has(key));
    yield text?.length;
    if (text === undefined) continue;
    last.delete(key);
    last.set(key, text);
  }
  if (last.size === 0) return [];
  const parts = yield* packTexts(last.values(), partBytes);
  return [new EncodedRevision(batch.lastRevision, parts, batch.events[0]?.kv.modRevision)];
}

/** Packs JSON texts into arrays of up to about `partBytes` characters. A single text is never split. */
function* packTexts(texts: Iterable<string>, partBytes: number): Steps<string[]> {
  const out: string[] = [];
  let part: string[] = [];
  let size = 0;
  for (const text of texts) {
    if (part.length > 0 && size + text.length > partBytes) {
      out.push(`[${part.join(',')}]`);
      part = [];
      size = 0;
      yield;
    }
    part.push(text);
    size += text.length;
  }
  out.push(`[${part.join(',')}]`);
  return out;
}
