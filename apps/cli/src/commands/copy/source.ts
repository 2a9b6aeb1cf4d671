import { rawBytes } from '@muster/base';
import { KvError } from '@muster/contract';
import { countFittingItems, SCAN_LIMITS, type Slice, scan } from '@muster/etcd';
import type { KeyValue } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { watchMessages } from '../../client/watch-iterator.ts';

/** etcd counts the whole range for each page, so pages are larger than a server's own. */
const PAGE_LIMITS = { ...SCAN_LIMITS, sliceBytes: 4 * 1024 * 1024, sliceItemsFirst: 100, scanItems: 10_000 };

export type KeyRange = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

/** Pages in the order of keys, all of one revision. With revision 0, that is the current one. */
export function pagesByKey(
  client: EtcdClient,
  span: KeyRange,
  revision: number,
  signal: AbortSignal,
): AsyncIterable<Slice> {
  return scan(client.api, { span, revision }, PAGE_LIMITS, client.options(signal));
}

/**
 * Pages through the keys at `revision` that were created after `after`, in order of creation. Keys with the same create
 * revision are never split over two pages.
 */
export async function* pagesByCreation(
  client: EtcdClient,
  range: KeyRange,
  revision: number,
  after: number,
  signal: AbortSignal,
): AsyncGenerator<readonly KeyValue[]> {
  let limit = PAGE_LIMITS.sliceItemsFirst;
  let from = after + 1;
  for (;;) {
    const { kvs, more } = await client.api.range(
      { ...range, limit, revision, minCreateRevision: from, sortOrder: 'ascend', sortTarget: 'create' },
      client.options(signal),
    );
    const last = kvs.at(-1);
    if (!last) return;
    // The last revision may continue past this page, so leave it to the next one.
    const whole = more ? kvs.filter((kv) => kv.createRevision < last.createRevision) : kvs;
    if (whole.length > 0) yield whole;
    if (!more) return;
    from = last.createRevision;
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    limit = whole.length === 0 ? limit * 2 : countFittingItems({ items: kvs.length, bytes }, PAGE_LIMITS);
  }
}

export type SourceState = {
  readonly clusterId: bigint;
  /** The source's epoch, if it is Muster. An import cannot resume from the revisions of another epoch. */
  readonly epoch?: string | undefined;
  readonly revision: number;
  /** 0 when never compacted. */
  readonly compacted: number;
};

/** Finds the compact revision with a watch from revision 1, which is canceled if any history is gone. */
export async function sourceState(client: EtcdClient, signal: AbortSignal): Promise<SourceState> {
  const { header } = await client.api.range({ key: rawBytes('\0'), countOnly: true }, client.options(signal));
  const { clusterId, epoch, revision = 0 } = header;
  const probe = { key: rawBytes('\0'), startRevision: 1 };
  const messages = watchMessages(client.api, probe, signal, {}, (handle) => handle.requestProgress());
  for await (const message of messages) {
    if (message.type === 'created') continue;
    if (message.type === 'canceled') {
      if (message.compactRevision === 0) throw new KvError('INTERNAL', { detail: message.reason });
      return { clusterId, epoch, revision, compacted: message.compactRevision };
    }
    break;
  }
  return { clusterId, epoch, revision, compacted: 0 };
}
