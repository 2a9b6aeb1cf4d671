/** An instance as its callers know it. Its fields are those of `instance-schema.ts`. */
import type { Instance as RegisteredInstance } from '@muster/contract';

/**
 * An instance to choose from. It is `suspect` if its registration has expired although it may still run. A suspect that is `trusted`
 * gets its usual share of calls, and any other suspect is a last resort. An `unconfirmed` suspect gets no call, because another
 * program may have its address. Calls wait a moment for its confirmation, and longer while it is `silent` on an open connection.
 */
export type KnownInstance = RegisteredInstance & {
  readonly suspect?: true;
  readonly trusted?: true;
  readonly unconfirmed?: true;
  readonly silent?: true;
};

/** The result is unique because no part can contain a slash. */
export const instanceIdentity = ({ service, id, lane }: Pick<KnownInstance, 'service' | 'id' | 'lane'>) =>
  lane ? `${service}/${id}/${lane}` : `${service}/${id}`;

/** The ttl of a registration that gives none. */
export const REGISTRATION_TTL_MS = 15_000;
