import { setRecent } from '@muster/base';
import type { CallOptions, RequestOp } from '@muster/kv';
import { readHistory } from '../store/history.ts';
import { toDefaultLayer, toLayerKey } from '../store/layer-id.ts';
import type { StoreParts } from '../store/parts.ts';
import { putRecord, toLiveKey, toVersionKey } from '../store/records.ts';

const NOTES_MAX = 10_000;
/** One round gives at most this many versions their authors afterwards. */
const AMENDED_MAX = 20;

/** Resolves with the login that makes a call, or with `undefined` if there are no users. */
export type Identify = (call: CallOptions) => Promise<string | undefined>;

type Note = {
  readonly names: readonly string[];
  readonly call: CallOptions;
  by?: Promise<string | undefined>;
};

/** Remembers who has made the direct writes that passed this server, until they are versions. */
export class Authors {
  readonly #parts: StoreParts;
  readonly #identify: Identify;
  /** The notes by the revisions of their writes. */
  readonly #notes = new Map<number, Note>();

  constructor(parts: StoreParts, identify: Identify) {
    this.#parts = parts;
    this.#identify = identify;
  }

  get isEmpty(): boolean {
    return this.#notes.size === 0;
  }

  note(
    revision: number,
    names: readonly string[],
    { signal: _signal, caller: _caller, ...call }: CallOptions,
  ): void {
    setRecent(this.#notes, revision, { names, call }, NOTES_MAX);
  }

  readonly find = async (revision: number): Promise<string | undefined> => {
    const note = this.#notes.get(revision);
    if (note) note.by ??= this.#identify(note.call).catch(() => undefined);
    return note?.by;
  };

  clear(): void {
    this.#notes.clear();
  }

  /** Forgets the writes up to `revision`, which are adopted. Where another server was faster, their versions get their authors now. */
  async conclude(revision: number): Promise<void> {
    const { table, writer } = this.#parts;
    const due = [...this.#notes].filter(([written]) => written <= revision);
    const hasHead = (name: string) => table.getHead(toDefaultLayer(name)) !== undefined;
    const writes = due.flatMap(([written, { names }]) =>
      names.filter(hasHead).map((name) => ({ name, written })),
    );
    const isSigned = ({ name, written }: (typeof writes)[number]) => {
      const current = table.getPromoted(toDefaultLayer(name));
      return current?.revision === written && current.by !== undefined;
    };

    const unsigned = writes.filter((write) => !isSigned(write)).slice(-AMENDED_MAX);
    const authors = await Promise.all(unsigned.map(({ written }) => this.find(written)));
    for (const [written] of due) this.#notes.delete(written);

    const known = unsigned.flatMap((write, at) =>
      authors[at] === undefined ? [] : [{ ...write, by: authors[at] }],
    );
    if (known.length > 0) await writer.amend(() => this.#sign(known));
  }

  async #sign(writes: readonly { name: string; written: number; by: string }[]): Promise<RequestOp[]> {
    const { store, table } = this.#parts;
    const ops: RequestOp[] = [];
    for (const name of new Set(writes.map((write) => write.name))) {
      const id = toDefaultLayer(name);
      const head = table.getHead(id);
      for (const version of await readHistory(store, table, id)) {
        const by = writes.find((write) => write.name === name && write.written === version.revision)?.by;
        if (by === undefined || version.by !== undefined) continue;

        ops.push(putRecord(toVersionKey(id, version.version), { ...version, by }));
        if (head?.current?.version === version.version)
          ops.push(
            putRecord(toLiveKey('heads', toLayerKey(id)), { ...head, current: { ...head.current, by } }),
          );
      }
    }
    return ops;
  }
}
