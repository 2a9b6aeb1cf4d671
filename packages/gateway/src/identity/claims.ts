/** Reads an issuer's token: whether it is meant as a login, whom it names, and why no rule matches it. */
import { abridged, printable } from '@muster/base';
import { KvError, type OidcIssuer, readClaim } from '@muster/contract';
import { decodeProtectedHeader, type JWTPayload } from 'jose';

const NAME_CHARS_MAX = 256;
/** The claims in a refusal share this length, because a member tells a gateway only the ends of a long refusal. */
const SHOWN_CHARS_MAX = 300;
/** The types of ID tokens and access tokens, in the header or in the claims with which Keycloak and Cognito tell them. */
const LOGIN_TYPE = /^(application\/)?((at\+|id_token\+)?jwt|jose|id|access|bearer)$/i;
/** Only ASCII counts, because other scripts have letters that look the same. */
const ADDRESS = /^[\w.+'-]{1,64}@[a-z\d.-]{1,190}$/i;

export const quote = (claim: unknown): string => abridged(JSON.stringify(claim) ?? 'missing', NAME_CHARS_MAX);

/** Returns what shows that a signed token is no login, or `undefined` if it is one (RFC 8725, section 3.12). */
export function findOtherPurpose(token: string, claims: JWTPayload): string | undefined {
  for (const type of [decodeProtectedHeader(token).typ, claims.typ, claims.token_use])
    if (type !== undefined && !LOGIN_TYPE.test(String(type))) return `the type ${quote(type)}`;
  // A logout token has `events`, and may lack a type. A token with `cnf` is valid only with the proof of a key.
  const claim = ['events', 'cnf'].find((name) => name in claims);
  return claim && `the claim ${claim}`;
}

/**
 * Returns a person's name for events and the log, which is `ISSUER#SUBJECT` unless the token has a verified address. An address gets
 * that prefix only if it may also name a user, or a person of another issuer. People can often choose their other claims.
 */
export function namePerson(
  claims: JWTPayload,
  issuers: readonly OidcIssuer[],
  users: { has(name: string): boolean },
): string {
  const address = readClaim(claims, 'email').find((text) => ADDRESS.test(text));
  const hasOtherPeople = ({ url, rules }: OidcIssuer) =>
    url !== claims.iss && rules.some(({ service }) => service === undefined);
  if (address && !users.has(address) && !issuers.some(hasOtherPeople)) return address;
  return `${claims.iss}#${abridged(printable(String(address ?? claims.sub ?? '')), NAME_CHARS_MAX)}`;
}

/** Returns the refusal of a valid token that matches no rule. It shows the token's own values, and none that a rule asks for. */
export function explainNoRule({ url, rules }: OidcIssuer, claims: JWTPayload): KvError {
  const names = new Set(rules.map(({ claim }) => claim));
  const found = [...names].map((name) => {
    const values = readClaim(claims, name).map(quote).join(', ');
    const shown = abridged(values || quote(claims[name]), SHOWN_CHARS_MAX / Math.min(names.size, 5));
    const isUnverified = name === 'email' && claims.email && !values;
    return `${name} is ${shown}${isUnverified ? `, but email_verified is ${quote(claims.email_verified)}` : ''}`;
  });
  const line = `- { claim: sub, value: ${quote(claims.sub)}, role: viewer }`;
  const detail = `no rule of ${url} matches the token (${found.join('; ') || 'there are no rules'}): change its claims at the issuer, or add a rule to the access file, such as ${line}`;
  return new KvError('PERMISSION_DENIED', { detail });
}
