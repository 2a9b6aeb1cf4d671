/** Reads that are too old. */
import type { Planted } from './planted.ts';

export const READS: readonly Planted[] = [
  {
    id: 'read-index-without-a-round',
    what: 'A leader answers a read index without asking whether it still leads.',
    source: 'Ongaro, thesis, section 6.4; Jepsen, etcd and Consul (2014): stale reads',
    edits: [
      {
        file: 'packages/raft/src/leader.ts',
        find: '(pr.id === s.id ? s.reads.openRound : pr.readAck)',
        replace: '(pr.readAck > s.reads.openRound ? pr.readAck : s.reads.openRound)',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'read-index-before-the-own-entry',
    what: 'A new leader answers reads by a commit index that may be older than what its predecessor acknowledged.',
    source: 'Ongaro, thesis, section 6.4, step 1; etcd-io/etcd#7331',
    edits: [
      {
        file: 'packages/raft/src/leader.ts',
        find: 'return s.reads.canStart && s.log.term(s.log.committed) === s.term;',
        replace: 'return s.reads.canStart;',
      },
      // A follower stops when it gets such a read index, which would end the run before any client reads stale data.
      { file: 'packages/raft/src/follower.ts', find: 'checkCommitted(s, m.index, m.term);', replace: '' },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'follower-reads-by-its-own-commit-index',
    what: 'A follower takes the commit index that it happens to know for a read index.',
    source: 'Ongaro, thesis, section 6.4: followers ask the leader',
    edits: [
      {
        file: 'packages/raft/src/raft-node.ts',
        find: "s.send({ type: 'readIndex', from: s.id, to: s.leader, term: s.term, context });",
        replace: 's.readStates.push({ context, index: s.log.committed });',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'leader-reads-locally',
    what: 'Reads at the member that leads, or thinks so, need no barrier.',
    source: 'Jepsen, etcd and Consul (2014); etcd-io/etcd#741: reads from a deposed leader',
    edits: [
      {
        file: 'packages/member/src/api/calls.ts',
        find: 'if (!serializable) await this.barrier(options);',
        replace: 'if (!serializable && !this.member.isLeader) await this.barrier(options);',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'read-before-its-index-is-applied',
    what: 'A read is answered when its index is known, not when it is applied.',
    source: 'Ongaro, thesis, section 6.4, step 4',
    edits: [
      {
        file: 'packages/member/src/requests/read-barrier.ts',
        find: 'if (index <= applied) this.#complete(round.waiters, undefined);',
        replace: 'if (index <= applied + 1) this.#complete(round.waiters, undefined);',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'round-joined-after-it-began',
    what: 'A read joins the round that is under way, whose index was taken before the read came.',
    source: 'Ongaro, thesis, section 6.4: the commit index is saved after the read arrived',
    edits: [
      {
        file: 'packages/raft/src/read-only.ts',
        find: '    this.#waiting.push(request);\n',
        replace:
          '    const open = this.#rounds.at(-1);\n    if (open) (open.requests as ReadRequest[]).push(request);\n    else this.#waiting.push(request);\n',
      },
    ],
    oracle: ['linearizability'],
  },
];
