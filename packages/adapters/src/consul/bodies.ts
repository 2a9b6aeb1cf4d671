/** Encodes views in time slices, and keeps the bytes for as long as their services do not change. */
import { crc32 } from 'node:zlib';
import { type ClientId, getScheduler, type MemoryBudget, type Scheduler } from '@muster/admission';
import { type Clock, type Steps, utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ServiceState, Snapshot } from '@muster/registry';
import type { ConsulView } from './views.ts';

/** Encoded JSON, which never changes. */
export type Body = {
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  /** It changes whenever the content does. */
  readonly checksum: number;
};

/** A body up to this size has one chunk. Sending it takes well below a millisecond, even with TLS. */
export const ONE_WRITE_BYTES = 256 * 1024;
/** One step encodes this much, or looks at this many instances or services. */
const STEP_CHARS = 32 * 1024;
const STEP_ITEMS = 64;
/** The memory of a kept body without its bytes, and of one reference to a chunk. */
const KEPT_BYTES = 512;
const REFERENCE_BYTES = 8;

type Generation = WeakMap<Snapshot | ServiceState, Map<string, Body | Promise<Body>>>;

/** Clients can ask for any number of views, so there are two generations, each of at most half the memory budget's size. */
export class Bodies {
  readonly #scheduler: Scheduler;
  readonly #budget: MemoryBudget;
  #young: Generation = new WeakMap();
  #old: Generation = new WeakMap();
  #youngBytes = 0;

  constructor(clock: Clock, budget: MemoryBudget) {
    this.#scheduler = getScheduler(clock);
    this.#budget = budget;
  }

  /** Returns one body for all services of the snapshots. Throws TOO_MANY_REQUESTS if too many are being encoded. */
  encode(
    view: ConsulView,
    snapshots: readonly Snapshot[],
    client: ClientId | undefined,
  ): Body | Promise<Body> {
    const [first] = snapshots;
    if (first === undefined) return textBody(view.frame[2]);
    const key =
      snapshots.length === 1 ? view.key : view.key + snapshots.map((snapshot) => snapshot.services.digest);
    const kept = this.#young.get(first)?.get(key);
    if (kept !== undefined) return kept;
    const keep = (body: Body): Body => {
      const isShared = body.chunks.length > 1 && !view.usesSeen;
      return this.#keep(first, key, body, isShared ? body.chunks.length * REFERENCE_BYTES : body.bytes);
    };
    const body = this.#scheduler.run(this.#join(view, snapshots), client, tooMany);
    return body instanceof Promise ? this.#keep(first, key, body.then(keep), 0) : keep(body);
  }

  *#join(view: ConsulView, snapshots: readonly Snapshot[]): Steps<Body> {
    const [open, close, empty] = view.frame;
    const chunks = [utf8(open)];
    const seen = new Set<string>();
    let bytes = Buffer.byteLength(open + close) - ','.length;
    let checksum = 0;
    for (const { states } of snapshots) {
      for (const [i, service] of states.entries()) {
        const part = view.usesSeen
          ? yield* encode(view.texts(service, seen))
          : yield* this.#encodePart(view, service);
        for (const chunk of part.chunks)
          chunks.push(chunks.length === 1 ? chunk.subarray(','.length) : chunk);
        bytes += part.bytes;
        if (part.bytes > 0) checksum = (Math.imul(checksum, 31) + part.checksum) | 0;
        if (i % STEP_ITEMS === STEP_ITEMS - 1) yield;
      }
    }
    if (chunks.length === 1) return textBody(empty);
    chunks.push(utf8(close));
    return { chunks: bytes > ONE_WRITE_BYTES ? chunks : [Buffer.concat(chunks)], bytes, checksum };
  }

  *#encodePart(view: ConsulView, service: ServiceState): Steps<Body> {
    const young = this.#young.get(service)?.get(view.key);
    if (young !== undefined) return young as Body;
    const old = this.#old.get(service)?.get(view.key) as Body | undefined;
    const part = old ?? (yield* encode(view.texts(service, new Set())));
    return this.#keep(service, view.key, part, part.bytes);
  }

  #keep<T extends Body | Promise<Body>>(
    owner: Snapshot | ServiceState,
    key: string,
    body: T,
    bytes: number,
  ): T {
    const added = KEPT_BYTES + key.length + bytes;
    this.#youngBytes += added;
    if (this.#budget.isCrowdedBy(this.#youngBytes)) {
      this.#old = this.#young;
      this.#young = new WeakMap();
      this.#youngBytes = added;
    }
    this.#young.set(owner, (this.#young.get(owner) ?? new Map()).set(key, body));
    return body;
  }
}

export function textBody(text: string): Body {
  const chunk = Buffer.from(text);
  return { chunks: [chunk], bytes: chunk.length, checksum: 0 };
}

function* encode(texts: Iterable<string>): Steps<Body> {
  const body = { chunks: [] as Uint8Array[], bytes: 0, checksum: 0 };
  let pending = '';
  let items = 0;
  const flush = (): void => {
    const chunk = utf8(pending);
    body.chunks.push(chunk);
    body.bytes += chunk.length;
    body.checksum = crc32(chunk, body.checksum);
    pending = '';
  };
  for (const text of texts) {
    pending += text;
    if (pending.length >= STEP_CHARS) flush();
    else if (++items % STEP_ITEMS !== 0) continue;
    yield;
  }
  if (pending !== '') flush();
  if (items > 1) yield;
  return body;
}

const tooMany = (): KvError =>
  new KvError('TOO_MANY_REQUESTS', { detail: 'this server is encoding too many long lists: try again' });
