/** Answers queries as the authority for the zone `muster`, whatever transport they came by. */

import { isIPv4 } from 'node:net';
import { type ClientId, clientAddress, getScheduler, LIMITS, Limiter } from '@muster/admission';
import { type Clock, type Log, throttleWarnings } from '@muster/base';
import { isRefusal, KvError } from '@muster/contract';
import type { Credentials } from '@muster/registry';
import type { AdapterContext } from '../shared/context.ts';
import { Lookup, type Resolution } from './lookup.ts';
import {
  type DnsQuery,
  type DnsResponse,
  encodeRecord,
  MESSAGE_BYTES_MAX,
  type Rcode,
  readQuery,
  roomIn,
  type Section,
  TYPE,
  writeResponse,
} from './message.ts';
import { type Name, parseName, type ServiceName, ZONE } from './names.ts';
import { addressRecord, buildSrvResponse, TTL } from './records.ts';

type Transport = 'udp' | 'tcp';

export type ZoneOptions = Pick<AdapterContext, 'registry' | 'clock' | 'log'> & {
  /** The value of `--dns-user`. */
  readonly user: Credentials | undefined;
  /** Charges a query to the rate limit of its source address, and returns whether it may be answered. */
  readonly admit: (address: string, transport: Transport) => boolean;
};

/** The client that has sent a query and gets its response. */
export type Asker = {
  readonly address: string;
  readonly port: number;
  readonly transport: Transport;
  /** The size of the largest datagram that may be sent there. */
  readonly udpBytesMax?: number;
  /** It must not throw. */
  send(response: Buffer): void;
};

const NAMES_MAX = 10_000;
const LOG_PERIOD_MS = 10_000;

const toSection = (record: Buffer): Section => ({ count: 1, parts: [record] });

/** The zone names itself as its server, like the local zones of RFC 6303, because each resolver is given the address. */
const NS = toSection(encodeRecord({ name: '@', type: 'NS', ttl: TTL, data: ZONE }));
const TIMERS = { serial: 1, refresh: 3600, retry: 600, expire: 86_400, minimum: TTL };
const SOA = toSection(
  encodeRecord({
    name: ZONE,
    type: 'SOA',
    ttl: TTL,
    data: { mname: ZONE, rname: 'nobody.invalid', ...TIMERS },
  }),
);
const NODATA: DnsResponse = { rcode: 'NOERROR', authorities: SOA };
const NXDOMAIN: DnsResponse = { rcode: 'NXDOMAIN', authorities: SOA };

export class Zone {
  /** The responses so far. */
  readonly totals: Record<Transport, Partial<Record<Rcode, number>>> = { udp: {}, tcp: {} };
  readonly #options: ZoneOptions;
  readonly #lookup: Lookup;
  readonly #waiting: Limiter;
  readonly #names = new Map<string, Name>();
  readonly #warn: Log['warn'];

  constructor(options: ZoneOptions) {
    this.#options = options;
    this.#lookup = new Lookup(options, options.user);
    this.#warn = throttleWarnings(options.log, options.clock, 1, LOG_PERIOD_MS);
    this.#waiting = new Limiter(LIMITS.dnsQueries, options.clock);
  }

  /** Sends at most one response. Returns a promise, which never rejects, only if that has to wait. */
  answer(packet: Buffer, asker: Asker): Promise<void> | undefined {
    const query = readQuery(packet);
    if (query === undefined) return undefined;
    if (!this.#options.admit(asker.address, asker.transport)) {
      // The source of a datagram may be forged, so a response could be part of an attack on it.
      return asker.transport === 'udp' ? undefined : this.#send(query, asker, { rcode: 'REFUSED' });
    }
    if (query.error !== undefined) return this.#send(query, asker, { rcode: query.error });
    const name = this.#parse(query.name);
    if (name.kind !== 'service') return this.#send(query, asker, buildFixedResponse(name, query.type));
    const found = this.#lookup.peek(name);
    if (found !== undefined) return this.#conclude(name, found, query, asker);
    const client = { address: clientAddress(asker.address), connection: asker.transport };
    const release = this.#waiting.tryAcquire(client.address);
    if (release !== undefined) return this.#answerLater(name, query, asker, client).finally(release);
    const stale = this.#lookup.peek(name, Number.POSITIVE_INFINITY) ?? new KvError('TOO_MANY_REQUESTS');
    return this.#conclude(name, stale, query, asker);
  }

  async #answerLater(name: ServiceName, query: DnsQuery, asker: Asker, client: ClientId): Promise<void> {
    const found = await this.#lookup.find(name, client).catch((error) => KvError.from(error));
    const scheduler = getScheduler(this.#options.clock);
    if (scheduler.shouldYield) await scheduler.yield(client);
    this.#conclude(name, found, query, asker);
  }

  #conclude(name: ServiceName, found: Resolution | KvError, query: DnsQuery, asker: Asker): undefined {
    if (!(found instanceof KvError))
      return this.#send(query, asker, buildServiceResponse(name, found, query, asker, this.#options.clock));
    const rcode = isRefusal(found) ? 'REFUSED' : 'SERVFAIL';
    const remedy = this.#options.user
      ? 'check --dns-user and its permissions'
      : 'name a user who may read services in --dns-user';
    const text = rcode === 'REFUSED' ? `a DNS query was refused: ${remedy}` : 'a DNS query got SERVFAIL';
    const ns = name.namespaces[0];
    const service = name.services[0];
    this.#warn({ ns, service, from: asker.address, error: found.message }, text);
    return this.#send(query, asker, { rcode });
  }

  #send(query: DnsQuery, asker: Asker, response: DnsResponse): undefined {
    const totals = this.totals[asker.transport];
    totals[response.rcode] = (totals[response.rcode] ?? 0) + 1;
    asker.send(writeResponse(query, response));
  }

  #parse(wire: string): Name {
    let name = this.#names.get(wire);
    if (name === undefined) {
      if (this.#names.size >= NAMES_MAX) this.#names.clear();
      name = parseName(wire);
      this.#names.set(wire, name);
    }
    return name;
  }
}

function buildFixedResponse(name: Exclude<Name, ServiceName>, type: number): DnsResponse {
  if (name.kind === 'foreign') return { rcode: 'REFUSED' };
  if (name.kind === 'absent') return NXDOMAIN;
  if (name.kind === 'apex' && type === TYPE.NS) return { rcode: 'NOERROR', answers: NS };
  if (name.kind === 'apex' && (type === TYPE.SOA || type === TYPE.ANY))
    return { rcode: 'NOERROR', answers: SOA };
  if (name.kind === 'target' && (type === TYPE.ANY || type === (isIPv4(name.address) ? TYPE.A : TYPE.AAAA)))
    return { rcode: 'NOERROR', answers: toSection(addressRecord('@', name.address)) };
  return NODATA;
}

function buildServiceResponse(
  name: ServiceName,
  found: Resolution,
  query: DnsQuery,
  asker: Asker,
  clock: Clock,
): DnsResponse {
  if (typeof found === 'string') {
    const isParent = name.isParent || (found === 'parent' && !name.isSrv);
    return isParent ? NODATA : NXDOMAIN;
  }
  const { udpBytesMax } = asker;
  const room = roomIn(
    query,
    udpBytesMax === undefined ? MESSAGE_BYTES_MAX : Math.min(udpBytesMax, query.udpBytes),
  );
  // ANY gets the records of one type (RFC 8482).
  const likeliest = name.isSrv ? TYPE.SRV : found.a.count > 0 ? TYPE.A : TYPE.AAAA;
  const type = query.type === TYPE.ANY ? likeliest : query.type;
  if (type === TYPE.SRV) return found.srv.count > 0 ? buildSrvResponse(found, room) : NODATA;
  if (type !== TYPE.A && type !== TYPE.AAAA && type !== TYPE.CNAME) return NODATA;
  if (found.cname.count > 0) {
    const answers = found.cname.next(room);
    return answers ? { rcode: 'NOERROR', answers } : { rcode: 'NOERROR', isTruncated: true };
  }
  const addresses = type === TYPE.A ? found.a : found.aaaa;
  if (type === TYPE.CNAME || addresses.count === 0) return NODATA;
  // A part of the addresses goes out without TC, which would make HAProxy drop all of its servers.
  return { rcode: 'NOERROR', answers: addresses.rotated(room, asker, clock.nowMs()) };
}
