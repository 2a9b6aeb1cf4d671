import { readFile } from 'node:fs/promises';
import { writeFileAtomic } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';

const SPLIT_PEERS_FILE = 'STRAYS';

/** Remembers the peers that left the cluster with `--force-new-cluster`, and falsely report this member's removal. */
export interface SplitPeersFile {
  /** The member ids that the file held when it was opened. */
  readonly ids: readonly bigint[];
  /** Replaces the ids durably. Rejects with the disk's error. */
  save(ids: readonly bigint[]): Promise<void>;
}

/** The file has one hexadecimal id on each line. A missing or unreadable file names nobody. */
export async function openSplitPeers(directory: string): Promise<SplitPeersFile> {
  const text = await readFile(`${directory}/${SPLIT_PEERS_FILE}`, 'latin1').catch(() => '');
  const write = (ids: readonly bigint[]) => {
    const lines = ids.map((id) => `${id.toString(16)}\n`);
    return writeFileAtomic(nodeFs, directory, SPLIT_PEERS_FILE, Buffer.from(lines.join('')));
  };
  let last: Promise<unknown> = Promise.resolve();
  return {
    ids: (text.match(/^[0-9a-f]{1,16}$/gm) ?? []).map((hex) => BigInt(`0x${hex}`)),
    save(ids) {
      const saved = last.then(() => write(ids));
      last = saved.catch(() => {});
      return saved;
    },
  };
}
