/** Parses the values of flags that only a member has. Error messages follow etcd and Go's flag package. */
import { BadValue, type Parser, parseBoolean, parseEnum, parseNames } from '@muster/process/flag-values';

/** Parses comma-separated listen or advertise URLs and sorts them, as etcd does. */
export function parseUrls(text: string): string[] {
  return text
    .split(',')
    .map((url) => checkedUrl(url.trim()))
    .sort();
}

/** Like `parseUrls`, but accepts an empty list. */
export function parseUrlsOrNone(text: string): string[] {
  return text.trim() === '' ? [] : parseUrls(text);
}

const SCHEMES = ['http:', 'https:', 'unix:', 'unixs:'];

function checkedUrl(url: string): string {
  if (!/^[A-Za-z][A-Za-z0-9+.-]*:/.test(url) && /^[^/?#]*:/.test(url))
    throw new BadValue(`parse "${url}": first path segment in URL cannot contain colon`);
  const scheme = url.slice(0, url.indexOf(':') + 1).toLowerCase();
  if (!SCHEMES.includes(scheme)) {
    throw new BadValue(`URL scheme must be http, https, unix, or unixs: ${url}`);
  }
  if (scheme.startsWith('unix')) return url;
  const match = /^[^:]*:\/\/([^/?#]*)(.*)$/.exec(url);
  const authority = match?.[1] ?? '';
  const port = /^(?:\[[^\]]*\]|[^:@[\]]+):(\d+)$/.exec(authority)?.[1];
  if (port === undefined) throw new BadValue(`URL address does not have the form "host:port": ${url}`);
  if (match?.[2] !== '') throw new BadValue(`URL must not contain a path: ${url}`);
  if (Number(port) > 65535) throw new BadValue(`address ${port}: invalid port`);
  return url;
}

/** Like `parseEnum`, but fails with etcd's message. */
export function parseChoice<const T extends string>(choices: readonly T[]): Parser<T> {
  return parseEnum(choices, 'invalid value');
}

/** Translates etcd's name of a TLS version to Node's. Empty text means no preference. */
export function parseTlsVersion(text: string): 'TLSv1.2' | 'TLSv1.3' | undefined {
  if (text === '') return undefined;
  if (text !== 'TLS1.2' && text !== 'TLS1.3') throw new BadValue(`unexpected TLS version "${text}"`);
  return `TLSv${text.slice(3) as '1.2' | '1.3'}`;
}

/** The feature gates of etcd 3.7, with their default state in Muster. Other names are refused. */
export const FEATURES: ReadonlyMap<string, { readonly stage: 'ALPHA' | 'BETA'; readonly on: boolean }> =
  new Map([
    ['AllAlpha', { stage: 'ALPHA', on: false }],
    ['AllBeta', { stage: 'BETA', on: false }],
    ['CompactHashCheck', { stage: 'ALPHA', on: false }],
    ['FastLeaseKeepAlive', { stage: 'BETA', on: true }],
    ['InitialCorruptCheck', { stage: 'ALPHA', on: false }],
    ['LeaseCheckpoint', { stage: 'ALPHA', on: true }],
    ['LeaseCheckpointPersist', { stage: 'ALPHA', on: true }],
    ['PriorityRequest', { stage: 'ALPHA', on: false }],
    ['SetMemberLocalAddr', { stage: 'ALPHA', on: false }],
    ['StopGRPCServiceOnDefrag', { stage: 'ALPHA', on: false }],
    ['TxnModeWriteWithSharedBuffer', { stage: 'BETA', on: true }],
  ]);

/** Parses `Name=true,Other=false`. */
export function parseFeatureGates(text: string): ReadonlyMap<string, boolean> {
  const gates = new Map<string, boolean>();
  for (const pair of parseNames(text)) {
    const [name = '', value] = pair.split('=').map((part) => part.trim());
    if (value === undefined) throw new BadValue(`missing bool value for ${name}`);
    if (!FEATURES.has(name)) throw new BadValue(`unrecognized feature gate: ${name}`);
    try {
      gates.set(name, parseBoolean(value));
    } catch {
      throw new BadValue(`invalid value of ${name}=${value}, expected true or false`);
    }
  }
  return gates;
}
