import { mark, type Steps } from '@muster/base';
import type { RevisionRecord } from '../storage/key-records.ts';
import type { MvccStore, RevisionWriter } from './mvcc-store.ts';

/** Reads back the changes of a revision that is still being written, in steps, and gives them to the store's listener. */
export function* notifyChangeListener(store: MvccStore, writer: RevisionWriter): Steps<void> {
  mark('kv: listener-previews-a-long-command');
  const { changeListener, meter } = store;
  const { main, changes, events } = writer;
  events.length = 0;
  if (changeListener === undefined) return;
  for (let sub = 0; sub < changes; sub++) {
    const { deleted, kv, prev } = store.changeAt({ main, sub }) as RevisionRecord;
    const cost = changeListener.preview({ type: deleted ? 'delete' : 'put', kv }, () =>
      kv.version === 1 ? undefined : store.stateBefore(main, prev),
    );
    if (meter.spend(cost)) yield* writer.pause();
  }
}
