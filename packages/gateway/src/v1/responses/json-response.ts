import { KvError, writeJson } from '@muster/contract';
import type { KeyValue, ResponseHeader } from '@muster/kv';
import { type Reply, ReplyHeaders } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { formatCursor } from '../params/cursors.ts';
import { keyEtag } from '../params/etags.ts';

/** The headers that tell a client which store and revision a response reflects. */
export function storeHeaders(
  context: V1Context,
  header: ResponseHeader,
  revision = getRevision(header),
): ReplyHeaders {
  const epoch = context.getEpoch(header);
  return new ReplyHeaders([
    'x-store-revision',
    String(revision),
    'x-store-epoch',
    epoch,
    'x-store-cursor',
    formatCursor(epoch, revision),
    'cache-control',
    'no-cache',
    'x-content-type-options',
    'nosniff',
    'vary',
    'Accept',
  ]);
}

export function json(body: unknown, status: number, headers: ReplyHeaders): Reply {
  headers.set('content-type', 'application/json');
  return { status, headers, body: [writeJson(body)] };
}

export function preconditionFailed(
  context: V1Context,
  kv: KeyValue | undefined,
  header: ResponseHeader,
): KvError {
  return new KvError('PRECONDITION_FAILED', {
    detail: kv ? `the key is at revision ${kv.modRevision}` : 'the key does not exist',
    extra: {
      current: kv
        ? {
            modRevision: kv.modRevision,
            version: kv.version,
            etag: keyEtag(context.getEpoch(header), kv.modRevision),
          }
        : null,
      revision: getRevision(header),
    },
  });
}
