import { decodeStored, type Instance } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { decodeInstance } from '@muster/registry';

/** An instance as clients see it, with its key. `location` is its URL as registered, or else its address and port. */
export type InstanceDocument = Instance & { readonly location: string; readonly kv: KeyValue };

/** Returns `undefined` if the key is not that of an instance in this namespace. */
export function decodeInstanceDocument(kv: KeyValue, namespace: string): InstanceDocument | undefined {
  const instance = decodeInstance(kv, namespace);
  const location = decodeStored(kv.value)?.url ?? instance?.url?.slice('http://'.length) ?? instance?.address;
  return instance && { ...instance, location: location ?? '', kv };
}

/** One line of `service watch`. */
export type InstanceChange = {
  readonly change: 'added' | 'changed' | 'removed';
  readonly instance: InstanceDocument;
};

/** The changes that lead from the `known` instances of one service, by id, to its present ones. */
export function findChanges(
  known: ReadonlyMap<string, InstanceDocument>,
  present: readonly InstanceDocument[],
): InstanceChange[] {
  const ids = new Set(present.map(({ id }) => id));
  const changes: InstanceChange[] = [];
  for (const instance of known.values())
    if (!ids.has(instance.id)) changes.push({ change: 'removed', instance });
  for (const instance of present) {
    const before = known.get(instance.id);
    if (before?.kv.modRevision !== instance.kv.modRevision)
      changes.push({ change: before ? 'changed' : 'added', instance });
  }
  return changes;
}
