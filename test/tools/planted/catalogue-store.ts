/** The key space: transactions, versions, ranges, compaction. */
import type { Planted } from './planted.ts';

const TXN = 'packages/kv/src/txn/write-txn.ts';
const MVCC = 'packages/kv/src/mvcc/mvcc-store.ts';
const COMPACTION = 'packages/kv/src/mvcc/compaction.ts';

export const STORE: readonly Planted[] = [
  {
    id: 'half-of-a-failed-txn-stays',
    what: 'A transaction is checked while it runs: what it did before it failed stays.',
    source: 'etcd-io/etcd#14110: an error in the middle of a transaction, found by Jepsen',
    edits: [
      {
        file: 'packages/kv/src/state-machine/applier.ts',
        find: '      result = yield* runTxn(store, writer, command, limit);\n',
        replace:
          '      try {\n        result = yield* runTxn(store, writer, command, limit);\n      } catch (error) {\n        writer.finish();\n        throw error;\n      }\n',
      },
      {
        file: TXN,
        find: '    checkTxnPut(store, op.put, () => !deleted.has(binaryString(key)) && store.liveHead(key) !== undefined);\n',
        replace: '    assert(key.length > 0 && deleted !== undefined, binaryString(key));\n',
      },
      {
        file: TXN,
        find: "      responses.push({ type: 'put', put: executeTxnPut(store, writer, op.put, deferredReads) });\n",
        replace:
          "      checkTxnPut(store, op.put, () => store.liveHead(op.put.key) !== undefined);\n      responses.push({ type: 'put', put: executeTxnPut(store, writer, op.put, deferredReads) });\n",
      },
    ],
    oracle: ['linearizability', 'watch', 'store-hash', 'fatal'],
  },
  {
    id: 'compares-after-the-first-ignored',
    what: 'A transaction is decided by its first compare alone.',
    source: 'etcd API: the compares are a conjunction',
    edits: [
      {
        file: TXN,
        find: 'for (const compare of request.compare) {\n    succeeded',
        replace: 'for (const compare of request.compare.slice(0, 1)) {\n    succeeded',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'compare-sees-the-tombstone',
    what: 'A compare takes the tombstone of a deleted key for the key.',
    source: 'etcd-io/etcd#14028: what a deleted key compares as',
    edits: [
      {
        file: TXN,
        find: "if (range.kind === 'single') return holdsFor(store, compare, store.liveHead(compare.key), cost);",
        replace:
          "if (range.kind === 'single') return holdsFor(store, compare, store.head(compare.key), cost);",
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'create-revision-of-the-former-life',
    what: 'A key that is put after its deletion keeps the create revision of its tombstone.',
    source: 'etcd API: create_revision and version restart with each generation of a key',
    edits: [
      {
        file: MVCC,
        find: 'createRevision: live ? head.createRevision : this.main,',
        replace: 'createRevision: head?.createRevision ?? this.main,',
      },
    ],
    // The workload of lease transactions may notice first, by a lease that outlives its key.
    oracle: ['linearizability', 'lease'],
  },
  {
    id: 'delete-range-takes-its-end',
    what: 'A deletion of [a, b) removes b too.',
    source: 'etcd API: range_end is excluded',
    edits: [
      {
        file: TXN,
        find: '    deleted.add(start, end);\n',
        replace:
          '    const last = range.to && store.liveHead(range.to);\n    if (range.to && last) doomed.push([range.to, last]);\n    yield* removeFound();\n    deleted.add(start, end);\n',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'unchanged-put-skipped-where-somebody-watches',
    what: 'A put of the value that is there makes no revision, but only where previous values are read for watches.',
    source: 'Schneider (1990): replicas must not act on what is not in the log',
    edits: [
      {
        file: TXN,
        find: '  const before = writer.put(key, value, lease, head, prevKv);\n',
        replace:
          '  const known = store.wantPrevValues && head && !head.deleted && head.lease === lease;\n  if (known && binaryString(store.valueOf(head).value) === binaryString(value)) return { revision: writer.visibleRevision };\n  const before = writer.put(key, value, lease, head, prevKv);\n',
      },
    ],
    oracle: ['store-hash', 'linearizability', 'fatal'],
  },
  {
    id: 'compaction-takes-the-newest-version',
    what: 'Compaction goes one revision too far: what a key was at the compact revision is gone.',
    source: 'etcd-io/etcd#22376: compaction removed live values',
    edits: [
      {
        file: COMPACTION,
        find: 'to: revisionKey(end + 1, 0) };',
        replace: 'to: revisionKey(end + 2, 0) };',
      },
    ],
    oracle: ['store-hash', 'linearizability', 'watch', 'fatal'],
  },
  {
    id: 'compaction-takes-a-key-that-came-back',
    what: 'With a tombstone compaction removes its key, though it was put again since.',
    source: 'etcd-io/etcd#22376: a key deleted and created again, lost by compaction',
    edits: [
      {
        file: COMPACTION,
        find: "if (head.main === main && head.sub === sub) engine.delete('keys', kv.key);",
        replace: "if (head.main >= main && sub >= 0) engine.delete('keys', kv.key);",
      },
    ],
    oracle: ['linearizability', 'store-hash', 'lease'],
  },
  {
    id: 'compaction-takes-the-tombstone-at-its-revision',
    what: 'A deletion at exactly the compact revision is removed: a watch from there does not see it.',
    source: 'etcd-io/etcd#18089: a watch misses the delete that was compacted at its own revision',
    edits: [
      {
        file: COMPACTION,
        find: 'if (!isDeletion(record) || main >= target) return;',
        replace: 'if (!isDeletion(record) || main > target) return;',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'compact-revision-not-readable',
    what: 'Reads at exactly the compact revision are refused.',
    source: 'etcd API: revisions before the compact revision are superseded, it itself is kept',
    edits: [
      {
        file: MVCC,
        find: "if (revision < compactRevision) throw new KvError('COMPACTED', { extra });",
        replace: "if (revision <= compactRevision) throw new KvError('COMPACTED', { extra });",
      },
    ],
    oracle: ['watch', 'linearizability'],
  },
];
