/**
 * Reads queries and puts responses together (RFC 1035, section 4; RFC 6891). dns-packet encodes the records. Its decoder
 * is not used: it reads records of every type, none of which a query needs, and it loses the bounds of labels.
 */
import { type Answer, AUTHORITATIVE_ANSWER, encode, TRUNCATED_RESPONSE } from 'dns-packet';

export const TYPE = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
} as const;
const RCODE = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5, BADVERS: 16 };
export type Rcode = keyof typeof RCODE;

export const MESSAGE_BYTES_MAX = 65_535;
/** A datagram of this size crosses any IPv6 link in one piece. */
export const EDNS_BYTES = 1232;
const PLAIN_BYTES = 512;
const HEADER_BYTES = 12;
const NAME_BYTES_MAX = 255;
/** The fields between a record's name and its data. */
const FIELD_BYTES = 10;
/** A query has an OPT record, and perhaps a signature or the SOA record of a zone transfer. */
const RECORDS_MAX = 4;
const CLASS = { IN: 1, ANY: 255 };
const FLAG = { response: 0x8000, opcode: 0x7800, recursionDesired: 0x100, checkingDisabled: 0x10 };
const ECHOED_FLAGS = FLAG.opcode | FLAG.recursionDesired | FLAG.checkingDisabled;

export type DnsQuery = {
  readonly packet: Buffer;
  /** The name as it is on the wire, in Latin-1 and without the root's label. */
  name: string;
  type: number;
  /** Where the question ends in `packet`. */
  end: number;
  /** The size of the largest datagram that the client takes, in bytes. */
  udpBytes: number;
  /** The flags of the OPT record, if there is one. */
  ednsFlags: number | undefined;
  /** Set if the query gets this code whatever its name is. */
  error: Rcode | undefined;
};

/** Returns `undefined` for what must not be answered: a response, or less than a header. It never throws. */
export function readQuery(packet: Buffer): DnsQuery | undefined {
  if (packet.length < HEADER_BYTES || packet.readUInt16BE(2) & FLAG.response) return undefined;
  const query: DnsQuery = {
    packet,
    name: '',
    type: 0,
    end: HEADER_BYTES,
    udpBytes: PLAIN_BYTES,
    ednsFlags: undefined,
    error: undefined,
  };
  const error = readSections(query);
  query.error = packet.readUInt16BE(2) & FLAG.opcode ? 'NOTIMP' : error;
  return query;
}

function readSections(query: DnsQuery): Rcode | undefined {
  const { packet } = query;
  const questions = packet.readUInt16BE(4);
  if (questions === 0) return readRecords(query) ?? 'FORMERR';
  const root = lastLabelAt(packet, HEADER_BYTES);
  if (questions > 1 || packet[root] !== 0 || root + 5 > packet.length) return 'FORMERR';
  query.name = packet.toString('latin1', HEADER_BYTES, root);
  query.type = packet.readUInt16BE(root + 1);
  query.end = root + 5;
  const klass = packet.readUInt16BE(root + 3);
  const isServed =
    (klass === CLASS.IN || klass === CLASS.ANY) && query.type !== TYPE.AXFR && query.type !== TYPE.IXFR;
  return readRecords(query) ?? (isServed ? undefined : 'REFUSED');
}

/** Finds the OPT record, and skips the others. */
function readRecords(query: DnsQuery): Rcode | undefined {
  const { packet } = query;
  const records = packet.readUInt16BE(6) + packet.readUInt16BE(8) + packet.readUInt16BE(10);
  if (records > RECORDS_MAX) return 'FORMERR';
  let version = 0;
  for (let i = 0, at = query.end; i < records; i++) {
    const last = lastLabelAt(packet, at);
    const isPointer = (packet[last] ?? 0) >= 0xc0;
    const fields = last + (isPointer ? 2 : 1);
    if ((packet[last] !== 0 && !isPointer) || fields + FIELD_BYTES > packet.length) return 'FORMERR';
    if (packet.readUInt16BE(fields) === TYPE.OPT) {
      if (query.ednsFlags !== undefined || packet[at] !== 0) return 'FORMERR';
      query.udpBytes = Math.max(PLAIN_BYTES, packet.readUInt16BE(fields + 2));
      query.ednsFlags = packet.readUInt16BE(fields + 6);
      version = packet.readUInt8(fields + 5);
    }
    at = fields + FIELD_BYTES + packet.readUInt16BE(fields + 8);
    if (at > packet.length) return 'FORMERR';
  }
  return version === 0 ? undefined : 'BADVERS';
}

/** Returns where the plain labels of a name end. A valid name has the root's label or a pointer there. */
function lastLabelAt(packet: Buffer, start: number): number {
  let at = start;
  for (let size = packet[at] ?? 0; size > 0 && size < 64; size = packet[at] ?? 0) {
    if (at + size + 1 - start >= NAME_BYTES_MAX) break;
    at += size + 1;
  }
  return at;
}

/** Encoded records, which follow each other in a section. */
export type Section = { readonly count: number; readonly parts: readonly Uint8Array[] };

export type DnsResponse = {
  readonly rcode: Rcode;
  readonly answers?: Section;
  readonly authorities?: Section;
  readonly additionals?: Section;
  readonly isTruncated?: boolean;
};

/** Encodes a record. With the name `@` it belongs to whatever name the question has. No other name is compressed. */
export function encodeRecord(record: Answer): Buffer {
  if (record.name !== '@') return encode({ answers: [record] }).subarray(HEADER_BYTES);
  const bytes = encode({ answers: [{ ...record, name: '.' }] }).subarray(HEADER_BYTES - 1);
  bytes.writeUInt16BE(0xc000 | HEADER_BYTES);
  return bytes;
}

const OPT = encodeRecord({ type: 'OPT', name: '.', udpPayloadSize: EDNS_BYTES } as Answer);

/** Returns how many bytes are left for records in a response of `bytesMax`. */
export const roomIn = (query: DnsQuery, bytesMax: number): number =>
  bytesMax - query.end - (query.ednsFlags === undefined ? 0 : OPT.length);

/** The question is copied, because resolvers check that its case is as they sent it. */
export function writeResponse(query: DnsQuery, response: DnsResponse): Buffer {
  const { packet, end, ednsFlags } = query;
  const { answers, authorities, additionals } = response;
  const sections = [answers, authorities, additionals];
  let size = end + (ednsFlags === undefined ? 0 : OPT.length);
  for (const section of sections) if (section) for (const part of section.parts) size += part.length;
  const bytes = Buffer.allocUnsafe(size);
  for (let i = 0; i < end; i++) bytes[i] = packet[i] as number;
  const rcode = RCODE[response.rcode];
  const authority = rcode === RCODE.NOERROR || rcode === RCODE.NXDOMAIN ? AUTHORITATIVE_ANSWER : 0;
  const flags = FLAG.response | authority | (response.isTruncated ? TRUNCATED_RESPONSE : 0);
  bytes.writeUInt16BE(flags | (packet.readUInt16BE(2) & ECHOED_FLAGS) | (rcode & 15), 2);
  bytes.writeUInt16BE(end > HEADER_BYTES ? 1 : 0, 4);
  bytes.writeUInt16BE(answers?.count ?? 0, 6);
  bytes.writeUInt16BE(authorities?.count ?? 0, 8);
  bytes.writeUInt16BE((additionals?.count ?? 0) + (ednsFlags === undefined ? 0 : 1), 10);
  let at = end;
  for (const section of sections) {
    if (section === undefined) continue;
    for (const part of section.parts) {
      bytes.set(part, at);
      at += part.length;
    }
  }
  if (ednsFlags === undefined) return bytes;
  bytes.set(OPT, at);
  bytes[at + 5] = rcode >> 4;
  // Only the flag "DNSSEC OK" is echoed (RFC 3225).
  bytes[at + 7] = (ednsFlags >> 8) & 0x80;
  return bytes;
}
