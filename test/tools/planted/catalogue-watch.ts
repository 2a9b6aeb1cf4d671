/** Watches: ordered, unique, reliable, atomic, resumable, bookmarkable. */
import type { Planted } from './planted.ts';

const HUB = 'packages/kv/src/watch/watch-hub.ts';
/** No bug of its own: a history takes several batches. */
const SMALL_BATCHES = {
  file: 'packages/kv/src/watch/watch-limits.ts',
  find: '  batchRevisions: 1000,',
  replace: '  batchRevisions: 3,',
};

export const WATCH: readonly Planted[] = [
  {
    id: 'watch-goes-on-from-the-header-revision',
    what: "A watch that reads history goes on behind the header's revision, not behind what it got (with short batches).",
    source: 'etcd-io/etcd#15288, gazette/core#336: the header revision may be ahead of the events',
    edits: [
      SMALL_BATCHES,
      {
        file: HUB,
        find: '    watcher.next = slice.next;\n',
        replace: '    watcher.next = Math.max(slice.next, (slice.response?.header.revision ?? 0) + 1);\n',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'slow-watch-skips',
    what: 'A watch whose sink was full goes on with the newest revision.',
    source: 'etcd mvcc: slow watchers become victims and are synced from history',
    edits: [
      {
        file: HUB,
        find: "    if (watcher.state !== 'stalled') return;\n",
        replace:
          "    if (watcher.state !== 'stalled') return;\n    watcher.next = Math.max(watcher.next, this.#newest + 1);\n",
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'gap-between-history-and-live',
    what: 'A watch reads history up to the revision at which it was made and goes on live: what came between is lost.',
    source: 'etcd mvcc: a watcher is synced when nothing lies between; ListAndWatch races (Kubernetes)',
    edits: [
      {
        file: HUB,
        find: 'const slice = this.#refills.slice(watcher, watcher.next, this.#newest, this.#header);',
        replace:
          'const end = Math.min(this.#newest, Math.max(watcher.next, watcher.createdRevision));\n    const slice = this.#refills.slice(watcher, watcher.next, end, this.#header);',
      },
      {
        file: HUB,
        find: 'if (watcher.next > this.#newest) this.#settle(watcher);\n',
        replace: 'if (watcher.next > watcher.createdRevision) this.#settle(watcher);\n',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'revision-in-several-responses',
    what: 'The events of one revision come in a response each.',
    source: 'etcd API guarantees, atomic; etcd-io/etcd#15318: one revision in several responses',
    edits: [
      {
        file: HUB,
        find: '      const taken = watcher.sink(response);\n',
        replace:
          '      const rooms = events.map((event) => watcher.sink({ ...response, batch: { ...batch, events: [event] } }));\n      const taken = rooms.find((room) => room !== true) ?? true;\n',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'progress-before-the-events',
    what: 'A watch is told of progress to a revision whose events it has yet to get.',
    source: 'etcd-io/etcd#15220: progress notifications were not in step with the stream',
    edits: [
      {
        file: HUB,
        find: "    if (watcher.state === 'lagging') return 1 + this.#refill(watcher);\n",
        replace:
          "    if (watcher.wantsProgress) this.#tellProgress(watcher);\n    if (watcher.state === 'lagging') return 1 + this.#refill(watcher);\n",
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'tombstone-as-previous-value',
    what: 'The first put after a deletion shows the tombstone as the previous value.',
    source: 'etcd API: prev_kv is absent when the key did not exist',
    edits: [
      {
        file: 'packages/kv/src/mvcc/mvcc-store.ts',
        find: 'const readBefore = (wantBefore || wantPrevValues) && parent !== undefined && !parent.deleted;',
        replace: 'const readBefore = (wantBefore || wantPrevValues) && parent !== undefined;',
      },
      {
        file: 'packages/kv/src/mvcc/mvcc-store.ts',
        find: '!wantPrevValues || next.version === 1',
        replace: '!wantPrevValues',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'previous-value-of-another-revision',
    what: 'History shows as the previous value of a change the value that the key has now.',
    source: 'etcd API: prev_kv is the key-value before the event; etcd-io/etcd#17352',
    edits: [
      {
        file: 'packages/kv/src/mvcc/history.ts',
        find: 'const prevKv = withPrev && kv.version !== 1 ? store.stateBefore(main, prev) : undefined;',
        replace:
          'const head = store.liveHead(kv.key);\n  const prevKv = withPrev && prev && head ? store.stateAt(head, main) : undefined;',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'watch-from-the-compact-revision-refused',
    what: 'A watch from exactly the compact revision is canceled as compacted.',
    source: 'etcd-io/etcd#19179: a watch opened at the compact revision',
    edits: [
      {
        file: HUB,
        find: 'const startCompacted = start > 0 && start < this.#source.compactRevision;',
        replace: 'const startCompacted = start > 0 && start <= this.#source.compactRevision;',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'compacted-watch-goes-on',
    what: 'A watch that compaction has overtaken goes on behind the compact revision without a word.',
    source: 'etcd API guarantees, reliable; etcd-io/etcd#15271',
    edits: [
      {
        file: 'packages/kv/src/watch/catch-up.ts',
        find: "if (from < this.#source.compactRevision) return 'compacted';",
        replace:
          'if (from < this.#source.compactRevision)\n      return this.slice(watcher, Math.min(this.#source.compactRevision, newest), newest, header);',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'canceled-watches-are-kept',
    what: 'A watch that was canceled stays in memory.',
    source: 'etcd-io/etcd#328; etcd-io/etcd#6134: watchers that were not removed',
    edits: [
      {
        file: HUB,
        find: '    this.#watchers.delete(watcher);\n',
        replace: '    if (!watcher.created) this.#watchers.delete(watcher);\n',
      },
    ],
    oracle: ['memory'],
  },
];
