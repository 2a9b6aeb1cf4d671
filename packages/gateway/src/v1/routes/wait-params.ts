import { parseDurationMs } from '@muster/contract';
import { badRequest } from '../../http/problem-details.ts';
import { parseCursor } from '../params/cursors.ts';
import { parseEtags, parsePrefer } from '../params/etags.ts';
import type { V1Request } from '../routing/router.ts';

type WaitRequest = {
  readonly query: {
    readonly wait?: string;
    readonly since?: string;
    readonly at?: number;
    readonly cursor?: string;
  };
  header(name: string): string | undefined;
};

/** Reads a long poll's duration from `?wait=30s`, or from `Prefer: wait=30`, which goes with If-None-Match. */
export function parseWait(request: WaitRequest): { readonly waitMs?: number; readonly fromNow?: boolean } {
  const { wait, since, at, cursor } = request.query;
  if (since !== undefined && wait === undefined) {
    throw badRequest('query: since requires wait, such as wait=30s');
  }
  if (wait !== undefined && (at ?? cursor) !== undefined) {
    const past = at === undefined ? 'cursor' : 'at';
    throw badRequest(`query: ${past} reads a past revision, which cannot change: omit wait`);
  }
  if (wait !== undefined) return { waitMs: parseDurationMs(wait) as number, fromNow: since === undefined };
  const { waitSeconds } = parsePrefer(request.header('prefer'));
  return waitSeconds === undefined ? {} : { waitMs: waitSeconds * 1000 };
}

/** Reads the conditions and the duration of a conditional GET. */
export function parseLongPoll(request: WaitRequest & Pick<V1Request<'getKey'>, 'call' | 'signal'>) {
  const { since } = request.query;
  const ifNoneMatch = parseEtags(request.header('if-none-match'), 'If-None-Match');
  const { waitMs, fromNow } = parseWait(request);
  return {
    ifNoneMatch,
    waitMs,
    fromNow,
    since: since === undefined ? undefined : parseCursor(since),
    signal: () => request.signal(),
    call: request.call,
  };
}
