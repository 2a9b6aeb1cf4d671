/** The encoded records of a service, and the choice of those that fit into a response. */
import { isIPv4 } from 'node:net';
import type { Steps } from '@muster/base';
import { hostAndPort, type Instance } from '@muster/contract';
import type { Snapshot } from '@muster/registry';
import { computeShares, findCatchAll } from '@muster/services';
import { BestRanked, findEndpoints, type InstanceEndpoint, rankInstance } from '../shared/endpoints.ts';
import { type DnsResponse, encodeRecord, MESSAGE_BYTES_MAX, type Section } from './message.ts';
import { formatTarget, isTag, type ServiceName } from './names.ts';

/** Resolvers must not keep an instance that has begun to drain. */
export const TTL = 0;
/** HAProxy divides weights by this. */
const WEIGHT_UNIT = 256;
const WEIGHT_UNITS_MAX = 255;
const HOST_NAME = /^(?=.{1,253}$)(?:[\w-]{1,63}\.)*[\w-]{1,63}$/;
const SLIDE_MS = 10_000;
/** One step handles this many instances or records. */
const STEP = 100;

/** Records of one type, back to back. */
class RecordSet {
  readonly bytes: Uint8Array;
  /** Where each record begins, and where the last one ends. */
  readonly #offsets: Uint32Array;
  #turn = 0;

  constructor(records: readonly Uint8Array[]) {
    const offsets = new Uint32Array(records.length + 1);
    this.#offsets = offsets;
    for (const [i, { length }] of records.entries()) offsets[i + 1] = (offsets[i] as number) + length;
    // A slice of Node's pool of buffers would keep all of the pool alive.
    this.bytes = new Uint8Array(offsets[records.length] as number);
    for (const [i, record] of records.entries()) this.bytes.set(record, offsets[i]);
  }

  get count(): number {
    return this.#offsets.length - 1;
  }

  /** Returns the first records, as many as fit into `room` bytes. */
  first(room: number): Section {
    if (this.bytes.length <= room) return { count: this.count, parts: [this.bytes] };
    let count = 0;
    while ((this.#offsets[count + 1] as number) <= room) count++;
    return { count, parts: this.#range(0, count) };
  }

  /**
   * Returns as many records of equal size as fit into `room` bytes, beginning with another one each time. If not all fit,
   * `client` chooses which. A proxy asks from one socket, so its servers stay, whereas a forwarder asks from a new port each
   * time. For a forwarder that keeps its port, the part also moves on by one record every `SLIDE_MS`.
   */
  rotated(room: number, client: { readonly address: string; readonly port: number }, nowMs: number): Section {
    const count = Math.min(this.count, Math.floor(room / (this.#offsets[1] as number)));
    const start =
      count < this.count ? hashText(`${client.port} ${client.address}`) + Math.floor(nowMs / SLIDE_MS) : 0;
    const turn = this.#turn++ % count;
    return { count, parts: this.#range(start, turn, this.#range(start + turn, count - turn)) };
  }

  /** Returns the next record in turn, if it fits. */
  next(room: number): Section | undefined {
    const parts = this.#range(this.#turn++, 1);
    return (parts[0] as Uint8Array).length <= room ? { count: 1, parts } : undefined;
  }

  /** Adds `count` records to `parts`. The first record follows the last. */
  #range(start: number, count: number, parts: Uint8Array[] = []): Uint8Array[] {
    const from = start % this.count;
    const to = Math.min(from + count, this.count);
    if (to > from) parts.push(this.bytes.subarray(this.#offsets[from], this.#offsets[to]));
    return to - from < count ? this.#range(0, count - (to - from), parts) : parts;
  }
}

/** FNV-1a. */
function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x1000193);
  return hash >>> 0;
}

export type ServiceRecords = {
  /** False if no instance gets calls. */
  readonly exists: boolean;
  readonly a: RecordSet;
  readonly aaaa: RecordSet;
  /** It is empty unless all instances have host names that the server has not resolved. */
  readonly cname: RecordSet;
  /** It ends with the first record that no message has room for. */
  readonly srv: RecordSet;
  /** The addresses of the targets in `srv`. */
  readonly targets: RecordSet;
};

export const addressRecord = (name: string, data: string): Buffer =>
  encodeRecord({ name, type: isIPv4(data) ? 'A' : 'AAAA', ttl: TTL, data });

/** Encodes the instances that the SDK would call among those with the name's tags and cluster. */
export function* buildRecords(snapshot: Snapshot, asked: ServiceName): Steps<ServiceRecords> {
  const endpoints = yield* endpointsWith(snapshot, asked);
  const byFamily: Record<InstanceEndpoint['family'], Buffer[]> = { 0: [], 4: [], 6: [] };
  const srv: Buffer[] = [];
  const targets: Buffer[] = [];
  const hosts = new Set<string>();
  const scale = createScale(endpoints);
  let srvBytes = 0;
  for (const [i, { host, family, port, weight }] of endpoints.entries()) {
    if (i % STEP === STEP - 1) yield;
    const name = host.replace(/\.$/, '');
    if (family === 0 && !HOST_NAME.test(name)) continue;
    if (!hosts.has(name)) {
      const alias = { name: '@', type: 'CNAME', ttl: TTL, data: name } as const;
      byFamily[family].push(family === 0 ? encodeRecord(alias) : addressRecord('@', name));
      hosts.add(name);
    }
    if (port === undefined || srvBytes > MESSAGE_BYTES_MAX) continue;
    const data = {
      priority: 1,
      weight: scale(weight),
      port,
      target: family === 0 ? name : formatTarget(name, port),
    };
    const record = encodeRecord({ name: '@', type: 'SRV', ttl: TTL, data });
    srvBytes += record.length;
    srv.push(record);
    if (family !== 0) targets.push(addressRecord(data.target, name));
  }
  return {
    exists: endpoints.length > 0,
    a: toRecordSet(byFamily[4]),
    aaaa: toRecordSet(byFamily[6]),
    cname: toRecordSet(hosts.size === byFamily[0].length ? byFamily[0] : []),
    srv: toRecordSet(srv),
    targets: toRecordSet(targets),
  };
}

const NONE = new RecordSet([]);
const toRecordSet = (records: readonly Buffer[]): RecordSet =>
  records.length === 0 ? NONE : new RecordSet(records);

function* endpointsWith(snapshot: Snapshot, { tags, cluster }: ServiceName): Steps<InstanceEndpoint[]> {
  const { entries } = yield* snapshot.instances(cluster ? { cluster } : {});
  const hasTags = (instance: Instance) =>
    tags.every((label) => instance.tags.some((tag) => isTag(label, tag)));
  const best = new BestRanked<Instance>();
  for (const [i, { value }] of entries.entries()) {
    if (i % STEP === STEP - 1) yield;
    const rank = hasTags(value) ? rankInstance(value) : undefined;
    if (rank !== undefined && hostAndPort(value)) best.add(rank, value);
  }
  const shares = computeShares(findCatchAll(snapshot.states[0]?.routes), best.routable);
  const weights = shares && toUnits(shares);
  const merged = new Map<string, InstanceEndpoint>();
  for (const [i, instance] of (shares ? best.routable : best.items).entries()) {
    if (i % STEP === STEP - 1) yield;
    for (const endpoint of findEndpoints(instance, snapshot, weights && (weights.get(instance) ?? 0))) {
      const key = `${endpoint.port} ${endpoint.host}`;
      const before = merged.get(key)?.weight ?? 0;
      // Shares add up, because a whole cluster may be behind one address.
      const weight = endpoint.weight + (shares ? before : 0);
      if (weight > before) merged.set(key, { ...endpoint, weight });
    }
  }
  return [...merged.values()];
}

/** Rounding would distort the smallest share most, so that one becomes a whole number, unless the largest is then too large. */
function toUnits(shares: ReadonlyMap<Instance, number>): ReadonlyMap<Instance, number> {
  const least = [...shares.values()].reduce((min, share) => Math.min(min, share));
  const most = [...shares.values()].reduce((max, share) => Math.max(max, share));
  const scale = Math.floor((WEIGHT_UNITS_MAX * least) / most) / least;
  return scale > 0
    ? new Map([...shares].map(([instance, share]) => [instance, Math.round(share * scale)]))
    : shares;
}

/** Small whole weights keep their exact ratios. Others are scaled so that the largest becomes the largest possible. */
function createScale(endpoints: readonly InstanceEndpoint[]): (weight: number) => number {
  const most = endpoints.reduce((max, { weight }) => Math.max(max, weight), 0);
  const isExact = most <= WEIGHT_UNITS_MAX && endpoints.every(({ weight }) => Number.isInteger(weight));
  return (weight) =>
    WEIGHT_UNIT * (isExact ? weight : Math.max(1, Math.round((weight / most) * WEIGHT_UNITS_MAX)));
}

/** Leaves out the targets' addresses first. Only if that is not enough does it leave out instances, and say so. */
export function buildSrvResponse({ srv, targets }: ServiceRecords, room: number): DnsResponse {
  const answers = srv.first(room);
  if (srv.bytes.length + targets.bytes.length <= room)
    return { rcode: 'NOERROR', answers, additionals: targets.first(room) };
  return { rcode: 'NOERROR', answers, isTruncated: answers.count < srv.count };
}
