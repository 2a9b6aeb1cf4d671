/** Votes, terms, and who may stand. */
import type { Planted } from './planted.ts';

const VOTE = 'packages/raft/src/vote.ts';
const STEP = 'packages/raft/src/step.ts';
const LEADER = 'packages/raft/src/leader.ts';

/** No bug of its own: who hears nothing goes on to later terms, which others hear of only when it comes back. */
const WITHOUT_PRE_VOTE = {
  file: STEP,
  find: 'if (s.electionElapsed < s.electionTimeout) return;',
  replace: "if (s.electionElapsed >= s.electionTimeout) campaign(s, 'election');\n  return;",
};

export const ELECTIONS: readonly Planted[] = [
  {
    id: 'vote-without-log-check',
    what: 'A vote goes to whoever asks first, however old its log.',
    source: 'Raft (Ongaro, Ousterhout, ATC 2014), section 5.4.1',
    edits: [
      {
        file: VOTE,
        find: 'const granted = eligible && s.log.isUpToDate(m.lastIndex, m.lastTerm);',
        replace: 'const granted = eligible;',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'vote-by-log-length',
    what: 'The longer log wins the vote, whatever the term of its last entry.',
    source: 'Raft, section 5.4.1: the later term of the last entry comes before the length',
    edits: [
      {
        file: 'packages/raft/src/log/log.ts',
        find: 'return lastTerm > own || (lastTerm === own && lastIndex >= this.lastIndex);',
        replace: 'return lastIndex >= this.lastIndex && (lastTerm >= own || lastIndex > this.lastIndex);',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'second-vote-in-a-term',
    what: 'A node that voted for another one votes again in the same term.',
    source: 'Raft, section 5.2',
    edits: [
      {
        file: VOTE,
        find: 'const free = s.vote === m.from || (s.vote === NONE && s.leader === NONE);',
        replace: 'const free = s.vote !== s.id && s.leader === NONE;',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'vote-sent-before-it-is-durable',
    what: 'A vote leaves before it is on disk: after a crash it is given to another candidate.',
    source: 'Raft, figure 2: persistent state is updated on stable storage before responding',
    edits: [
      {
        file: VOTE,
        find: "s.sendAfterPersist({ ...base, type: 'voteResponse', term: s.term });",
        replace: "s.send({ ...base, type: 'voteResponse', term: s.term });",
      },
    ],
    oracle: ['raft', 'durability'],
  },
  {
    id: 'own-vote-counted-before-it-is-durable',
    what: 'A candidate counts its own vote at once and may lead a term that its disk knows nothing of.',
    source: 'Raft, figure 2; Ongaro, Consensus: Bridging Theory and Practice (2014), section 3.8',
    edits: [
      {
        file: 'packages/raft/src/candidate.ts',
        find: "if (kind === 'preElection') recordVote(s, true, s.id);",
        replace: 'recordVote(s, true, s.id);',
      },
    ],
    oracle: ['raft', 'durability'],
  },
  {
    id: 'term-not-persisted',
    what: 'A new term alone is not worth a write: a node answers in a term that it forgets.',
    source: 'Raft, figure 2: currentTerm is persistent state',
    edits: [
      {
        file: 'packages/raft/src/ready-builder.ts',
        find: 'const termOrVoteChanged = this.#hardState.term !== s.term || this.#hardState.vote !== s.vote;',
        replace: 'const termOrVoteChanged = this.#hardState.vote !== s.vote && s.vote !== 0n;',
      },
    ],
    oracle: ['raft', 'durability'],
  },
  {
    id: 'pre-vote-in-spite-of-a-leader',
    what: 'Pre-votes are granted although the leader was heard from a moment ago: one bad link deposes it for ever.',
    source: 'Ongaro, thesis, sections 4.2.3 and 9.6',
    edits: [
      {
        file: STEP,
        find: 'if (!m.transfer && inLease(s)) {',
        replace: "if (m.type !== 'preVote' && !m.transfer && inLease(s)) {",
      },
    ],
    oracle: ['liveness'],
  },
  {
    id: 'leader-without-its-quorum-stays',
    what: 'A leader whom nobody answers goes on leading, and its heartbeats keep the others from electing.',
    source:
      'Ongaro, thesis, section 6.2; Cloudflare, "A Byzantine failure in the real world" (2020): etcd between half-open links',
    edits: [
      { file: LEADER, find: 'if (!alive) s.becomeFollower(s.term, NONE);', replace: 'if (!alive) return;' },
    ],
    oracle: ['liveness'],
  },
  {
    id: 'higher-term-shut-out',
    what: 'A leader is not told of a later term: a node that stood in vain (without pre-votes) never comes back.',
    source: 'etcd-io/etcd#5468; etcd-io/etcd#8501: a node with a later term shut out',
    edits: [
      {
        file: STEP,
        find: "    case 'append':\n    case 'heartbeat':\n      // A leader of an old term",
        replace:
          "    case 'append':\n    case 'heartbeat':\n      if (m.term > 0) return false;\n      // A leader of an old term",
      },
      WITHOUT_PRE_VOTE,
    ],
    oracle: ['liveness'],
  },
  {
    id: 'transfer-order-outweighs-the-log',
    what: 'Leadership is handed over without waiting for the target, and an order to stand gets every vote.',
    source: 'Ongaro, thesis, section 3.10: the target is brought up to date first',
    edits: [
      {
        file: 'packages/raft/src/transfer.ts',
        find: 'if (s.transferee !== pr.id || pr.match !== s.log.lastIndex) return false;',
        replace: 'if (s.transferee !== pr.id) return false;',
      },
      {
        file: VOTE,
        find: 'const granted = eligible && s.log.isUpToDate(m.lastIndex, m.lastTerm);',
        replace: 'const granted = eligible && (m.transfer || s.log.isUpToDate(m.lastIndex, m.lastTerm));',
      },
    ],
    oracle: ['raft'],
  },
];
