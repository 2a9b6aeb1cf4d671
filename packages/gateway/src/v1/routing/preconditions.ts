/** Preconditions on writes (RFC 9110 section 13.1). Each one is either evaluated or refused. */

import { badRequest } from '../../http/problem-details.ts';
import type { ApiOperation } from '../openapi/document.ts';
import { type EtagList, matchRevisions, parseEtags } from '../params/etags.ts';

const HEADERS = ['If-Match', 'If-None-Match', 'If-Unmodified-Since'].map((name) => ({
  name,
  key: name.toLowerCase(),
}));

type HasHeaders = { header(name: string): string | undefined };

type Preconditions = { readonly match: EtagList | undefined; readonly none: EtagList | undefined };

/** Returns the headers that an operation must refuse. Reads refuse none, because caches and browsers add them. */
export function unsupportedPreconditions({ method, parameters }: ApiOperation): typeof HEADERS {
  if (method === 'get') return [];
  return HEADERS.filter(
    ({ name }) => !parameters.some((parameter) => parameter.in === 'header' && parameter.name === name),
  );
}

/** Throws BAD_REQUEST if the request has one of the headers `names`. `what` names the operation in the message. */
export function refusePreconditions(request: HasHeaders, what: string, names = HEADERS): void {
  for (const { name, key } of names) {
    if (request.header(key) === undefined) continue;
    throw badRequest(`${name} is not supported for ${what}, so nothing was changed: omit the header`, [
      { in: 'header', pointer: `/${name}`, expected: 'no such header' },
    ]);
  }
}

/** Returns `undefined` for an unconditional request. Throws BAD_REQUEST if a header is malformed. */
export function readPreconditions(request: HasHeaders): Preconditions | undefined {
  const match = parseEtags(request.header('if-match'), 'If-Match');
  const none = parseEtags(request.header('if-none-match'), 'If-None-Match');
  return match || none ? { match, none } : undefined;
}

/** Evaluates preconditions against a key. `modRevision` is `undefined` if the key does not exist. */
export function preconditionsHold(
  { match, none }: Preconditions,
  epoch: string,
  modRevision: number | undefined,
): boolean {
  const lists = (list: EtagList, weakly: boolean): boolean =>
    modRevision !== undefined && (list === '*' || matchRevisions(list, epoch, weakly).includes(modRevision));
  return (!match || lists(match, false)) && !(none && lists(none, true));
}
