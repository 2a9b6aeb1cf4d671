import { BackendImport } from '../../disk/src/backup/import-buckets.ts';
import { encodeRaftMeta, RAFT_META_KEY } from '../src/replication/raft-meta.ts';
import type { SimCluster, SimMember } from './sim-cluster.ts';

/** Crashes a member, and gives it the disk that a restore of an empty backup leaves. */
export function restoreEmptyBackup(cluster: SimCluster, m: SimMember, skipsRevisions = false): void {
  cluster.crash(m);
  m.disk.wipe();
  const voters = cluster.members.map(({ id }) => id);
  const members = voters.map((id) => ({ id, name: '', peerUrls: [], clientUrls: [], isLearner: false }));
  const { engine } = m.disk;
  new BackendImport(engine).finish({ members, skipsRevisions });
  const confState = { voters, learners: [] };
  engine.put('meta', RAFT_META_KEY, encodeRaftMeta({ index: 3, term: 1, confState }));
  engine.commit(3);
  engine.flush(() => {});
  m.disk.log = {
    entries: [],
    hardState: { term: 1, vote: 0n, commit: 3 },
    compactedIndex: 3,
    compactedTerm: 1,
  };
}
