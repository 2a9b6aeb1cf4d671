/** The write-ahead log and the snapshots. */
import type { Planted } from './planted.ts';

const READER = 'packages/disk/src/wal/reader.ts';
const WRITER = 'packages/disk/src/wal/writer.ts';
const SEGMENT = 'packages/disk/src/wal/segment.ts';

export const DISK: readonly Planted[] = [
  {
    id: 'checksum-not-checked',
    what: 'The checksum of a log record is written and not compared: what a torn or rotten record says is taken for data.',
    source: 'Ganesan et al., "Redundancy Does Not Imply Fault Tolerance" (FAST 2017)',
    edits: [
      {
        file: READER,
        find: 'if (stored !== actual) {',
        replace: 'if (stored !== actual && length > bytes.length) {',
      },
    ],
    oracle: ['durability', 'raft', 'fatal', 'store-hash'],
  },
  {
    id: 'damage-taken-for-a-torn-tail',
    what: 'Damage in the middle of the log cuts off the durable records behind it.',
    source:
      'Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018): crash and corruption not told apart',
    edits: [
      {
        file: READER,
        find: 'if (end > scan.offset && (!last || roundBehind(bytes, header, scan.offset))) {',
        replace: 'if (end > scan.offset && !last && roundBehind(bytes, header, scan.offset)) {',
      },
    ],
    oracle: ['durability', 'raft'],
  },
  {
    id: 'torn-tail-left-in-place',
    what: 'What a torn write left stays in the file and is met again behind later records.',
    source: 'etcd-io/etcd#5230; etcd-io/etcd#6515: torn writes in a preallocated log',
    edits: [
      {
        file: 'packages/disk/src/wal/open.ts',
        find: 'if (tail.tornBytes > 0)',
        replace: 'if (tail.tornBytes > 0 && tail.offset < 0)',
      },
    ],
    oracle: ['durability', 'fatal'],
  },
  {
    id: 'log-acknowledges-before-the-write',
    what: 'The log reports a batch durable when its write begins.',
    source: 'etcd-io/etcd#14370: answered before the log was written',
    edits: [
      {
        file: WRITER,
        find: '    segment.file.write(bytes, segment.offset, (error) => {\n',
        replace:
          '    const dones = items.map((item) => item.done);\n    for (const item of items) item.done = undefined;\n    this.#fs.defer(() => {\n      for (const done of dones) done?.();\n    });\n    segment.file.write(bytes, segment.offset, (error) => {\n',
      },
    ],
    oracle: ['durability', 'raft', 'fatal'],
  },
  {
    id: 'segment-opened-without-dsync',
    what: 'Log segments are opened without O_DSYNC and nobody syncs them: a power cut takes what was acknowledged.',
    source:
      'etcd-io/etcd#14098: unsynced writes lost; Pillai et al., "All File Systems Are Not Created Equal" (OSDI 2014)',
    edits: [
      {
        file: SEGMENT,
        find: "fs.open(path, 'createDurable', (openError, file) => {",
        replace: "fs.open(path, 'create', (openError, file) => {",
      },
    ],
    oracle: ['durability', 'fatal'],
  },
  {
    id: 'segment-name-not-synced',
    what: 'The directory is not synced when a segment gets its name: after a power cut it is not there.',
    source: 'Pillai et al. (OSDI 2014), directory operations; etcd-io/etcd#6368',
    edits: [
      {
        file: SEGMENT,
        find: '      fs.syncDirectory(directory, done);\n',
        replace: '      fs.defer(() => done());\n',
      },
    ],
    oracle: ['durability', 'fatal'],
  },
  {
    id: 'segment-released-too-early',
    what: 'The segment that holds the oldest entries still needed is removed.',
    source: 'etcd-io/etcd#11308: log files removed that were needed',
    edits: [
      {
        file: WRITER,
        find: 'const past = oldest && next && oldest.sequence < this.#firstNeeded();',
        replace: 'const past = oldest && next && oldest.sequence <= this.#firstNeeded();',
      },
    ],
    oracle: ['durability', 'fatal'],
  },
  {
    id: 'vote-lost-when-the-log-starts-over',
    what: 'Behind a snapshot the log starts over without term and vote.',
    source: 'Raft, figure 2: term and vote are persistent; etcd WAL: each segment begins with the hard state',
    edits: [
      {
        file: WRITER,
        find: 'const base = { base: position, compacted: position, hardState, previousCrc: 0, startOver: true };',
        replace:
          'const base = { base: position, compacted: position, hardState: undefined, previousCrc: 0, startOver: true };',
      },
    ],
    oracle: ['durability'],
  },
  {
    id: 'full-disk-acknowledged',
    what: 'A batch for which there was no room is reported durable.',
    source:
      'etcd-io/etcd#2819: the log after a full disk; Yuan et al., "Simple Testing Can Prevent Most Critical Failures" (OSDI 2014)',
    edits: [
      {
        file: WRITER,
        find: '      if (error) return this.#undo(items, error);\n',
        replace: '      if (error && !isFull(error)) return this.#undo(items, error);\n',
      },
    ],
    oracle: ['durability', 'fatal'],
  },
  {
    id: 'failed-write-acknowledged',
    what: 'An error of the disk other than a full one is passed over.',
    source:
      'Rebello et al., "Can Applications Recover from fsync Failures?" (ATC 2020); PostgreSQL fsyncgate (2018)',
    edits: [
      {
        file: WRITER,
        find: '      if (error) return this.#undo(items, error);\n',
        replace: '      if (error && isFull(error)) return this.#undo(items, error);\n',
      },
    ],
    oracle: ['durability', 'fatal'],
  },
  {
    id: 'snapshot-not-checked',
    what: 'A snapshot is installed as it came, its checksums unread.',
    source: 'Ganesan et al., "Redundancy Does Not Imply Fault Tolerance" (FAST 2017)',
    edits: [
      {
        file: 'packages/disk/src/snapshot/format.ts',
        find: 'if (actual !== stored) {',
        replace: 'if (actual !== stored && length > BLOCK_BYTES_MAX) {',
      },
      {
        file: 'packages/disk/src/snapshot/format.ts',
        find: 'this.#crc = actual;',
        replace: 'this.#crc = stored;',
      },
    ],
    oracle: ['store-hash', 'fatal', 'raft', 'durability', 'liveness', 'linearizability', 'watch'],
  },
];
