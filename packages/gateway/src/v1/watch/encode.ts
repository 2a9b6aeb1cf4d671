/** Serializes each batch of events once for all sockets and streams that receive it. */
import { binaryString, runSteps, type Steps } from '@muster/base';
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

type Revisions = readonly EncodedRevision[];

/** An encoding that all its receivers advance, and its result once one of them has finished it. */
type Shared = { readonly steps: Steps<Revisions>; result: Revisions | undefined };

/** An entry is collected together with its events. */
const cache = new WeakMap<readonly Event[], Map<string, Shared>>();

/** One step encodes at most this many events, or about this many characters. */
const STEP_EVENTS = 256;
const STEP_CHARS = 32 * 1024;

function sharedEncoding(batch: WatchBatch, selection: Selection, merge: boolean, partBytes: number): Shared {
  let shapes = cache.get(batch.events);
  if (!shapes) cache.set(batch.events, (shapes = new Map()));
  const key = merge ? `${selection.shape} merged` : selection.shape;
  let shared = shapes.get(key);
  if (!shared) {
    shared = { steps: (merge ? merged : each)(batch, selection, partBytes), result: undefined };
    shapes.set(key, shared);
  }
  return shared;
}

/** Encodes the selected events by revision. `merge` yields a single revision with the last event of each key. */
export function encodeBatch(
  batch: WatchBatch,
  selection: Selection,
  merge: boolean,
  partBytes: number,
): Revisions {
  const shared = sharedEncoding(batch, selection, merge, partBytes);
  return (shared.result ??= runSteps(shared.steps));
}

/** Like `encodeBatch`, but in steps. */
export function* encodeBatchInSteps(
  batch: WatchBatch,
  selection: Selection,
  merge: boolean,
  partBytes: number,
): Steps<Revisions> {
  const shared = sharedEncoding(batch, selection, merge, partBytes);
  while (shared.result === undefined) {
    const step = shared.steps.next();
    if (!step.done) yield;
    else if (step.value === undefined) throw new Error('the encoding of these events has failed before');
    else shared.result = step.value;
  }
  return shared.result;
}

function* each(batch: WatchBatch, selection: Selection, partBytes: number): Steps<Revisions> {
  const out: EncodedRevision[] = [];
  const { events } = batch;
  const isStepOver = stepCounter();
  for (let at = 0; at < events.length; ) {
    const rev = (events[at] as Event).kv.modRevision;
    const texts: string[] = [];
    for (; events[at]?.kv.modRevision === rev; at++) {
      const text = selection.event(events[at] as Event);
      if (text !== undefined) texts.push(text);
      if (isStepOver(text)) yield;
    }
    if (texts.length > 0) out.push(new EncodedRevision(rev, yield* packed(texts, partBytes)));
  }
  return out;
}

function* merged(batch: WatchBatch, selection: Selection, partBytes: number): Steps<Revisions> {
  const last = new Map<string, string>();
  const isStepOver = stepCounter();
  for (const event of batch.events) {
    const text = selection.event(event);
    if (isStepOver(text)) yield;
    if (text === undefined) continue;
    const key = binaryString(event.kv.key);
    last.delete(key);
    last.set(key, text);
  }
  if (last.size === 0) return [];
  return [new EncodedRevision(batch.lastRevision, yield* packed(last.values(), partBytes))];
}

/** Returns a function that counts the text of one event, and tells whether it completes a step. */
function stepCounter(): (text: string | undefined) => boolean {
  let chars = 0;
  return (text) => {
    chars += Math.max(text?.length ?? 0, STEP_CHARS / STEP_EVENTS);
    if (chars < STEP_CHARS) return false;
    chars = 0;
    return true;
  };
}

/** Packs JSON texts into arrays of up to about `partBytes` characters. A single text is never split. */
export function jsonArrays(texts: readonly string[], partBytes: number): string[] {
  return runSteps(packed(texts, partBytes));
}

function* packed(texts: Iterable<string>, partBytes: number): Steps<string[]> {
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
