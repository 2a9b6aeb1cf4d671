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
