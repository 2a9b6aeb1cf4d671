import { CATALOGUE } from '../planted/catalogue.ts';
import type { Planted } from '../planted/planted.ts';

type Bug = Pick<Planted, 'id' | 'edits'>;

const HOOK = new URL('./sources.ts', import.meta.url).href;
const SCHEMA = 'packages/disk/src/lmdb/schema.ts';

/** What takes a real store or a real cache to show. */
export const OWN_BUGS: readonly Bug[] = [
  {
    /** What a killed process wrote without a sync is read, and told to clients, before it is durable. */
    id: 'log-found-in-the-cache-counts',
    edits: [
      {
        file: 'packages/disk/src/wal/open.ts',
        find: '  await called((done) => file.sync(done));\n',
        replace: '',
      },
    ],
  },
  {
    /** The catalogue's bug on a slow disk. A fast one usually finishes the write before the answer leaves. */
    id: 'log-acknowledges-long-before-the-write',
    edits: [
      {
        file: 'packages/disk/src/wal/writer.ts',
        find: '    segment.file.write(bytes, segment.offset, (error) => {\n',
        replace:
          '    const dones = items.map((item) => item.done);\n' +
          '    for (const item of items) item.done = undefined;\n' +
          '    this.#fs.defer(() => dones.forEach((done) => done?.()));\n' +
          '    setTimeout(segment.file.write.bind(segment.file), 50, bytes, segment.offset, (error) => {\n',
      },
    ],
  },
  {
    /** The page that makes a commit count may reach the disk before what it points to. */
    id: 'store-without-order-of-flushes',
    edits: [
      { file: SCHEMA, find: 'overlappingSync: false,', replace: 'overlappingSync: false, noSync: true,' },
    ],
  },
  {
    id: 'applied-index-apart-from-its-data',
    edits: [
      {
        file: 'packages/disk/src/lmdb/commit.ts',
        find: '  filter: KeyFilter,\n): Promise<void> {\n',
        replace:
          '  filter: KeyFilter,\n): Promise<void> {\n' +
          '  await inTransaction(environment, () => putAppliedIndex(environment, writeSet.appliedIndex as number));\n',
      },
    ],
  },
];

/** @throws Error when there is none of that name */
export function plantedBug(id: string): Bug {
  const bug = [...OWN_BUGS, ...CATALOGUE].find((each) => each.id === id);
  if (!bug) throw new Error(`no planted bug ${id}`);
  return bug;
}

/** For processes that run the code under test: with small segments of the log, and with a planted bug if one is named. */
export function sourcesEnv(planted: string | undefined): Record<string, string> {
  return { NODE_OPTIONS: `--import=${HOOK}`, MUSTER_PLANTED: planted ?? '' };
}
