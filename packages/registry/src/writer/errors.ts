/** The writer's own refusals. */
import { idToHex, KvError } from '@muster/contract';
import type { InstanceId } from '@muster/services';

/** Returns the NOT_FOUND error for an instance. */
export function noSuchInstance(name: InstanceId): KvError {
  return new KvError('NOT_FOUND', { detail: `service ${name.service} has no instance ${name.id}` });
}

export function expired(name: InstanceId): KvError {
  return new KvError('INSTANCE_EXPIRED', {
    detail: `${name.service}/${name.id} is not registered: PUT it again`,
  });
}

export function notRevokedYet(lease: bigint): KvError {
  const detail = `leaseId: lease ${idToHex(lease)} has expired, and the cluster has not revoked it yet: try again, or choose another id`;
  return new KvError('UNAVAILABLE', { detail });
}

export function takenOver(name: InstanceId, lease: bigint): KvError {
  const how = lease === 0n ? 'without a lease' : `under lease ${idToHex(lease)}`;
  return new KvError('CONFLICT', { detail: `${name.id} is registered ${how}` });
}

export function takesNoLease({ service, id }: InstanceId): KvError {
  const detail = `${service}/${id} is permanent, so it takes neither a lease nor heartbeats: use another id, or deregister it first`;
  return new KvError('CONFLICT', { detail });
}

export function malformed({ service, id }: InstanceId): KvError {
  const detail = `the value of ${service}/${id} is not an instance document: register the instance again, or deregister it`;
  return new KvError('CONFLICT', { detail });
}

export function conflict(): KvError {
  return new KvError('CONFLICT', { detail: 'the instance changes faster than it can be written: try again' });
}
