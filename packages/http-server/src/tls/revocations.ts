/** Finds revoked certificates for connections that are already open. OpenSSL consults its lists only in a handshake. */
import { createHash, type X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { StartRefused } from '@muster/process';
import { parseCertificate } from './chain.ts';
import { encodePem } from './pem.ts';

type Element = { readonly tag: number; readonly body: Buffer; readonly end: number };

/** A certificate as a revocation list names it. Both parts are DER in hexadecimal. */
export type Issued = { readonly issuer: string; readonly serial: string };

/** The issuer's common name and the dates of a list. A list that names no next update never expires. */
export type ListDates = { readonly subject: string; readonly fromMs: number; readonly toMs: number };

const INTEGER = 0x02;
const BIT_STRING = 0x03;
const SEQUENCE = 0x30;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
const LIST_EXTENSIONS = 0xa0;
const COMMON_NAME = '550403';
const LIST_NUMBER = '551d14';

export class RevocationLists {
  readonly #byIssuer = new Map<string, ListDates & { readonly serials: Set<string> }>();

  /** Takes the PEM lists that OpenSSL has accepted. Like OpenSSL, it uses the first of an authority's newest lists. */
  constructor(lists: readonly string[]) {
    for (const pem of lists) {
      const fields = fieldsOfList(pem);
      // RFC 5280, section 5.1. The version before these, the next update and the entries are all optional.
      const [, name, thisUpdate, ...rest] = fields.slice(fields[0]?.tag === INTEGER ? 1 : 0);
      const issuer = toHex(name);
      const fromMs = parseTime(thisUpdate) ?? 0;
      if (fromMs <= (this.#byIssuer.get(issuer)?.fromMs ?? -Infinity)) continue;
      const entries = parseElements(rest.find(({ tag }) => tag === SEQUENCE)?.body);
      const serials = new Set(entries.map(({ body }) => toHex(parseElements(body)[0])));
      this.#byIssuer.set(issuer, {
        subject: parseCommonName(name),
        fromMs,
        toMs: parseTime(rest[0]) ?? Infinity,
        serials,
      });
    }
  }

  /** The lists that count, one for each authority. */
  get lists(): readonly ListDates[] {
    return [...this.#byIssuer.values()];
  }

  has({ issuer, serial }: Issued): boolean {
    return this.#byIssuer.get(issuer)?.serials.has(serial) ?? false;
  }
}

/**
 * Returns one PEM string for each list in `bytes`, because Node reads only the first list of a string. Lists in PEM and
 * DER may follow each other, with lines of text between them.
 *
 * @throws StartRefused if there is no list or a part of one, since skipping it would admit revoked certificates
 */
export function revocationLists(file: string, bytes: Buffer): string[] {
  const text = bytes.toString('latin1');
  const pem = /-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----/y;
  const comment = /(?:(?!-----BEGIN X509 CRL)[\t\r -\xff])*(?:\n|$|(?=-----BEGIN X509 CRL))/y;
  const measureMatch = (pattern: RegExp, at: number) => {
    pattern.lastIndex = at;
    return pattern.exec(text)?.[0].length ?? 0;
  };
  const lists: string[] = [];
  let at = 0;
  while (at < bytes.length) {
    const ofDer = signedLength(bytes.subarray(at));
    const ofPem = measureMatch(pem, at);
    if (ofDer > 0) lists.push(encodePem('X509 CRL', bytes.subarray(at, at + ofDer)));
    else if (ofPem > 0) lists.push(text.slice(at, at + ofPem));
    const length = ofDer || ofPem || measureMatch(comment, at);
    if (length === 0) break;
    at += length;
  }
  if (at === bytes.length && lists.length > 0) return newestFirst(lists);
  const found = at < bytes.length ? `the part from byte ${at} on cannot be read` : 'there is no list';
  throw new StartRefused(`${file}: ${found}; expected whole revocation lists in PEM or DER`);
}

/** Returns the length of the signed DER structure with which `bytes` begins, or 0 if there is no whole one. */
function signedLength(bytes: Buffer): number {
  if (bytes[0] !== SEQUENCE || bytes.length < 2) return 0;
  const { body, end } = elementAt(bytes, 0);
  if (end > bytes.length) return 0;
  const tags = parseElements(body).map(({ tag }) => tag);
  return tags.join() === [SEQUENCE, SEQUENCE, BIT_STRING].join() ? end : 0;
}

/**
 * Orders PEM lists by their numbers, and those without one from the last to the first. OpenSSL uses the list of an
 * authority with the latest date, and the first one of those that were made in the same second.
 */
function newestFirst(lists: readonly string[]): string[] {
  return lists
    .map((pem, index) => ({ pem, index, number: readListNumber(pem) }))
    .sort((a, b) => Number(b.number - a.number) || b.index - a.index)
    .map(({ pem }) => pem);
}

/** RFC 5280, section 5.2.3. A list without a number has 0. */
function readListNumber(pem: string): bigint {
  const wrapped = fieldsOfList(pem).find(({ tag }) => tag === LIST_EXTENSIONS);
  const extensions = parseElements(parseElements(wrapped?.body)[0]?.body).map(({ body }) =>
    parseElements(body),
  );
  const value = extensions.find(([id]) => toHex(id) === LIST_NUMBER)?.at(-1);
  return BigInt(`0x0${toHex(parseElements(value?.body)[0])}`);
}

function fieldsOfList(pem: string): Element[] {
  return signedFields(Buffer.from(pem.replace(/-----[^-]+-----/g, ''), 'base64'));
}

/** Returns the certificates of a server that was dialled. For a client, Node may leave out those of its authorities. */
export function shownBy(socket: TLSSocket): X509Certificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  // A root is its own issuer.
  for (
    let each = socket.getPeerCertificate(true);
    each?.raw && !chain.has(each);
    each = each.issuerCertificate
  )
    chain.add(each);
  return [...chain].map(({ raw }) => parseCertificate(raw));
}

/** Names the first certificate that was shown, and every shown or trusted authority above it. */
export function buildChain(
  shown: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): Issued[] {
  const chain = new Set(shown.slice(0, 1));
  const issuers = [...shown, ...authorities];
  for (const each of chain) for (const issuer of issuers) if (each.checkIssued(issuer)) chain.add(issuer);
  return [...chain].map(({ raw }) => {
    const fields = signedFields(raw);
    const [serial, , issuer] = fields.slice(fields[0]?.tag === INTEGER ? 0 : 1);
    return { issuer: toHex(issuer), serial: toHex(serial) };
  });
}

/** Returns the SHA-256 of a DER certificate's SubjectPublicKeyInfo in hexadecimal. A renewal that keeps the key keeps it too. */
export function fingerprintKey(der: Buffer): string {
  const signed = parseElements(parseElements(der)[0]?.body)[0]?.body ?? der;
  const fields = parseElements(signed);
  const [subject, key] = fields.slice(fields[0]?.tag === INTEGER ? 4 : 5);
  return createHash('sha256').update(signed.subarray(subject?.end, key?.end)).digest('hex');
}

/** Certificates and lists both begin with the sequence that their signature covers. */
function signedFields(der: Buffer): Element[] {
  return parseElements(parseElements(parseElements(der)[0]?.body)[0]?.body);
}

/** Splits DER into its elements. It never throws, whatever the bytes are. */
function parseElements(der: Buffer = Buffer.alloc(0)): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at + 2 <= der.length;) {
    const element = elementAt(der, at);
    elements.push(element);
    at = element.end;
  }
  return elements;
}

/** `end` lies beyond the bytes if the element was cut short. */
function elementAt(der: Buffer, at: number): Element {
  const first = der[at + 1] as number;
  const start = at + 2 + (first < 0x80 ? 0 : first - 0x80);
  const length =
    first < 0x80 ? first : der.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
  return { tag: der[at] as number, body: der.subarray(start, start + length), end: start + length };
}

/** Returns `undefined` for anything but a time. RFC 5280 lets years of two digits begin with 1950. */
function parseTime(element: Element | undefined): number | undefined {
  if (element?.tag !== UTC_TIME && element?.tag !== GENERALIZED_TIME) return undefined;
  const text = element.body.toString('latin1');
  const century = element.tag === GENERALIZED_TIME ? '' : text < '50' ? '20' : '19';
  const ms = Date.parse(`${century}${text}`.replace(/^(.{4})(..)(..)(..)(..)(..)Z$/, '$1-$2-$3T$4:$5:$6Z'));
  return Number.isNaN(ms) ? undefined : ms;
}

function parseCommonName(name: Element | undefined): string {
  const pairs = parseElements(name?.body).map(({ body }) => parseElements(parseElements(body)[0]?.body));
  return pairs.findLast(([type]) => toHex(type) === COMMON_NAME)?.[1]?.body.toString() ?? '';
}

function toHex(element: Element | undefined): string {
  return element?.body.toString('hex') ?? '';
}
