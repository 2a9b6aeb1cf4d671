/** Changes of the members, learners, and who counts. */
import type { Planted } from './planted.ts';

const LEADER = 'packages/raft/src/leader.ts';

export const MEMBERSHIP: readonly Planted[] = [
  {
    id: 'overlapping-membership-changes',
    what: 'A change of the members is taken while another one is under way.',
    source: 'Ongaro, thesis, section 4.1: one server at a time',
    edits: [
      {
        file: LEADER,
        find: "if (s.pendingConfIndex > s.log.applied) return 'confChangePending';\n",
        replace: '',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'new-leader-forgets-the-change-under-way',
    what: 'A new leader takes a change of the members although one of an earlier term is not applied.',
    source: 'Ongaro, raft-dev, "bug in single-server membership changes" (2015)',
    edits: [
      {
        file: LEADER,
        find: '  s.pendingConfIndex = s.log.lastIndex;\n  s.log.push(s.term',
        replace: '  s.log.push(s.term',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'learner-counts-for-commit',
    what: "Acknowledgements of learners count toward the voters' majority.",
    source: 'Ongaro, thesis, section 4.2.1: new servers are not counted toward majorities',
    edits: [
      {
        file: LEADER,
        find: 'const index = majorityValue(s.voters, matchOf);',
        replace:
          'const acknowledged = [...s.progress.values()].map(matchOf).sort((a, b) => b - a);\n  const index = acknowledged[Math.floor(s.voters.length / 2)] ?? 0;',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'learner-votes',
    what: 'Learners are asked for their votes, and these count.',
    source: 'Ongaro, thesis, section 4.2.1; etcd learner design (2019)',
    edits: [
      { file: 'packages/raft/src/candidate.ts', find: '    if (pr.isLearner) continue;\n', replace: '' },
      {
        file: 'packages/raft/src/quorum.ts',
        find: '  const needed = majority(voters.length);\n',
        replace:
          '  for (const [id, vote] of votes) if (vote && !voters.includes(id)) yes++;\n  const needed = majority(voters.length);\n',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'removed-voter-stays-in-the-quorum',
    what: 'A removed member leaves the table, and stays a voter of raft.',
    source: 'Ongaro, thesis, section 4.2.2: the removed server does not count',
    edits: [
      {
        file: 'packages/raft/src/protocol/membership.ts',
        find: '  voters.delete(node);\n',
        replace: "  if (type !== 'remove') voters.delete(node);\n",
      },
    ],
    oracle: ['raft', 'liveness'],
  },
  {
    id: 'snapshot-forgets-the-configuration',
    what: 'Whoever installs a snapshot goes on with the configuration it had before.',
    source: 'Raft, section 7: a snapshot includes the latest configuration',
    edits: [
      {
        file: 'packages/raft/src/ready-builder.ts',
        find: '    if (installed) this.#s.setConf(installed.confState);\n',
        replace: '    if (installed === undefined) return true;\n',
      },
    ],
    oracle: ['raft', 'liveness'],
  },
  {
    id: 'restart-with-the-first-configuration',
    what: 'A restart begins with the members that the cluster had at first, not with those of its applied index.',
    source: 'etcd-io/etcd#13196: removed members came back after a restart',
    edits: [
      {
        file: 'packages/member/src/replication/recovery.ts',
        find: 'const meta = stored ? decodeRaftMeta(stored) : seed(options, machine);',
        replace:
          'const found = stored ? decodeRaftMeta(stored) : seed(options, machine);\n  const first = options.initialMembers.map((member) => member.id);\n  const meta = first.length > 0 ? { ...found, confState: { voters: first, learners: [] } } : found;',
      },
    ],
    oracle: ['raft', 'liveness', 'fatal'],
  },
  {
    id: 'wiped-member-takes-part',
    what: 'A member that lost its data votes and acknowledges again under its old id.',
    source:
      'Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018), section 2; etcd refuses: "has already been bootstrapped"',
    edits: [
      {
        file: 'packages/member/src/membership/join-check.ts',
        find: 'isEmpty = member.isBlankAt(member.memoryLog.lastIndex);',
        replace: 'isEmpty = false;',
      },
    ],
    // A leader may first tell it of a commit that it has no entries for, and it ends itself over that, as etcd does.
    oracle: ['raft', 'fatal'],
  },
];
