/** Records who writes an instance's document: the login that registers it as `loginId`, and an operator as `changedBy`. */

import type { KeyValue } from '@muster/kv';
import type { Author, StoredInstance } from '@muster/services';
import type { RequestLogin } from '../revocation/login-ids.ts';
import { toLoginId } from '../revocation/revocations.ts';
import type { RegisteringLogin } from '../routing/revocation-table.ts';
import { encodeStored } from '../store/instances.ts';
import type { InstanceWrite } from './compare-and-set.ts';

/** A registration's document, and who is behind it. */
export type AuthoredDocument = {
  /** The document's bytes, which name its authors. */
  readonly value: Uint8Array;
  /** The login that registers the instance. It is absent where the servers tell no logins apart. */
  readonly registrant: RegisteringLogin | undefined;
  /** The operator who declares a permanent instance. An instance under a lease has none. */
  readonly author: Author | undefined;
};

/** Writes the authors of a registration into the document `stored`, which replaces `kv`, and encodes it. */
export async function recordAuthors(
  change: InstanceWrite,
  login: RequestLogin | undefined,
  stored: StoredInstance,
  kv: KeyValue | undefined,
): Promise<AuthoredDocument> {
  const registrant = login && (await login.identify(!stored.permanent));
  if (registrant) stored.loginId = toLoginId(registrant);

  const author = stored.permanent ? await buildAuthor(change, 'register', kv) : undefined;
  const value = encodeStored(author ? { ...stored, changedBy: author } : stored);
  return { value, registrant, author };
}

/** Returns the `changedBy` for a document that replaces `kv`. */
export async function buildAuthor(
  { writer, call }: InstanceWrite,
  action: Author['action'],
  kv: KeyValue | undefined,
  reason?: string,
): Promise<Author> {
  const { user, address }: Partial<Author> = call.internal ? {} : await writer.audit.describe(call);
  return { action, replaces: kv?.modRevision ?? 0, user, address, reason };
}
