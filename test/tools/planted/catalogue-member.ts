/** Between raft and the state: applying, proposing, snapshots, queues. */
import type { Planted } from './planted.ts';

const APPLY_LOOP = 'packages/member/src/apply/apply-loop.ts';
const PROPOSER = 'packages/member/src/requests/proposer.ts';
const MEMBER_TS = 'packages/member/src/main-loop/member.ts';
const IMPORT_RAFT_META = {
  file: APPLY_LOOP,
  find: 'import { commitAt }',
  replace: 'import { commitAt, encodeRaftMeta, RAFT_META_KEY }',
};

export const MEMBER: readonly Planted[] = [
  {
    id: 'entries-applied-twice-after-a-restart',
    what: 'The applied index that is stored with a batch is the one before it.',
    source: 'etcd-io/etcd#13766: consistent index and data out of step after a crash',
    edits: [
      IMPORT_RAFT_META,
      {
        file: APPLY_LOOP,
        find: '    commitAt(member.engine, member.machine, meta);\n',
        // The engine refuses an applied index that goes back, which would end a member that replays the batch in smaller ones.
        replace:
          "    member.engine.put('meta', RAFT_META_KEY, encodeRaftMeta(before));\n    member.machine.flushMeta();\n    member.engine.commit(Math.max(meta.index, member.engine.flushedIndex));\n",
      },
    ],
    oracle: ['store-hash', 'linearizability', 'durability'],
    // With membership changes, the stale configuration is noticed before any entry is applied twice.
    options: ['--workloads', 'register,caretaker'],
  },
  {
    id: 'applied-index-committed-before-its-data',
    what: 'The applied index is committed in a unit of its own, ahead of the data.',
    source: 'etcd-io/etcd#13766: the consistent index was saved without the data of its entry',
    edits: [
      IMPORT_RAFT_META,
      {
        file: APPLY_LOOP,
        find: '    let { index, term, confState } = meta;\n',
        replace:
          "    let { index, term, confState } = meta;\n    const ahead = this.#queue[end - 1] as Entry;\n    const early = { index: ahead.index, term: ahead.term, confState };\n    engine.put('meta', RAFT_META_KEY, encodeRaftMeta(early));\n    engine.commit(index);\n",
      },
    ],
    oracle: ['store-hash', 'linearizability', 'durability'],
  },
  {
    id: 'checkpoint-applied-where-it-was-proposed',
    what: 'A lease checkpoint counts on the member that proposed it alone: equal logs make different states.',
    source:
      'Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach" (1990); etcd-io/etcd#13508',
    edits: [
      {
        file: APPLY_LOOP,
        find: '    const steps = this.#member.machine.applySteps(decoded.command, decoded.origin, entry.index);',
        replace:
          "    const { command, requestId } = decoded;\n    const isForeign = command.type === 'leaseCheckpoint' && requestId.member !== this.#member.id;\n    const here = isForeign ? ({ type: 'noop' } as const) : command;\n    const steps = this.#member.machine.applySteps(here, decoded.origin, entry.index);",
      },
    ],
    oracle: ['store-hash'],
  },
  {
    id: 'long-command-seen-half-done',
    what: 'Between two slices of a command that takes several, reads without a revision see what it has done so far.',
    source: 'etcd API: a request that changes several keys is atomic',
    edits: [
      { file: APPLY_LOOP, find: '      this.#member.engine.suspendUnit();\n', replace: '' },
      { file: APPLY_LOOP, find: '      engine.resumeUnit();\n', replace: '' },
    ],
    oracle: ['linearizability', 'watch', 'store-hash', 'fatal'],
  },
  {
    id: 'retried-as-soon-as-the-leader-changes',
    what: 'What was proposed under the old leader is proposed again at once, though it may yet be committed.',
    source: 'Ongaro, thesis, section 6.3; Jepsen, Redis-Raft 1b3fbf6 (2020): duplicated requests',
    edits: [
      {
        file: MEMBER_TS,
        find: 'if (before.leader !== NONE) this.proposer.pending.noteLeaderLoss();',
        replace: 'if (soft.leader !== NONE) this.proposer.onNewTerm(soft.term);',
      },
    ],
    oracle: ['linearizability', 'durability'],
  },
  {
    id: 'forwarded-proposal-sent-again',
    what: 'A proposal forwarded to the leader is sent again when a tick has passed without its outcome.',
    source: 'Ongaro, thesis, section 6.3: a command may be executed more than once',
    edits: [
      {
        file: PROPOSER,
        find: '    if (this.#unsent.length === 0) return;\n',
        replace:
          "    if (this.#member.raft.role !== 'leader') this.#queue.push(...this.pending.lostBefore(this.#member.raft.term + 1));\n    if (this.#unsent.length === 0) return;\n",
      },
    ],
    // The oracle of leases would often be the first to notice the repeated command.
    options: ['--workloads', 'register'],
    oracle: ['linearizability', 'durability'],
  },
  {
    id: 'request-numbers-used-again',
    what: 'The number of a request is used again once it is free: what was given up, or proposed by a former life, answers another one.',
    source: 'Ongaro, thesis, section 6.3: serial numbers are unique to a session',
    edits: [
      {
        file: PROPOSER,
        find: '    const sequence = ++this.#sequence;\n',
        replace: '    let sequence = 1;\n    while (this.pending.has(sequence)) sequence++;\n',
      },
    ],
    // A contender for a lock may get another request's answer, like any client.
    oracle: ['linearizability', 'durability', 'fatal', 'lock'],
  },
  {
    id: 'log-compacted-beyond-what-is-flushed',
    what: 'The log is cut by its length, whether or not the engine has made durable what is cut.',
    source: 'Ongaro, thesis, section 5.1: a snapshot is durable before the log is discarded',
    edits: [
      {
        file: 'packages/member/src/replication/log-compaction.ts',
        find: 'const flushed = engine.flushedIndex;',
        replace: 'const flushed = Math.max(engine.flushedIndex, log.lastIndex - 1);',
      },
      {
        file: 'packages/member/src/replication/log-compaction.ts',
        find: ' || index > engine.flushedIndex',
        replace: '',
      },
    ],
    oracle: ['raft', 'durability', 'fatal'],
  },
  {
    id: 'snapshot-named-by-an-older-index',
    what: 'A snapshot is sent under the index that raft asked for, though it was made later.',
    source: 'Raft, section 7: lastIncludedIndex is of the entry that the snapshot ends with',
    edits: [
      {
        file: 'packages/member/src/replication/snapshot-sender.ts',
        find: '{ ...message, snapshot: snapshot.meta }, snapshot.name,',
        replace: 'message, snapshot.name,',
      },
    ],
    oracle: ['store-hash', 'linearizability', 'fatal', 'raft'],
  },
  {
    id: 'watches-not-told-of-a-new-state',
    what: 'When a snapshot takes the place of the state, watches go on as if nothing had happened between.',
    source: 'etcd-io/etcd#8411: watches got nothing after a snapshot was restored',
    edits: [
      {
        file: 'packages/member/src/apply/snapshot-installer.ts',
        find: '    member.hub.reset();\n',
        replace: '',
      },
    ],
    oracle: ['watch'],
  },
  {
    id: 'expired-writes-are-kept',
    what: 'A write whose time is over is answered, and stays in memory.',
    source:
      'TigerBeetle, TIGER_STYLE: everything has a limit; Huang et al., "Metastable Failures in the Wild" (OSDI 2022)',
    edits: [
      {
        file: 'packages/member/src/requests/pending.ts',
        find: '      this.take(write.sequence);\n      count++;',
        replace: '      count++;',
      },
    ],
    // In some runs the clients get stuck first, also those that wait for a lock.
    oracle: ['memory', 'liveness', 'lock'],
  },
  {
    id: 'writes-wait-without-a-bound',
    what: 'As many writes as come may wait: only their bytes are counted.',
    source: 'TigerBeetle, TIGER_STYLE: everything has a limit',
    edits: [
      {
        file: 'packages/member/src/requests/pending.ts',
        find: 'return this.#bySequence.size >= this.#countMax || this.#bytes',
        replace: 'return this.#bytes',
      },
    ],
    oracle: ['memory'],
  },
];
