import type { KvEvent, KvItem, ServiceEvent, ServiceItem } from '@muster/contract';
import { instanceIdentity } from '@muster/services';
import { wireKeyIdentity } from '../kv/entry.ts';
import type { WireShape } from './watch-session.ts';

/** Describes the items and events of a key watch. */
export const KV_SHAPE: WireShape<KvItem, KvEvent> = {
  identity: wireKeyIdentity,
  event: (event) =>
    event.type === 'put'
      ? { ...event, identity: wireKeyIdentity(event.entry), item: event.entry }
      : { ...event, identity: wireKeyIdentity(event) },
};

/** Describes the items and events of a service watch. */
export const SERVICE_SHAPE: WireShape<ServiceItem, ServiceEvent> = {
  identity: instanceIdentity,
  event: (event) =>
    event.type === 'put'
      ? { ...event, identity: instanceIdentity(event.instance), item: event.instance }
      : { ...event, identity: instanceIdentity(event) },
};
