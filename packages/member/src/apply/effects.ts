import type { ApplyOutcome, Command, Principal } from '@muster/kv';
import type { Lessor } from '../leases/lessor.ts';
import type { Membership } from '../membership/membership.ts';
import type { LeadershipTransfer } from '../replication/leadership-transfer.ts';
import { toConfChangeStep } from '../requests/proposer.ts';
import type { Requesting } from '../requests/requests.ts';
import { followTokens, type SimpleTokens } from './simple-tokens.ts';

/** A member with the parts that keep something in memory which has to follow the applied state. */
export type Applying = Requesting & {
  readonly tokens: SimpleTokens;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly leadership: LeadershipTransfer;
};

/** Updates tokens and lease deadlines. The client of the command may rely on them as soon as it has its response. */
export function beforeResponse(
  member: Applying,
  command: Command,
  origin: Principal,
  outcome: ApplyOutcome,
): void {
  const result = 'result' in outcome ? outcome.result : outcome.applied;
  if (!result) return;
  followTokens(member.tokens, command, result);
  if (command.type === 'leaseGrant') startLease(member, command.id, origin);
  else if (command.type === 'leaseRevoke' || command.type === 'leaseRevokeUnused') {
    member.lessor.onRevoked(command.id);
  } else if (command.type === 'leaseTxn' && result.type === 'leaseTxn' && result.leaseTxn.succeeded) {
    const { grant, release } = command.leaseTxn;
    if (grant) startLease(member, grant.id, origin);
    if (release && result.hasReleased) member.lessor.onRevoked(release);
  }
}

function startLease({ machine, lessor }: Applying, id: bigint, origin: Principal): void {
  const granted = machine.leases.get(id);
  if (granted) lessor.onGranted(id, granted.ttlSeconds, typeof origin === 'object' ? origin.username : '');
}

/** Updates the connections to peers, and resumes requests that waited for the command. */
export function afterResponse(member: Applying, command: Command): void {
  // Reads wait for the epoch.
  if (command.type === 'storeEpoch') member.wake();
  // The transport tells a joining member which of the others have started.
  if (command.type === 'memberAttributes') member.membership.refresh();
  if (toConfChangeStep(command) || command.type === 'memberUpdate') {
    member.membership.refresh();
    // Raft takes one membership change at a time. Whether or not this one succeeded, the next may follow.
    member.proposer.retryUnsent();
    member.leadership.onChange();
    member.wake();
  }
}

/** Runs when the first entry of a term is applied. From then on the state holds all that earlier leaders committed. */
export function onTermApplied(member: Applying, term: number): void {
  member.proposer.onNewTerm(term);
  if (member.isLeader && member.soft.term === term) {
    member.lessor.promote();
    member.memberCalls.onLeaderChange();
  }
  member.wake();
}
