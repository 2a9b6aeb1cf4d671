/** Keeps a session at its instance without a table: the client holds the session's value behind a prefix that names the instance. */
import { instanceIdentity, type RequestHead, type Rules } from '@muster/contract';
import { hashText } from './hash.ts';

const PREFIX = /^m([\da-f]{1,8})~/;

/** Returns a function that reads the session of a request. `affinity` must have passed `parseRules`. */
export function compileAffinity({ cookie, header }: NonNullable<Rules['affinity']>) {
  const [name, start] = [header ?? 'cookie', `${cookie?.replaceAll('.', '\\.')}="?`];
  const inRequest = cookie ? new RegExp(`(?<=(?:^|;)\\s*${start})[^";]+`, 'g') : /.+/g;
  const inResponse = cookie ? new RegExp(`(?<=^${start})[^";]+`) : /.+/;
  return (request: Pick<RequestHead, 'getHeader'>) => {
    const text = request.getHeader(name) ?? '';
    const given = text.match(inRequest)?.[0];
    const issuer = given?.match(PREFIX)?.[1];
    return {
      /** The affinity key. It is a hash, because explanations show it. */
      key: given && String(hashText(given.replace(PREFIX, ''))),
      /** The `Target.hash` of the instance that has issued the session, if the client tells the truth. */
      issuer: issuer === undefined ? undefined : Number.parseInt(issuer, 16) | 0,
      /** The header that the instance gets in place of the client's. */
      headers: issuer ? { [name]: text.replace(inRequest, (value) => value.replace(PREFIX, '')) } : undefined,
      requestHeader: name,
      responseHeader: header ?? 'set-cookie',
      /** Adds the prefix to a value of `responseHeader`, unless that only repeats a key which the client has chosen. */
      addPrefix: (line: string, instance: Parameters<typeof instanceIdentity>[0]) =>
        line.replace(inResponse, (value) =>
          value === given ? value : `m${(hashText(instanceIdentity(instance)) >>> 0).toString(16)}~${value}`,
        ),
    };
  };
}

export type Session = ReturnType<ReturnType<typeof compileAffinity>>;
