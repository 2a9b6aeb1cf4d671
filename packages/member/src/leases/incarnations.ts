import type { MemberState } from '../state/member-state.ts';

/** The first version of the peer protocol whose members can read an incarnation in a command. */
const KNOWN_SINCE = 5;

/** The field of a command that is described at `Lease.incarnation`. It is left out during a rolling upgrade. */
type Incarnation = { readonly incarnation?: number };

const isKnown = ({ options }: MemberState): boolean => options.transport.oldestProtocol() >= KNOWN_SINCE;

/** Draws the incarnation of a grant, from 1 to 2^32. */
export function newIncarnation(member: MemberState): Incarnation {
  return isKnown(member) ? { incarnation: 1 + member.options.prng.uint32() } : {};
}

/** Names the lease that has this id in the applied state. */
export function incarnationOf(member: MemberState, id: bigint): Incarnation {
  return isKnown(member) ? { incarnation: member.machine.leases.get(id)?.incarnation ?? 0 } : {};
}
