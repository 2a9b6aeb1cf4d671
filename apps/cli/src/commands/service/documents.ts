import {
  computeEffectiveFields,
  decodeStored,
  instanceOfKey,
  NO_VERDICT,
  type StoredInstance,
} from '@muster/contract';
import type { Event, KeyValue, ResponseHeader } from '@muster/kv';

/** A stored instance, with the operator's overrides applied. */
export type InstanceDocument = {
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly status: string;
  readonly health: string;
  readonly zone: string;
  readonly version: string;
  readonly weight: number;
  /** What an operator has set. */
  readonly override: StoredInstance['override'];
  readonly isPermanent: boolean;
  readonly check: StoredInstance['check'];
  /** An instance has this if it has a check. */
  readonly verdict: StoredInstance['verdict'];
  readonly kv: KeyValue;
};

/** Returns `undefined` if the key is not that of an instance in this namespace. */
export function decodeInstanceDocument(kv: KeyValue, namespace: string): InstanceDocument | undefined {
  const name = instanceOfKey(Buffer.from(kv.key).toString());
  if (name === undefined || name.namespace !== namespace) return undefined;
  const { service, id } = name;
  const document = decodeStored(kv.value);
  const own: Partial<StoredInstance> = document ?? {};
  const {
    url,
    address = '',
    port,
    zone = '',
    version = '',
    ...shown
  } = { ...own, ...computeEffectiveFields(own) };
  const host = port !== undefined && address.includes(':') ? `[${address}]` : address;
  return {
    service,
    id,
    address: url ?? `${host}${port !== undefined && host !== '' ? `:${port}` : ''}`,
    status: document ? (shown.status ?? 'up') : 'malformed',
    health: shown.health ?? 'unknown',
    zone,
    version,
    weight: shown.weight ?? 1,
    override: own.override,
    isPermanent: own.permanent === true && kv.lease === 0n,
    check: own.check,
    verdict: own.check && (own.verdict ?? NO_VERDICT),
    kv,
  };
}

/** One line of `service watch`. */
export type InstanceChange = {
  readonly change: 'added' | 'changed' | 'removed';
  readonly instance: InstanceDocument;
};

export function toInstanceChange(event: Event, namespace: string): InstanceChange | undefined {
  const instance = decodeInstanceDocument(
    event.type === 'delete' && event.prevKv ? event.prevKv : event.kv,
    namespace,
  );
  if (!instance) return undefined;
  if (event.type === 'delete') return { change: 'removed', instance };
  return { change: event.kv.version === 1 ? 'added' : 'changed', instance };
}

/** The changes that lead from the `known` instances of one service, by id, to its present ones. */
export function differences(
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

export type Snapshot = { readonly header: ResponseHeader; readonly instances: readonly InstanceDocument[] };
