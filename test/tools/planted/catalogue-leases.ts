/** Leases, and the locks and elections that are made of them. */
import type { Planted } from './planted.ts';

const LESSOR = 'packages/member/src/leases/lessor.ts';
const CONFIRMATION = 'packages/member/src/requests/confirmation.ts';
const QUEUE = 'packages/kv/src/recipes/wait-queue.ts';

/** The time in which a lessor did not run counts too. Otherwise it is a second defence that hides some bugs. */
const STALLS_COUNT = { file: LESSOR, find: 'if (stalledMs > 0) {', replace: 'if (false) {' };

/** A leader is replaced at once without noticing it, and clients go on renewing there. */
const TWO_LEADERS = ['--workloads', 'stragglers', '--faults', 'resetLeader'];
const OVERLAP =
  'Gray, Cheriton, "Leases" (SOSP 1989), section 5; etcd-io/etcd#15247: a deposed leader renewed leases';

export const LEASES: readonly Planted[] = [
  {
    id: 'confirmation-never-gets-old',
    what: 'A leader renews leases without a round for as long as it takes itself for the leader.',
    source: OVERLAP,
    edits: [{ file: CONFIRMATION, find: 'return ageMs < limits.confirmationMs;', replace: 'return true;' }],
    oracle: ['lease'],
    options: TWO_LEADERS,
  },
  {
    id: 'new-leader-adds-no-time',
    what: 'A new leader gives a lease only its TTL, although its predecessor may still renew it.',
    source: OVERLAP,
    edits: [{ file: LESSOR, find: 'seconds * 1000 + addedMs', replace: 'seconds * 1000' }],
    oracle: ['lease'],
    options: TWO_LEADERS,
  },
  {
    id: 'renewal-drops-the-added-time',
    what: 'A renewal at a new leader takes back the time that it had added for its predecessor.',
    source: OVERLAP,
    edits: [
      { file: LESSOR, find: 'const forMs = Math.max(ttlMs, keptMs);', replace: 'const forMs = ttlMs;' },
    ],
    oracle: ['lease'],
    options: TWO_LEADERS,
  },
  {
    id: 'previous-release-trusted-to-add-time',
    what: 'A leader renews leases without a round although a member of the previous release may succeed it.',
    source: OVERLAP,
    edits: [
      { file: CONFIRMATION, find: 'member === id || options.transport.isCurrent(member)', replace: 'true' },
    ],
    oracle: ['lease'],
    options: TWO_LEADERS,
  },
  {
    id: 'lease-expired-by-a-former-leader',
    what: 'What a leader concluded about time reaches the log through its successor.',
    source: 'etcd-io/etcd#15247: a stuck leader revoked leases that had been renewed at the new one',
    edits: [
      STALLS_COUNT,
      {
        file: 'packages/member/src/requests/proposer.ts',
        find: 'done, { onlyInTerm: this.#member.raft.term });',
        replace: 'done);',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'lease-expired-by-a-followers-clock',
    what: 'A member that leads no longer goes on expiring leases by its own clock.',
    source:
      'etcd-io/etcd#12528: an old leader revoked leases; Gray, Cheriton, "Leases" (SOSP 1989), section 5',
    edits: [
      {
        file: 'packages/member/src/main-loop/member.ts',
        find: "    if (soft.role !== 'leader' && this.lessor.primary) this.lessor.demote();\n",
        replace: '',
      },
      {
        file: 'packages/member/src/requests/proposer.ts',
        find: 'done, { onlyInTerm: this.#member.raft.term });',
        replace: 'done);',
      },
    ],
    // A lease that ends early takes its lock with it, and either oracle may notice first.
    oracle: ['lease', 'lock'],
  },
  {
    id: 'deadlines-of-an-earlier-leadership',
    what: 'A leader that leads again goes by the deadlines of its first time: renewals elsewhere do not count.',
    source: 'etcd-io/etcd#7029: leases between an old leader and a new one',
    edits: [
      STALLS_COUNT,
      {
        file: LESSOR,
        find: '    this.#primary = true;\n    this.#clear();\n',
        replace: '    this.#primary = true;\n',
      },
      {
        file: LESSOR,
        find: '    this.#primary = false;\n    this.#clear();\n',
        replace: '    this.#primary = false;\n',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'renewal-leaves-the-checkpoint',
    what: 'A renewal does not take back the checkpoint of less time: the next leader goes by it.',
    source: 'etcd-io/etcd#9888; etcd-io/etcd#13508: checkpoints and leader changes',
    edits: [
      {
        file: LESSOR,
        find: 'if (!this.#isCheckpointed(id)) return finish();',
        replace: 'if (id === lease.id) return finish();',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'renewal-of-a-lease-being-revoked',
    what: 'A renewal is confirmed while the end of the lease is on its way to the log.',
    source: 'etcd-io/etcd#14758; etcd-io/etcd#21389: keepalive and expiry race',
    edits: [
      {
        file: LESSOR,
        find: 'if (!lease || !deadline || deadline.revoking || this.#isExpired(deadline, now)) return done(0, undefined);',
        replace: 'if (!lease || !deadline) return done(0, undefined);',
      },
      {
        file: LESSOR,
        find: 'if (!current || current.revoking) return done(0, undefined);',
        replace: 'if (!current) return done(0, undefined);',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'lease-never-ends',
    what: 'A lease that was checkpointed once is never looked at again.',
    source: 'etcd-io/etcd#10686: leases that nobody looked at again',
    edits: [
      {
        file: LESSOR,
        find: '      deadline.checkpointed = true;\n      this.#file(deadline);\n',
        replace: '      deadline.checkpointed = true;\n',
      },
    ],
    // If the lease is a dead contender's, those behind it may be the first to notice.
    oracle: ['lease', 'lock'],
  },
  {
    id: 'revoke-leaves-a-key',
    what: 'The end of a lease removes all of its keys but the first.',
    source: 'etcd-io/etcd#11369: keys that outlived their lease',
    edits: [
      {
        file: 'packages/kv/src/state-machine/applier.ts',
        find: 'for (const key of keys) {',
        replace: 'for (const key of keys.slice(1)) {',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'key-dies-with-its-former-lease',
    what: 'A key that was put with another lease goes when its first one ends.',
    source: 'etcd-io/etcd#6102; etcd-io/etcd#8185: a key put with one lease and then another',
    edits: [
      {
        file: 'packages/kv/src/mvcc/mvcc-store.ts',
        find: '      if (oldLease !== 0n) this.#store.leases.detach(oldLease, key);\n',
        replace: '',
      },
    ],
    oracle: ['lease', 'linearizability'],
  },
  {
    id: 'lock-released-by-another-lease',
    what: 'Two leases share one entry in the queue of a lock: both hold it, and the end of one takes it from the other.',
    source: 'Burrows, "The Chubby lock service" (OSDI 2006), section 2.4; Jepsen, etcd 3.4.3 (2020): locks',
    edits: [
      {
        file: QUEUE,
        find: 'const key = concatBytes(prefix, utf8(id.toString(16)));',
        replace: 'const key = concatBytes(prefix, utf8((id & 1n).toString(16)));',
      },
    ],
    oracle: ['lock'],
  },
  {
    id: 'lock-goes-to-the-lowest-key',
    what: 'The queue of a lock is ordered by key, not by the revision at which entries were added.',
    source:
      'etcd concurrency recipe: lowest create revision owns; Hunt et al., "ZooKeeper" (ATC 2010), section 2.4',
    edits: [
      {
        file: QUEUE,
        find: "sortTarget: 'create', sortOrder: 'ascend', limit: 1 };",
        replace: "sortTarget: 'key', sortOrder: 'ascend', limit: 1 };",
      },
    ],
    oracle: ['lock'],
  },
  {
    id: 'lock-taken-when-the-neighbour-leaves',
    what: 'A waiter holds the lock once the one before it is gone, without looking who else is there.',
    source: 'Jepsen, etcd 3.4.3 (2020); etcd-io/etcd#11456; etcd-io/etcd#16221',
    edits: [
      {
        file: QUEUE,
        find: '      await this.#deletionOf([entry.key, before.key], revisionOf(result.header) + 1, options);\n',
        replace:
          '      await this.#deletionOf([entry.key, before.key], revisionOf(result.header) + 1, options);\n      if (before.createRevision > 0) return result.header;\n',
      },
    ],
    oracle: ['lock'],
  },
  {
    id: 'failed-revoke-forgotten',
    what: 'A lease whose end could not be proposed is not tried again.',
    source: 'etcd-io/etcd#9935; etcd-io/etcd#10686: a revoke that failed was not repeated',
    edits: [
      {
        file: LESSOR,
        find: "if (error && error.code !== 'LEASE_NOT_FOUND' && this.#deadlines.get(id) === deadline) {",
        replace: "if (error && error.code === 'LEASE_NOT_FOUND' && this.#deadlines.get(id) === deadline) {",
      },
    ],
    oracle: ['lease'],
    options: ['--workloads', 'lease', '--faults', 'fullDisk'],
  },
  {
    id: 'election-ordered-by-modification',
    what: 'Who stands before a candidate is told by the last change of their keys, which a proclamation moves.',
    source: 'etcd-io/etcd#5199: the order is kept by create revision',
    edits: [
      {
        file: QUEUE,
        find: '    maxCreateRevision: createRevision - 1,\n',
        replace: '    maxModRevision: createRevision - 1,\n',
      },
    ],
    oracle: ['lock'],
  },
];
