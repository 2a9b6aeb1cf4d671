import { fromBinaryString } from '@muster/base';
import type { EntryResource } from '@muster/contract';
import { MusterError } from '../core/errors.ts';
import type { CallResult } from '../transport/rest-client.ts';
import type { Codec, RawValue } from './codec.ts';

/** A key with its decoded value. */
export type Entry<T> = {
  /** If the key is not valid UTF-8, this is for display only and `keyBytes` holds the real key. */
  readonly key: string;
  readonly keyBytes?: Uint8Array;
  /** The value, as the codec has decoded it. */
  readonly value: T;
  /** The store's revision at which the key was created. */
  readonly createRevision: number;
  /** The store's revision at which the key was last written. */
  readonly modRevision: number;
  /** The number of writes to the key since it was created, starting at 1. */
  readonly version: number;
  /** The key's lease as 16 hex digits, if it has one. */
  readonly leaseId?: string;
  /**
   * Identifies the store that the revisions belong to. A wiped or restored store reuses revisions but has a new epoch. By
   * default, `ifRevision` compares no epoch.
   */
  readonly epoch?: string;
};

/** A key, as a string or as bytes. */
export type Key = string | Uint8Array;

type WireKey = { readonly key?: string | undefined; readonly keyBase64?: string | undefined };
type DecodedKey = Pick<Entry<unknown>, 'key' | 'keyBytes'>;

/** Returns a unique string for a key. Text keys and binary keys never collide. */
export function wireKeyIdentity(wire: WireKey): string {
  return wire.keyBase64 === undefined ? `k${wire.key ?? ''}` : `b${wire.keyBase64}`;
}

/** Reverses `wireKeyIdentity`. */
export function parseKeyIdentity(identity: string): DecodedKey {
  return decodeKey(identity[0] === 'b' ? { keyBase64: identity.slice(1) } : { key: identity.slice(1) });
}

export function decodeKey(wire: WireKey): DecodedKey {
  if (wire.keyBase64 === undefined) return { key: wire.key ?? '' };
  const keyBytes = decodeBase64(wire.keyBase64);
  return { key: new TextDecoder().decode(keyBytes), keyBytes };
}

/** `epoch` identifies the store that the entry was read from. */
export function toEntry<T>(wire: EntryResource, codec: Pick<Codec<T>, 'decode'>, epoch?: string): Entry<T> {
  const { createRevision, modRevision, version, lease } = wire;
  const key = decodeKey(wire);
  return {
    ...key,
    value: codec.decode(toRawValue(wire), key.key),
    createRevision,
    modRevision,
    version,
    ...(lease !== undefined && { leaseId: lease }),
    ...(epoch !== undefined && { epoch }),
  };
}

function toRawValue(wire: EntryResource): RawValue {
  return wire.valueBase64 === undefined ? (wire.value ?? '') : decodeBase64(wire.valueBase64);
}

/** Only keys are encoded. `Uint8Array.toBase64` is too new for the browsers of other people's pages. */
export function encodeBase64(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return btoa(text);
}

function decodeBase64(base64: string): Uint8Array {
  try {
    return fromBinaryString(atob(base64));
  } catch {
    throw new MusterError('BAD_RESPONSE', 'expected base64');
  }
}

export const readEpoch = (response: CallResult): string | undefined => response.header('x-store-epoch');
