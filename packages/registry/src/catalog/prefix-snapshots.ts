import type { Snapshot } from './snapshot.ts';

type Kept = { readonly snapshot: Snapshot; readonly bytes: number };

/** Keeps the snapshot of each prefix that was read, with its encoded answers, until one of its services changes. */
export class PrefixSnapshots {
  readonly #byPrefix = new Map<string, Kept>();
  #bytes = 0;

  get(prefix: string): Snapshot | undefined {
    return this.#byPrefix.get(prefix)?.snapshot;
  }

  /** Prefixes may overlap, and clients choose them. So the others are dropped if all would take more than `roomBytes`. */
  add(prefix: string, kept: Kept, roomBytes: number): void {
    if (this.#bytes + kept.bytes > roomBytes) {
      this.#byPrefix.clear();
      this.#bytes = 0;
    }
    this.#byPrefix.set(prefix, kept);
    this.#bytes += kept.bytes;
  }

  /** Drops the snapshots that cover a service. */
  invalidate(service: string): void {
    for (let length = 0; length <= service.length && this.#byPrefix.size > 0; length++) {
      const prefix = service.slice(0, length);
      this.#bytes -= this.#byPrefix.get(prefix)?.bytes ?? 0;
      this.#byPrefix.delete(prefix);
    }
  }
}
