/** The two sources of a subscription's snapshot. */
import { type Steps, utf8Text } from '@muster/base';
import { countBytes } from '@muster/etcd';
import type { Caller, EtcdCallOptions } from '@muster/kv';
import type { CatalogListing, InstanceQuery } from '@muster/registry';
import { type ScanSlice, type ScanTotals, scan } from '@muster/store-access';
import { getRevision, type V1Context } from '../context/context.ts';
import { toEntry } from '../json/kv-entries.ts';
import type { KeySpan } from '../params/keys.ts';

/** Takes the JSON array of one frame. */
type Send = (items: string, more: boolean) => void;

type SnapshotSource = {
  /** Does early what `next` would do first, if that needs no memory of its own. */
  open?(): Promise<unknown>;
  /** Reads as much as may be sent without waiting for the client. Call it only while `more` is true. */
  next(): Promise<{ readonly revision: number; readonly more: boolean; steps(send: Send): Steps<void> }>;
  /** Frees what is held between the parts. */
  close?(): void;
};

type ChargedCall = EtcdCallOptions & { readonly caller: Required<Pick<Caller, 'hold'>> };

/** Reads keys from the store, a slice at a time. Nothing is held between the slices. */
export function keySnapshot(
  { api, limits }: V1Context,
  options: { readonly span: KeySpan; readonly keysOnly: boolean; readonly sample: ScanTotals },
  call: ChargedCall,
): SnapshotSource {
  const slices = scan(api, options, limits, call);
  return {
    async next() {
      const slice = (await slices.next()).value as ScanSlice;
      call.caller.hold(countBytes(slice.kvs));
      const steps = (send: Send) =>
        sendKeys(slice, options.keysOnly, limits.outFrameBytes, send, call.caller);
      return { revision: slice.revision, more: slice.more, steps };
    },
  };
}

function* sendKeys(
  { kvs, more }: ScanSlice,
  keysOnly: boolean,
  frameBytes: number,
  send: Send,
  caller: Caller,
): Steps<void> {
  let items: string[] = [];
  let size = 0;
  for (const kv of kvs) {
    const item = JSON.stringify(toEntry(kv, 'auto', keysOnly));
    if (items.length > 0 && size + item.length > frameBytes) {
      send(`[${items.join(',')}]`, true);
      items = [];
      size = 0;
    }
    items.push(item);
    size += item.length;
    yield;
    if (caller.aborted) return;
  }
  send(`[${items.join(',')}]`, more);
}

/** A slow reader keeps a listing that the catalog may have dropped. It exists once, so only its oldest reader pays. */
const readers = new WeakMap<CatalogListing<unknown>, Set<(bytes: number) => void>>();

/** Sends the catalog's encoded answer, a chunk at a time. `keep` charges the client for the rest of the snapshot. */
export function instanceSnapshot(
  context: V1Context,
  query: InstanceQuery,
  call: EtcdCallOptions,
  keep: (bytes: number) => void,
): SnapshotSource {
  let open: { readonly revision: number; readonly listing: CatalogListing<unknown> } | undefined;
  let sent = 0;
  const chargeOldest = (listing: CatalogListing<unknown>) =>
    readers.get(listing)?.values().next().value?.(listing.bytes);
  const list = async () => {
    const { header, listing } = await context.registry.listInstances(query, call);
    open = { revision: getRevision(header), listing };
    readers.set(listing, (readers.get(listing) ?? new Set()).add(keep));
    chargeOldest(listing);
    return open;
  };
  return {
    open: list,
    async next() {
      const { revision, listing } = open ?? (await list());
      const index = sent++;
      return { revision, more: sent < listing.chunks, steps: (send) => sendChunk(listing, index, send) };
    },
    close() {
      if (open && readers.get(open.listing)?.delete(keep)) chargeOldest(open.listing);
    },
  };
}

function* sendChunk(listing: CatalogListing<unknown>, index: number, send: Send): Steps<void> {
  const chunk = listing.chunk(index);
  yield;
  send(`[${utf8Text(chunk.subarray(index === 0 ? 0 : ','.length))}]`, index + 1 < listing.chunks);
}
