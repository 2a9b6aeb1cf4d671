/** A scoped token lists the ids of the keys and rules by which its issuer had logged in, and ends when any of them is withdrawn. */
import { createHash, type X509Certificate } from 'node:crypto';
import type { AccessDocument, ClaimRule, OidcIssuer } from '@muster/contract';
import type { Accounts } from './accounts.ts';

const RULE_PREFIX = 'rule:';
const ruleIds = new WeakMap<AccessDocument, ReadonlySet<string>>();

/** Returns the fingerprint by which `musterd cert revoke` names the certificate's key. */
export const toKeyId = ({ publicKey }: X509Certificate): string =>
  createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex');

export function toRuleId({ url, audience, maxAgeSeconds }: OidcIssuer, rule: ClaimRule): string {
  const text = JSON.stringify([url, audience, maxAgeSeconds, rule]);
  return RULE_PREFIX + createHash('sha256').update(text).digest('base64url').slice(0, 12);
}

/** Whether a key among `ids` has been revoked or a rule has changed. It is also true until the accounts are known. */
export function hasLoginEnded(accounts: Accounts, ids: readonly string[]): boolean {
  const { access } = accounts;
  if (typeof access !== 'object') return true;
  const declared =
    ruleIds.get(access) ??
    new Set(access.issuers.flatMap((issuer) => issuer.rules.map((rule) => toRuleId(issuer, rule))));
  ruleIds.set(access, declared);
  return ids.some((id) => (id.startsWith(RULE_PREFIX) ? !declared.has(id) : accounts.isRevoked(id)));
}
