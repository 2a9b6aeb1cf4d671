/** Turns a response's fields into a status and headers, if they obey the rules of RFC 9113, sections 8.2 and 8.3. */
import type { HeaderField } from './hpack.ts';
import { isRegularField, LENGTH } from './request-head.ts';

type ResponseHead = {
  readonly status: number;
  /** Alternating names and values, without the status. */
  readonly headers: string[];
  /** The declared length of the body in bytes, if any. */
  readonly contentLength: number | undefined;
};

/** HTTP/2 has no upgrades, and so no status 101. */
const STATUS = /^(?!101)[1-9]\d\d$/;

/** Returns `undefined` if the response is malformed. */
export function parseResponseHead(fields: readonly HeaderField[]): ResponseHead | undefined {
  const first = fields[0];
  if (first?.name !== ':status' || !STATUS.test(first.value)) return undefined;

  const headers: string[] = [];
  let contentLength: number | undefined;
  for (let i = 1; i < fields.length; i++) {
    const field = fields[i] as HeaderField;
    if (!isRegularField(field)) return undefined;
    headers.push(field.name, field.value);

    if (field.name !== 'content-length') continue;
    if (contentLength !== undefined || !LENGTH.test(field.value)) return undefined;
    contentLength = Number(field.value);
  }
  return { status: Number(first.value), headers, contentLength };
}
