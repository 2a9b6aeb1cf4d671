/**
 * The names in the zone `muster`. As in the SDK, all that stands before `.muster` is the name of a service, dots included.
 * Everything else is therefore marked by a label:
 *
 *     ( SERVICE | _SERVICE._tcp | _PROTOCOL._tcp.SERVICE ) { .TAG.tag } [ .CLUSTER.cluster ] { .NAMESPACE.ns } .muster
 *     ADDRESS-PORT.addr.muster
 */
import { isIPv4 } from 'node:net';
import { isNamespace, isServiceName } from '@muster/contract';
import { takeScope } from '../shared/zone-names.ts';

export const ZONE = 'muster';

export type ServiceName = {
  readonly kind: 'service';
  /** In lowercase, then as it was asked for, and then both with underscores for hyphens, as far as these differ. */
  readonly namespaces: readonly string[];
  /** As it was asked for. There is a second one if the labels can be the parts of a long name. */
  readonly services: readonly string[];
  /** In lowercase and sorted. */
  readonly tags: readonly string[];
  readonly cluster: string | undefined;
  /** It is the same for equal `tags` and `cluster`. */
  readonly filterKey: string;
  /** It has the form of RFC 2782. */
  readonly isSrv: boolean;
  /** Other names lie below it, whether or not the service exists. */
  readonly isParent: boolean;
};

export type Name =
  | ServiceName
  | { readonly kind: 'target'; readonly address: string }
  /** `parent` is an empty non-terminal: it has no records, but names below it may have some. */
  | { readonly kind: 'foreign' | 'apex' | 'parent' | 'absent' };

const LABEL_CHARS = 63;
const TRANSPORT = /^_(?:tcp|udp)$/i;
const MARKER = /^(?:ns|cluster|tag)$/i;
const TARGETS = 'addr';
const TARGET = /^(?:(\d+-\d+-\d+-\d+)|([\da-f]{32}))-\d{1,5}$/i;

/** Parses the `name` of a `DnsQuery`. */
export function parseName(wire: string): Name {
  const labels: string[] = [];
  for (let at = 0; at < wire.length; at += wire.charCodeAt(at) + 1)
    labels.push(wire.slice(at + 1, at + 1 + wire.charCodeAt(at)));
  if (labels.pop()?.toLowerCase() !== ZONE) return { kind: 'foreign' };
  if (labels.length === 0) return { kind: 'apex' };
  const isBelowTargets = labels.at(-1)?.toLowerCase() === TARGETS;
  const address = isBelowTargets && labels.length === 2 ? addressIn(labels[0] as string) : undefined;
  if (address !== undefined) return { kind: 'target', address };
  const isAboveTargets = isBelowTargets && labels.length === 1;
  const { ns, cluster, tags: asked } = takeScope(labels);
  const tags = [...new Set(asked.map((tag) => tag.toLowerCase()))].sort();
  const isParent = isAboveTargets || (labels.length <= 2 && MARKER.test(labels.at(-1) ?? ''));
  if (labels.length === 0) return { kind: 'parent' };
  const transport = labels.findIndex((label) => TRANSPORT.test(label));
  const isSrv = labels[0]?.startsWith('_') === true;
  if (transport === 0 || (transport === labels.length - 1 && !isSrv)) return { kind: 'parent' };
  const services = (isSrv ? servicesInSrv(labels, transport) : readings(labels)).filter((reading) =>
    isServiceName(reading),
  );
  if (services.length === 0 || !isNamespace(ns)) return { kind: 'absent' };
  const namespaces = addUnderscored([ns.toLowerCase(), ns]);
  const filterKey = JSON.stringify([cluster, tags]);
  return { kind: 'service', namespaces, services, tags, cluster, filterKey, isSrv, isParent };
}

/** Many clients refuse a host name with an underscore, so a hyphen also stands for one. */
export const hyphenate = (name: string): string => name.toLowerCase().replaceAll('_', '-');

/** Guesses what the names stand for, where the existing ones cannot be listed. */
export const addUnderscored = (names: readonly string[]): string[] => [
  ...new Set([...names, ...names.map((reading) => reading.replaceAll('-', '_'))]),
];

function servicesInSrv(labels: readonly string[], transport: number): string[] {
  if (transport === labels.length - 1) return readings(labels.slice(0, -1)).map((name) => name.slice(1));
  // gRPC's resolver asks for this name unbidden, and would take the instances for load balancers.
  return transport === 1 && labels[0]?.toLowerCase() !== '_grpclb' ? readings(labels.slice(2)) : [];
}

/** The dot after a full label may be part of the name, or may only be there because the label was full. */
function readings(labels: readonly string[]): string[] {
  const joined = labels.map((label, i) =>
    i === 0 || labels[i - 1]?.length === LABEL_CHARS ? label : `.${label}`,
  );
  return [...new Set([labels.join('.'), joined.join('')])];
}

/** Returns the names above that of a service, in lowercase and with hyphens and without the zone: `b.c` and `c` for `a.b.c`. */
export function listParents(service: string): string[] {
  if (service.length <= LABEL_CHARS && !service.includes('.')) return [];
  const labels = hyphenate(service).match(/[^.]{1,63}/g) ?? [];
  return labels.slice(1).map((_, i) => labels.slice(i + 1).join('.'));
}

/** Returns the SRV target for a port at an IP address. It is a valid host name, and contains the address. */
export function formatTarget(address: string, port: number): string {
  if (isIPv4(address)) return `${address.replaceAll('.', '-')}-${port}.${TARGETS}.${ZONE}`;
  const [head = '', tail = ''] = address
    .split('::')
    .map((half) => half.replace(/[^:]+/g, (group) => group.padStart(4, '0')).replaceAll(':', ''));
  return `${head.padEnd(32 - tail.length, '0')}${tail}-${port}.${TARGETS}.${ZONE}`;
}

function addressIn(label: string): string | undefined {
  const [, dashed, hex] = TARGET.exec(label) ?? [];
  const dotted = dashed?.replaceAll('-', '.') ?? '';
  return isIPv4(dotted) ? dotted : hex?.match(/.{4}/g)?.join(':');
}

/** A hyphen in a label also stands for any character of a tag that a host name cannot have, as in `v1-2` for `v1.2`. */
export function isTag(label: string, tag: string): boolean {
  if (label.length !== tag.length) return false;
  const lower = tag.toLowerCase();
  return label === lower || label === lower.replace(/[^\w-]/g, '-') || label === lower.replace(/[\W_]/g, '-');
}
