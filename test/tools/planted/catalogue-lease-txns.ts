/** Lease transactions, which do several things in one log entry. */
import type { Planted } from './planted.ts';

const APPLIER = 'packages/kv/src/state-machine/applier.ts';
const ATOMICITY = 'Haerder, Reuter, "Principles of Transaction-Oriented Database Recovery" (1983): atomicity';

export const LEASE_TXNS: readonly Planted[] = [
  {
    id: 'act-compares-only-its-first-key',
    what: 'A lease transaction writes although its second compare fails.',
    source: ATOMICITY,
    edits: [
      {
        file: 'packages/kv/src/txn/lease-txn.ts',
        find: 'compare.every((each, at) => holdsFor(',
        replace: 'compare.every((each, at) => at > 0 || holdsFor(',
      },
    ],
    oracle: ['linearizability'],
  },
  {
    id: 'failed-act-grants-its-lease',
    what: 'A lease transaction whose compare fails leaves its lease behind.',
    source: ATOMICITY,
    edits: [
      {
        file: APPLIER,
        find: '    if (!planned) {\n',
        replace: '    if (!planned) {\n      if (grant) this.#grant(grant, incarnation);\n',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'lease-of-an-act-never-expires',
    what: 'The leader starts no deadline for a lease that a lease transaction has granted.',
    source: 'Gray, Cheriton, "Leases" (SOSP 1989): a lease has a term',
    edits: [
      {
        file: 'packages/member/src/apply/effects.ts',
        find: '    if (grant) startLease(member, grant.id, origin);\n',
        replace: '',
      },
    ],
    oracle: ['lease'],
  },
  {
    id: 'first-revision-of-an-act-unpublished',
    what: 'Watchers get the deletion of a lease transaction, but not the write before it.',
    source: "etcd's API guarantees: a watch drops no events",
    edits: [
      {
        file: 'packages/member/src/apply/apply-loop.ts',
        find: '    if (earlierEvents) this.#member.hub.publish(revision - 1, earlierEvents);\n',
        replace: '',
      },
    ],
    oracle: ['store-hash'],
  },
];
