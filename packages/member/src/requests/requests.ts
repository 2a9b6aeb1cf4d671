import { KvError } from '@muster/contract';
import type { MemberState } from '../state/member-state.ts';
import type { MemberCalls } from './member-calls.ts';
import type { Proposer } from './proposer.ts';
import type { ReadBarrier } from './read-barrier.ts';

/** A member with its three queues of requests. Every request in them is complete by its deadline. */
export type Requesting = MemberState & {
  readonly proposer: Proposer;
  readonly reads: ReadBarrier;
  readonly memberCalls: MemberCalls;
};

/** Fails every waiting request with `STOPPED`. */
export function failRequests({ proposer, reads, memberCalls }: Requesting): void {
  const stopped = new KvError('STOPPED');
  proposer.failAll(stopped);
  reads.failAll(stopped);
  memberCalls.failAll(stopped);
}
