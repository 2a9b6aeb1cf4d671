import { binaryString, IntegerMap, idText, TextMap } from '@muster/base';
import type { KeyValue } from '@muster/kv';
import { type Change, creations, isSame, keyText } from './change.ts';
import type { ImportedLeases } from './leases.ts';
import type { Marker } from './marker.ts';
import { Pipeline } from './pipeline.ts';
import type { ImportTarget } from './target.ts';

/** The most revisions in flight to the destination. */
const UNDER_WAY_MAX = 64;

type Step = { readonly changes: readonly Change[]; readonly marker: Marker };

/** Decides which of the source's changes reach the destination. What a client has written there wins. */
export class ImportWriter {
  /** What is known to be written. */
  marker: Marker;
  readonly #target: ImportTarget;
  readonly #leases: ImportedLeases;
  readonly #warn: (text: string) => void;
  readonly #steps: Pipeline<Step>;
  /** Keys that the source has created anew while the destination has them under an ended lease, with that lease. */
  readonly #waiting = new TextMap<bigint>();
  /** The deletions that were left to the end of each lease at the destination. */
  readonly #skipped = new IntegerMap<bigint, TextMap<Change>>();

  constructor(target: ImportTarget, leases: ImportedLeases, marker: Marker, warn: (text: string) => void) {
    this.marker = marker;
    this.#target = target;
    this.#leases = leases;
    this.#warn = warn;
    this.#steps = new Pipeline({
      widthMax: UNDER_WAY_MAX,
      send: (step) => target.send(step.changes, step.marker),
      settle: (steps) =>
        target.settle(
          this.marker,
          steps.map((step) => step.marker),
        ),
      apply: (step) => this.#apply(step),
      onDone: (step) => {
        this.marker = step.marker;
      },
    });
  }

  /** Sends the changes of one revision. Resolves when there is room for another. */
  async add(all: readonly Change[], revision: number, copying?: number): Promise<void> {
    await this.#deleteFormer(all);
    const changes: Change[] = [];
    const outliving = new IntegerMap<bigint, true>();
    for (const change of all) {
      const { before, after } = change;
      if (after) await this.#leases.ensure(after.lease);
      if (before && !after && (await this.#leases.mayOutlive(before.lease, revision))) {
        outliving.set(before.lease, true);
        const skipped = this.#skipped.get(before.lease) ?? new TextMap<Change>();
        skipped.set(binaryString(change.key), change);
        this.#skipped.set(before.lease, skipped);
      } else changes.push(change);
    }
    for (const [id] of outliving)
      this.#warn(
        `lease ${idText(id)} has ended at the source; its keys stay until it ends at the destination`,
      );
    await this.#steps.add({ changes, marker: this.#markerAt(revision, copying) });
  }

  drain(): Promise<void> {
    return this.#steps.drain();
  }

  /** Writes changes and waits for them. Nothing may be in flight. */
  async apply(changes: readonly Change[], revision: number, copying?: number): Promise<void> {
    const marker = this.#markerAt(revision, copying);
    await this.#apply({ changes, marker });
    this.marker = marker;
  }

  get hasKeysToRestore(): boolean {
    return this.#leases.lost.size > 0 || this.#freedKeys().length > 0 || this.#revived().length > 0;
  }

  /** Creates the keys that a lease's expiry at the destination took or held up, in their order. */
  async restore(copiedKeys: () => AsyncIterable<KeyValue>): Promise<void> {
    if (!this.hasKeysToRestore) return;
    await this.#leases.findLost();
    for (const id of this.#revived()) {
      // The import renews this lease again, so its former keys would stay.
      await this.#deleteSkipped([...(this.#skipped.get(id) ?? [])].map(([, change]) => change));
      this.#skipped.delete(id);
    }
    const { lost } = this.#leases;
    const freed = new TextMap<true>();
    for (const key of this.#freedKeys()) freed.set(key, true);
    this.#leases.lost = new IntegerMap();
    for (const [key] of freed) this.#waiting.delete(key);
    const kvs: KeyValue[] = [];
    for await (const kv of copiedKeys())
      if (lost.has(kv.lease) || freed.has(binaryString(kv.key))) kvs.push(kv);
    kvs.sort((a, b) => a.createRevision - b.createRevision);
    const restored = new Set<Change>();
    for (const changes of creations(kvs).values()) {
      await this.#target.apply(changes, this.marker, async (change, found) => {
        const isAdmitted = await this.#admits(change, found);
        if (isAdmitted) restored.add(change);
        return isAdmitted;
      });
    }
    for (const { key } of restored)
      this.#warn(`restored ${keyText(key)}, whose lease had ended at the destination`);
    if (restored.size > 0)
      this.#warn('in a lock or an election, restored keys now wait behind those that stayed');
  }

  /** Lists the leases with skipped deletions that the source has granted again, and forgets those that are gone. */
  #revived(): bigint[] {
    const ids = [...this.#skipped].map(([id]) => id);
    for (const id of ids) if (this.#leases.getState(id) === undefined) this.#skipped.delete(id);
    return ids.filter((id) => this.#leases.getState(id) === 'live');
  }

  /**
   * A key that comes back under the id of its former lease is deleted first, so that it loses its position in a queue.
   */
  async #deleteFormer(changes: readonly Change[]): Promise<void> {
    if (this.#skipped.size === 0) return;
    const former: Change[] = [];
    for (const { key, after } of changes) {
      const skipped = after && this.#skipped.get(after.lease);
      const deletion = skipped?.get(binaryString(key));
      if (!deletion) continue;
      former.push(deletion);
      skipped?.delete(binaryString(key));
    }
    if (former.length === 0) return;
    await this.drain();
    await this.#deleteSkipped(former);
  }

  #deleteSkipped(changes: readonly Change[]): Promise<void> {
    return this.#target.apply(changes, this.marker, async ({ before }, found) => isSame(found, before));
  }

  #freedKeys(): string[] {
    return [...this.#waiting].filter(([, id]) => this.#leases.getState(id) !== 'ended').map(([key]) => key);
  }

  #markerAt(revision: number, copying: number | undefined): Marker {
    const { source, prefix } = this.marker;
    return { source, prefix, revision, ...(copying !== undefined && { copying }) };
  }

  #apply({ changes, marker }: Step): Promise<void> {
    return this.#target.apply(changes, marker, (change, found) => this.#admits(change, found));
  }

  async #admits({ key, before, after }: Change, found: KeyValue | undefined): Promise<boolean> {
    const leases = this.#leases;
    const keep = (reason: string) => {
      this.#warn(
        `conflict: the source's ${after ? 'put' : 'deletion'} of ${keyText(key)} is not copied, because ${reason}`,
      );
      return false;
    };
    if (!isSame(found, before)) {
      if (found && !before && found.lease !== 0n && (await leases.refresh(found.lease))?.state === 'ended') {
        this.#waiting.set(binaryString(key), found.lease);
        return keep(
          `lease ${idText(found.lease)} still holds the key at the destination. It is copied when that ends`,
        );
      }
      // `restore` replaces what a revived lease has left.
      const skipped = found && this.#skipped.get(found.lease)?.get(binaryString(key));
      if (found && skipped && isSame(found, skipped.before)) {
        this.#waiting.set(binaryString(key), found.lease);
        return false;
      }
      if (found) return keep('the destination has another value or lease');
      if (!(await leases.mayHaveExpired(before?.lease ?? 0n)))
        return keep('the key was deleted at the destination');
    }
    if (!after || after.lease === 0n) return true;
    if ((await leases.refresh(after.lease))?.state === 'revoked')
      return keep('its lease was revoked at the destination');
    await leases.ensure(after.lease);
    return true;
  }
}
