/**
 * The keys of locks. The layout is that of etcd's locks and elections, so the two exclude each other: `NAME/LEASE`, with
 * the lease in hex, ordered by create revision. A semaphore queues under `NAME/queue=LEASE`, and the head of that queue
 * takes a key such as `NAME/place=0`. A further slash would put these keys into the queue of another lock.
 */
import { utf8Text } from '@muster/base';

export const SEMAPHORE_QUEUE = '/queue=';
export const SEMAPHORE_PLACES = '/place=';

type Candidate = {
  readonly key: string;
  readonly value: string | Uint8Array;
  readonly version: number;
  /** 16 hex digits. */
  readonly leaseId?: string | undefined;
};

/** etcd's clients write the lease without leading zeros. */
export const leaseInKey = (leaseId: string): string => leaseId.replace(/^0+/, '');

/** Lease ids are signed in etcd's API, so Go writes one whose top bit is set with a minus sign. */
const namesLease = (text: string, leaseId: string) =>
  text === leaseInKey(leaseId) || text === BigInt.asIntN(64, BigInt(`0x${leaseId}`)).toString(16);

/** etcd's Proclaim can move a leader's key to another lease than the one that the key names. */
const mayHaveMoved = (text: string, { version, value }: Candidate) =>
  version > 1 &&
  /^-?[1-9a-f][\da-f]{0,15}$/.test(text) &&
  !(typeof value === 'string' ? value : utf8Text(value)).startsWith('{"Op":0,"Addr":');

/**
 * Tells the entries of the queue or the places at `prefix` from other keys there, such as nested locks or the
 * endpoints of etcd's resolver for Go.
 */
export const isQueueEntry =
  (prefix: string) =>
  (entry: Candidate): boolean => {
    const last = entry.key.slice(prefix.length);
    if (prefix.endsWith(SEMAPHORE_PLACES) && /^\d+$/.test(last)) return true;
    return !!entry.leaseId && (namesLease(last, entry.leaseId) || mayHaveMoved(last, entry));
  };

/** Returns the lock or semaphore that a key belongs to, and the `place` that it holds. Any other key gives `undefined`. */
export function parseLockKey(
  entry: Candidate,
): { readonly name: string; readonly isSemaphore: boolean; readonly place: number | undefined } | undefined {
  const slash = entry.key.lastIndexOf('/');
  if (slash === -1 || !entry.leaseId) return undefined;
  const name = entry.key.slice(0, slash);
  const kind = [SEMAPHORE_PLACES, SEMAPHORE_QUEUE].find((marker) => entry.key.startsWith(marker, slash));
  if (!isQueueEntry(name + (kind ?? '/'))(entry)) return undefined;
  const place = kind === SEMAPHORE_PLACES ? Number(entry.key.slice(slash + kind.length)) : undefined;
  return { name, isSemaphore: kind !== undefined, place };
}

/** The value of a key of `musterd ctl lock` begins with this. Like etcd's clients, that command waits for every older key with its prefix. */
export const CTL_LOCK_HOLDER = 'musterd ctl lock';
