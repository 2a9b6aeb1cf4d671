/** Test helpers for a log in memory. */
import type { Wal, WalBatch, WalContents, WalError } from '@muster/member';
import type { HardState, LogEntry } from '@muster/raft';
import { openWal } from '../wal/open.ts';
import type { MemoryFs } from './memory-fs.ts';

const DIRECTORY = 'wal';
export const SEGMENT_BYTES = 8192;

export const open = (fs: MemoryFs): Promise<{ wal: Wal; contents: WalContents }> =>
  openWal(DIRECTORY, { fs, segmentBytes: SEGMENT_BYTES });
export const append = (wal: Wal, batch: WalBatch, sync = true): Promise<WalError | undefined> =>
  new Promise((resolve) => wal.append(batch, sync, resolve));
export const reset = (
  wal: Wal,
  index: number,
  term: number,
  state: HardState,
): Promise<WalError | undefined> => new Promise((resolve) => wal.reset(index, term, state, resolve));
export const close = (wal: Wal): Promise<void> => new Promise((resolve) => wal.close(resolve));
export const entry = (index: number, term: number, bytes = 20, fill = index): LogEntry => ({
  index,
  term,
  type: index % 7 === 0 ? 'config' : 'normal',
  data: new Uint8Array(bytes).fill(fill & 255),
});
export const state = (term: number, commit: number): HardState => ({ term, vote: 2n ** 63n + 5n, commit });
export const names = (fs: MemoryFs): string[] =>
  [...fs.files.keys()].filter((n) => n.endsWith('.wal')).sort();
export const findFile = (fs: MemoryFs, name: string): { path: string; bytes: Buffer } =>
  fs.files.get(name) as { path: string; bytes: Buffer };
