import { Listeners, type Off } from '@muster/contract/client';
import type { KnownInstance } from '../instance/instance.ts';
import type { InstanceSource, SourceChange } from './source.ts';

/** The instances of one service, which change only by `apply`. */
export class ListSource implements InstanceSource {
  readonly #listeners = new Listeners<SourceChange>();
  readonly #instances = new Map<string, KnownInstance>();
  #all: readonly KnownInstance[] | undefined;
  readonly close: InstanceSource['close'];

  constructor(onClose?: () => void) {
    this.close = async () => onClose?.();
  }

  get all(): readonly KnownInstance[] {
    this.#all ??= [...this.#instances.values()];
    return this.#all;
  }

  get isUnused(): boolean {
    return this.#instances.size === 0 && this.#listeners.size === 0;
  }

  on(_event: 'change', listener: (change: SourceChange) => void): Off {
    return this.#listeners.add(listener);
  }

  apply({ added = [], changed = [], removed = [] }: Partial<SourceChange>): void {
    for (const instance of added) this.#instances.set(instance.id, instance);
    for (const { after } of changed) this.#instances.set(after.id, after);
    for (const { instance } of removed) this.#instances.delete(instance.id);
    this.#all = undefined;
    this.#listeners.emit({ added, changed, removed });
  }
}
