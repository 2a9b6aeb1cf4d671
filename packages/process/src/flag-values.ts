/** Parses the values of flags. Error messages follow etcd and Go's flag package. */
import { BlockList, isIP } from 'node:net';
import { goDurationMs } from '@muster/base';

/** A flag's value is invalid. The message is the part after `invalid value "x" for flag -y: `. */
export class BadValue extends Error {
  override readonly name = 'BadValue';
  /** Says more than Go's "parse error", for a program that need not repeat etcd's wording. */
  readonly explanation: string;

  constructor(message: string, explanation = message) {
    super(message);
    this.explanation = explanation;
  }
}

/** Go's message for booleans differs from that for everything else. */
export class BadBoolean extends BadValue {}

/** Longer timeouts are cut to this, which is 12 days. Node's timers fire at once if they are set to over twice as much. */
const TIMER_MS_MAX = 2 ** 30;

export type Parser<T> = (text: string) => T;

const INT = /^[+-]?\d+$/;
const UINT = /^\d+$/;

export function parseText(text: string): string {
  return text;
}

export function parseBoolean(text: string): boolean {
  if (['1', 't', 'T', 'true', 'TRUE', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text)) return false;
  throw new BadBoolean('parse error', 'expected true or false');
}

/** Accepts safe integers only, although etcd's range is wider. */
export function parseInteger(text: string): number {
  if (!INT.test(text)) throw new BadValue('parse error', 'expected a whole number');
  return inRange(Number(text));
}

export function parseUnsigned(text: string): number {
  if (!UINT.test(text)) throw new BadValue('parse error', 'expected a whole number');
  return inRange(Number(text));
}

export function parsePositive(text: string): number {
  const value = parseUnsigned(text);
  if (value === 0) throw new BadValue('expected a whole number above 0');
  return value;
}

export function parsePort(text: string): number {
  const value = parseUnsigned(text);
  if (value > 65_535) throw new BadValue('expected a port, which is at most 65535');
  return value;
}

function inRange(value: number): number {
  if (!Number.isSafeInteger(value)) throw new BadValue('value out of range');
  return value;
}

/** Returns milliseconds, including fractions. */
export function parseDuration(text: string): number {
  const value = goDurationMs(text);
  if (value === undefined)
    throw new BadValue('parse error', 'expected a duration such as 250ms, 5s, 1m or 0');
  return value;
}

/** Returns whole milliseconds, rounded up, and at most `TIMER_MS_MAX`. */
export function parsePositiveDuration(text: string): number {
  const value = parseDuration(text);
  if (value <= 0) throw new BadValue('expected a duration above 0, such as 30s');
  if (value > Number.MAX_SAFE_INTEGER) throw new BadValue('value out of range');
  return Math.ceil(Math.min(value, TIMER_MS_MAX));
}

/** Like `parseDuration`, for a flag that sets one of Node's timers. */
export const parseDelay = (text: string): number => Math.min(parseDuration(text), TIMER_MS_MAX);

/** Accepts one of `choices`. The error lists them, unless `message` replaces it. */
export function parseEnum<const T extends string>(choices: readonly T[], message?: string): Parser<T> {
  return (text) => {
    const choice = choices.find((candidate) => candidate === text);
    if (choice === undefined) throw new BadValue(message ?? `expected one of ${choices.join(', ')}`);
    return choice;
  };
}

/** Splits at commas, trims the items and drops empty ones. */
export function parseNames(text: string): string[] {
  return text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
}

/** Parses comma-separated URLs to listen on. */
export function parseListenUrls(text: string): readonly string[] {
  const urls = parseNames(text);
  for (const url of urls) {
    if (!/^https?:\/\/(\[[0-9a-fA-F:.]+\]|[^/:?#[\]]+):\d{1,5}$/.test(url)) {
      throw new BadValue(`${url}: expected http://host:port or https://host:port`);
    }
  }
  return urls;
}

/** Parses comma-separated IP addresses and networks, and returns a test of whether an address is among them. */
export function parseNetworks(text: string): (address: string) => boolean {
  const networks = parseNames(text);
  if (networks.length === 0) return noAddress;
  const list = new BlockList();
  for (const network of networks) {
    const [, address = '', prefix] = /^([^/%]+)(?:\/(\d+))?$/.exec(network) ?? [];
    const bits = isIP(address) === 4 ? 32 : 128;
    if (isIP(address) === 0 || Number(prefix ?? bits) > bits)
      throw new BadValue(`${network}: expected an IP address, or a network such as 10.0.1.0/24`);
    list.addSubnet(address, Number(prefix ?? bits), getFamily(address));
  }
  return (address) => list.check(address, getFamily(address));
}

const noAddress = (): boolean => false;

const getFamily = (address: string) => (address.includes(':') ? 'ipv6' : 'ipv4');
