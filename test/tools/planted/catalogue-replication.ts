/** Appends, acknowledgements, commitment. */
import type { Planted } from './planted.ts';

const APPEND = 'packages/raft/src/append.ts';
const LEADER = 'packages/raft/src/leader.ts';
const LOG = 'packages/raft/src/log/log.ts';
/** No bug of its own: with room for the whole tail in what is under way some bugs cannot show. */
const ONE_ENTRY_AT_A_TIME = [
  {
    file: 'packages/raft/src/limits.ts',
    find: 'maxAppendBytes: MIB,',
    replace: 'maxAppendBytes: 1,',
  },
  {
    file: 'packages/raft/src/limits.ts',
    find: 'maxInflightMessages: 256,',
    replace: 'maxInflightMessages: 1,',
  },
];
/** No bug of its own: a leader looks one entry further back than it must, so that it sends what is there already. */
const ONE_STEP_TOO_FAR_BACK = {
  file: 'packages/raft/src/progress.ts',
  find: 'this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);',
  replace: 'this.next = Math.max(Math.min(rejected, hint), this.match + 1);',
};

/** No bug of its own: who is behind at a heartbeat is sent a snapshot, though the log would do. */
const SNAPSHOTS_FOR_ALL_WHO_LAG = {
  file: APPEND,
  find: '  if (prevTerm === undefined) {\n',
  replace:
    '  if (prevTerm === undefined || (pr.nudge && (s.config.snapshotMeta()?.index ?? 0) > pr.match)) {\n',
};

/** Logs that end in different terms come about often when leaders are cut off in turn and little else happens. */
const LEADERS_IN_TURN = ['--faults', 'carousel'];
/** Followers whose answers come late, with much that they have and do not know to be committed. */
const LATE_ANSWERS = ['--faults', 'slowLink,oneWay', '--workloads', 'register,burst,bulk,caretaker'];
/** What is on its way to a leader arrives when it leads again. */
const LEADERS_THAT_COME_BACK = ['--faults', 'slowLink,clog', '--workloads', 'register,moveLeader,caretaker'];

export const REPLICATION: readonly Planted[] = [
  {
    id: 'older-term-committed-by-counting',
    what: "An older term's entry is committed because a majority has it (with one entry at a time).",
    source: 'Raft, section 5.4.2 and figure 8',
    edits: [
      {
        file: LEADER,
        find: ' && s.log.term(index) === s.term)\n    s.log.commitTo(index);',
        replace: ')\n    s.log.commitTo(index);',
      },
      ...ONE_ENTRY_AT_A_TIME,
    ],
    oracle: ['raft'],
    options: LEADERS_IN_TURN,
  },
  {
    id: 'leader-counts-what-it-has-not-written',
    what: 'A leader counts its own entry while the write of it is under way.',
    source: 'Ongaro, thesis, section 10.2.1: only once it is durable',
    edits: [
      {
        file: LEADER,
        find: "    if (entry.type === 'config') s.pendingConfIndex = s.log.lastIndex;\n  }\n  return undefined;",
        replace:
          "    if (entry.type === 'config') s.pendingConfIndex = s.log.lastIndex;\n  }\n  if (s.self?.maybeAdvance(s.log.lastIndex)) maybeCommit(s);\n  return undefined;",
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'follower-acknowledges-before-its-disk-does',
    what: 'A follower acknowledges entries whose write is under way.',
    source: 'Raft, figure 2; Jepsen, Redis-Raft 1b3fbf6 (2020): acknowledged writes were lost',
    edits: [
      {
        file: APPEND,
        find: 'if (index <= s.log.stableIndex && s.durable.term === s.term) s.send(response);\n  else s.sendAfterPersist(response);',
        replace: 's.send(response);',
      },
    ],
    oracle: ['raft', 'durability'],
  },
  {
    id: 'whole-log-acknowledged',
    what: 'A follower acknowledges all of its log, also what lies behind what it was sent (one entry at a time).',
    source: 'Raft, figure 2: matchIndex is prevLogIndex plus the entries of the request',
    edits: [
      ...ONE_ENTRY_AT_A_TIME,
      ONE_STEP_TOO_FAR_BACK,
      {
        file: APPEND,
        find: 'if (!onlyAnnouncesCommit) acknowledge(s, m, last);',
        replace: 'acknowledge(s, m, log.lastIndex);',
      },
    ],
    // A leader that believes a follower to be beyond its own log sends it nothing more.
    oracle: ['raft', 'store-hash', 'liveness'],
    options: LEADERS_IN_TURN,
  },
  {
    id: 'commit-index-beyond-the-matching-entries',
    what: "A follower takes over the leader's commit index for entries that it has not compared (one entry at a time).",
    source: 'Raft, figure 2: min(leaderCommit, index of last new entry)',
    edits: [
      ...ONE_ENTRY_AT_A_TIME,
      ONE_STEP_TOO_FAR_BACK,
      {
        file: APPEND,
        find: 'const commit = Math.min(m.commit, last);',
        replace: 'const commit = Math.min(m.commit, log.lastIndex);',
      },
    ],
    oracle: ['raft', 'store-hash', 'fatal'],
    options: LEADERS_IN_TURN,
  },
  {
    id: 'heartbeat-commits-beyond-match',
    what: 'A heartbeat tells the commit index to a follower that does not have the entries.',
    source: 'etcd raft, bcastHeartbeat: the commit index is min(match, committed)',
    edits: [
      {
        file: LEADER,
        find: 'commit: Math.min(pr.match, s.log.committed),',
        replace: 'commit: s.log.committed,',
      },
    ],
    oracle: ['raft', 'fatal'],
  },
  {
    id: 'conflicting-entries-kept',
    what: 'Entries at an index that is taken are skipped, whatever is there.',
    source: 'Raft, section 5.3: a conflict removes the entry and all that follow',
    edits: [
      {
        file: LOG,
        find: 'if (!this.matches(entry.index, entry.term)) break;',
        replace: 'if (entry.index > this.lastIndex) break;',
      },
    ],
    oracle: ['raft'],
  },
  {
    id: 'late-append-truncates',
    what: 'An append that comes late cuts off what later ones brought.',
    source:
      'Raft, section 5.3: only a conflict truncates; raft.github.io, Students Guide to Raft (MIT 6.824)',
    edits: [
      {
        file: LOG,
        find: '      if (!this.matches(entry.index, entry.term)) break;\n      skip++;',
        replace:
          '      if (!this.matches(entry.index, entry.term) || entry.index > this.#committed) break;\n      skip++;',
      },
    ],
    oracle: ['raft', 'fatal'],
  },
  {
    id: 'lost-append-in-probe-never-repeated',
    what: 'A follower whose one probing append was lost is never sent another.',
    source: 'etcd raft, MsgHeartbeatResp resumes a paused probe',
    edits: [
      {
        file: LEADER,
        find: '  pr.recentActive = true;\n  pr.paused = false;',
        replace: '  pr.recentActive = true;',
      },
    ],
    oracle: ['liveness'],
  },
  {
    id: 'lost-append-not-noticed',
    what: 'In a pipeline a lost append is not noticed while nothing new is written.',
    source: 'etcd raft, MsgHeartbeatResp: match below the last index asks for an append',
    edits: [
      {
        file: LEADER,
        find: "if (pr.match < s.log.lastIndex && pr.state === 'replicate') pr.nudge = true;",
        replace: '',
      },
    ],
    oracle: ['liveness'],
  },
  {
    id: 'snapshot-drops-what-follows-it',
    what: 'A snapshot that the log already holds takes the place of the log, acknowledged entries behind it included.',
    source: 'Raft, figure 13, step 6: log entries that follow are retained',
    edits: [
      SNAPSHOTS_FOR_ALL_WHO_LAG,
      {
        file: APPEND,
        find: '  if (log.matches(snapshot.index, snapshot.term)) {\n',
        replace: '  if (Number.isNaN(snapshot.index)) {\n',
      },
    ],
    oracle: ['raft', 'liveness', 'fatal'],
    options: LATE_ANSWERS,
  },
  {
    id: 'failed-snapshot-forgotten',
    what: 'A snapshot that did not arrive is waited for, for ever.',
    source: 'etcd raft, ReportSnapshot: without it the follower is probed no more',
    edits: [
      {
        file: 'packages/member/src/replication/snapshot-sender.ts',
        find: 'clock.schedule(backoffDelayMs(RETRY, failures, prng), () => this.#report(to, false));',
        replace: '',
      },
    ],
    oracle: ['liveness'],
  },
  {
    id: 'late-proposal-taken-in-a-later-term',
    what: 'A forwarded proposal of an older term is taken, after its sender has proposed it again.',
    source:
      'Ongaro, thesis, section 6.3: exactly-once; Jepsen, Redis-Raft 1b3fbf6 (2020): duplicated requests',
    edits: [
      {
        file: 'packages/raft/src/step.ts',
        find: "else if (m.type === 'propose' ? m.term === s.term : m.term <= s.term) dispatch(s, m);",
        replace: 'else if (m.term <= s.term) dispatch(s, m);',
      },
    ],
    // A write that is applied twice can also end up with another revision than the one that was acknowledged.
    oracle: ['linearizability', 'durability'],
    options: LEADERS_THAT_COME_BACK,
  },
];
