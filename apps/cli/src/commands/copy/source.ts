import { rawBytes } from '@muster/base';
import { KvError } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { watchMessages } from '../../client/watch-iterator.ts';

/** About how many bytes one page of keys brings. */
const PAGE_BYTES = 4 * 1024 * 1024;
const PAGE_KEYS_FIRST = 100;
const PAGE_KEYS_MAX = 10_000;

export type KeyRange = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

/** How many keys to ask for next, so that a page has about `PAGE_BYTES`. */
function nextLimit(kvs: readonly KeyValue[]): number {
  const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
  const fitting = bytes === 0 ? PAGE_KEYS_MAX : Math.floor((PAGE_BYTES * kvs.length) / bytes);
  return Math.max(1, Math.min(PAGE_KEYS_MAX, fitting));
}

/** Pages in the order of keys, all of one revision. */
export async function* pagesByKey(
  client: EtcdClient,
  range: KeyRange,
  revision: number,
  signal: AbortSignal,
): AsyncGenerator<readonly KeyValue[]> {
  let { key } = range;
  let limit = PAGE_KEYS_FIRST;
  for (;;) {
    const request = { key, rangeEnd: range.rangeEnd, limit, revision };
    const { kvs, more } = await client.api.range(request, client.options(signal));
    if (kvs.length > 0) yield kvs;
    const last = kvs.at(-1);
    if (!more || !last) return;
    key = Buffer.concat([last.key, Uint8Array.of(0)]);
    limit = nextLimit(kvs);
  }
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
  let limit = PAGE_KEYS_FIRST;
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
    limit = whole.length === 0 ? limit * 2 : nextLimit(kvs);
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
