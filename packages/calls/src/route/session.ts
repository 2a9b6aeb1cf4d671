/** Keeps a session at its instance without a table: the client holds the session's value behind a prefix that names the instance. */

import type { Rules } from '@muster/contract';
import { instanceIdentity, type RequestHead } from '@muster/services';
import { hashText } from './hash.ts';

const PREFIX = /^m([\da-f]{1,8})~/;

/** The session of one request. */
export type StickySession = {
  /** The affinity key. It is a hash, because explanations show it. */
  readonly key: string | undefined;
  /** The `Target.hash` of the instance that has issued the session, if the client tells the truth. */
  readonly issuer: number | undefined;
  /** The header that the instance gets in place of the client's. */
  readonly headers: Record<string, string> | undefined;
  /** The name of the header in which a request carries the session. */
  readonly requestHeader: string;
  /** The name of the header in which a response issues the session. */
  readonly responseHeader: string;
  /** Adds the prefix to a value of `responseHeader`, unless that only repeats a key which the client has chosen. */
  addPrefix(line: string, instance: Parameters<typeof instanceIdentity>[0]): string;
};

/** Returns a function that reads the session of a request. `affinity` must have passed `parseRules`. */
export function compileAffinity({ cookie, header }: NonNullable<Rules['affinity']>) {
  const name = header ?? 'cookie';
  const start = `${cookie?.replaceAll('.', '\\.')}="?`;
  const inRequest = cookie ? new RegExp(`(?<=(?:^|;)\\s*${start})[^";]+`, 'g') : /.+/g;
  const inResponse = cookie ? new RegExp(`(?<=^${start})[^";]+`) : /.+/;

  return (request: Pick<RequestHead, 'getHeader'>): StickySession => {
    const text = request.getHeader(name) ?? '';
    const given = text.match(inRequest)?.[0];
    const issuer = given?.match(PREFIX)?.[1];
    return {
      key: given && String(hashText(given.replace(PREFIX, ''))),
      issuer: issuer === undefined ? undefined : Number.parseInt(issuer, 16) | 0,
      headers: issuer ? { [name]: text.replace(inRequest, (value) => value.replace(PREFIX, '')) } : undefined,
      requestHeader: name,
      responseHeader: header ?? 'set-cookie',
      addPrefix: (line, instance) =>
        line.replace(inResponse, (value) =>
          value === given ? value : `m${(hashText(instanceIdentity(instance)) >>> 0).toString(16)}~${value}`,
        ),
    };
  };
}
