/** Reads that take several iterations of the event loop, while writes, compactions and snapshots go on. */
import type { Planted } from './planted.ts';

const STATE_MACHINE = 'packages/kv/src/state-machine/state-machine.ts';
const CALLS = 'packages/member/src/api/calls.ts';

export const SLICES: readonly Planted[] = [
  {
    id: 'slice-sees-half-a-revision',
    what: 'Each slice of a range reads the newest state, so a write between two slices shows in the later keys alone.',
    source: 'etcd API: a range is answered from one revision',
    edits: [
      {
        file: STATE_MACHINE,
        find: 'rangeSteps(this.#store, request, revision, currentRevision)',
        replace: 'rangeSteps(this.#store, request, asked > 0 ? asked : 2 ** 40, currentRevision)',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'compaction-overtakes-a-reader',
    what: 'A range does not hold its revision, so a compaction between two slices removes what it has yet to read.',
    source: 'etcd API: a range is answered from one revision',
    edits: [
      { file: STATE_MACHINE, find: '    held.hold(revision);\n', replace: '' },
      { file: STATE_MACHINE, find: '      held.release(revision);\n', replace: '' },
    ],
    oracle: ['linearizability', 'fatal'],
  },
  {
    id: 'reader-goes-on-in-a-replaced-state',
    what: 'A long read goes on after a snapshot has replaced the state, although the snapshot may lack its revision.',
    source: 'Ongaro, thesis, section 5.1: a snapshot replaces the state machine',
    edits: [
      { file: CALLS, find: '        if (this.member.machine !== machine) return REPLACED;\n', replace: '' },
    ],
    oracle: ['linearizability', 'fatal'],
  },
  {
    id: 'slices-begin-before-the-read-index',
    what: 'A read takes its revision when it arrives and only its answer waits for the read index, which may be newer.',
    source: 'Ongaro, thesis, section 6.4, steps 4 and 5',
    edits: [
      { file: CALLS, find: '    if (!serializable) await this.barrier(options);\n', replace: '' },
      {
        file: CALLS,
        find: '      if (settled !== REPLACED) return settled;\n',
        replace:
          '      if (!serializable) await this.barrier(options);\n      if (settled !== REPLACED) return settled;\n',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'snapshot-answers-reads-of-a-later-index',
    what: 'An installed snapshot releases all waiting reads, including those whose read index is newer than the snapshot.',
    source: 'Ongaro, thesis, section 6.4, step 4',
    edits: [
      {
        file: 'packages/member/src/apply/snapshot-installer.ts',
        find: 'member.reads.onApplied(member.applied);',
        replace: 'member.reads.onApplied(Number.POSITIVE_INFINITY);',
      },
    ],
    oracle: ['linearizability'],
  },
];
