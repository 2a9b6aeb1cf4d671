import { Listeners, type Off } from '@muster/contract/client';
import type { Instance } from '../instance/instance.ts';
import type { Change, Source } from './source.ts';

/** The instances of one service, which change only by `apply`. */
export class ListSource implements Source {
  readonly #listeners = new Listeners<Change>();
  readonly #instances = new Map<string, Instance>();
  #all: readonly Instance[] | undefined;
  readonly close: Source['close'];

  constructor(onClose?: () => void) {
    this.close = async () => onClose?.();
  }

  get all(): readonly Instance[] {
    this.#all ??= [...this.#instances.values()];
    return this.#all;
  }

  get isUnused(): boolean {
    return this.#instances.size === 0 && this.#listeners.size === 0;
  }

  on(_event: 'change', listener: (change: Change) => void): Off {
    return this.#listeners.add(listener);
  }

  apply({ added = [], changed = [], removed = [] }: Partial<Change>): void {
    for (const instance of added) this.#instances.set(instance.id, instance);
    for (const { after } of changed) this.#instances.set(after.id, after);
    for (const { instance } of removed) this.#instances.delete(instance.id);
    this.#all = undefined;
    this.#listeners.emit({ added, changed, removed });
  }
}
