import { DISK } from './catalogue-disk.ts';
import { ELECTIONS } from './catalogue-elections.ts';
import { LEASE_TXNS } from './catalogue-lease-txns.ts';
import { LEASES } from './catalogue-leases.ts';
import { MEMBER } from './catalogue-member.ts';
import { MEMBERSHIP } from './catalogue-membership.ts';
import { READS } from './catalogue-reads.ts';
import { REPLICATION } from './catalogue-replication.ts';
import { SLICES } from './catalogue-slices.ts';
import { STORE } from './catalogue-store.ts';
import { WATCH } from './catalogue-watch.ts';
import type { Planted } from './planted.ts';

/** Every planted bug. */
export const CATALOGUE: readonly Planted[] = [
  ...ELECTIONS,
  ...REPLICATION,
  ...MEMBERSHIP,
  ...READS,
  ...SLICES,
  ...MEMBER,
  ...LEASES,
  ...STORE,
  ...LEASE_TXNS,
  ...WATCH,
  ...DISK,
];
