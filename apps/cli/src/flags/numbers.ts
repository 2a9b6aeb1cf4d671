import { badArgs } from '../process/failure.ts';

const INT64_MAX = 2n ** 63n - 1n;
const UINT64_MAX = 2n ** 64n - 1n;

/** Makes the error to throw out of Go's reason. */
type Refuse = (reason: string) => Error;

/** A lease id in hexadecimal, signed 64 bits; `what` names the argument in the error. */
export function parseLeaseId(text: string, what: string): bigint {
  return parseHex(
    text,
    'ParseInt',
    (reason) => badArgs(`${what} (${reason}), expecting ID in Hex`),
    INT64_MAX,
  );
}

/** A member id in hexadecimal, unsigned 64 bits. */
export function parseMemberId(text: string): bigint {
  return parseHex(text, 'ParseUint', (reason) =>
    badArgs(`bad member ID arg (${reason}), expecting ID in Hex`),
  );
}

/** As Go's ParseInt or ParseUint in base 16. */
export function parseHex(
  text: string,
  parser: 'ParseInt' | 'ParseUint',
  refuse: Refuse,
  max = UINT64_MAX,
): bigint {
  const shown = `strconv.${parser}: parsing ${JSON.stringify(text)}`;
  const sign = parser === 'ParseInt' ? '[+-]?' : '';
  if (!new RegExp(`^${sign}[0-9a-fA-F]+$`).test(text)) throw refuse(`${shown}: invalid syntax`);
  const magnitude = BigInt(`0x${text.replace(/^[+-]/, '')}`);
  if (magnitude > max) throw refuse(`${shown}: value out of range`);
  return text.startsWith('-') ? -magnitude : magnitude;
}

/** As Go's ParseInt(text, 10, 64), narrowed to what a revision or a count can be. */
export function parseDecimal(text: string, refuse: Refuse): number {
  const shown = `strconv.ParseInt: parsing ${JSON.stringify(text)}`;
  if (!/^[+-]?[0-9]+$/.test(text)) throw refuse(`${shown}: invalid syntax`);
  if (!Number.isSafeInteger(Number(text))) throw refuse(`${shown}: value out of range`);
  return Number(text);
}
