import type { IncomingHttpHeaders } from 'node:http';
import type { Prng } from '@muster/base';

/** A client's id is accepted only if it is short and safe to log. */
const ACCEPTABLE = /^[\w.:-]{1,64}$/;

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

const hex32 = (n: number): string =>
  `${HEX[n >>> 24]}${HEX[(n >>> 16) & 255]}${HEX[(n >>> 8) & 255]}${HEX[n & 255]}`;

/** Returns the client's `X-Request-Id` if that is acceptable, or else 16 random hex digits. */
export function chooseRequestId(headers: IncomingHttpHeaders, prng: Prng): string {
  const given = headers['x-request-id'];
  return typeof given === 'string' && ACCEPTABLE.test(given)
    ? given
    : hex32(prng.uint32()) + hex32(prng.uint32());
}
