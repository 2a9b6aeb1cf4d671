import { sleep } from '@muster/base';
import type { StoreParts } from './parts.ts';

const PERIOD_MS = 2000;
/** Texts whose change has not followed for this long are deleted. */
const ABANDONED_MS = 300_000;

/** Finishes the work of servers that have failed in the middle of a large write, or have met a full store. Every server does this, until the signal fires. */
export async function maintain({ store, table, writer }: StoreParts, signal: AbortSignal): Promise<void> {
  const { clock } = store;
  let stagedSince = new Map<string, number>();

  await store.session.repeat('cannot finish a change of configurations', signal, async () => {
    const { markerRevision } = table.records;
    await sleep(clock, PERIOD_MS, signal);
    if (signal.aborted) return;
    if (table.records.markerRevision === markerRevision) await writer.settle();
    await writer.followFuses();

    stagedSince = new Map([...table.records.staging].map((id) => [id, stagedSince.get(id) ?? clock.nowMs()]));
    for (const [id, sinceMs] of stagedSince)
      if (clock.nowMs() - sinceMs >= ABANDONED_MS) await writer.discard(id);
  });
}
