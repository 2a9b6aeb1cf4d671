import { FairTurns } from '@muster/base';
import { KvError } from '@muster/contract';
import {
  type CallOptions,
  type Command,
  checkRoot,
  checkUser,
  type EtcdApi,
  type MemberInfo,
} from '@muster/kv';
import type { Member } from '../member.ts';
import {
  type ClusterView,
  checkAdd,
  checkedPeerUrls,
  checkPromote,
  checkRemove,
  isStarted,
} from '../membership/checks.ts';
import type { Calls } from './calls.ts';

/**
 * etcd's Cluster service. The checks here use this member's view and keep a change from costing the cluster its quorum.
 * Whether a change fits the current members is decided when it is applied.
 */
export function clusterService(calls: Calls) {
  const { member } = calls;
  const { strictReconfigCheck, learnersMax, onlyTls, memberIdOf, unixSeconds } = member.options.membership;
  // etcd leaves the revision out of this service's headers.
  const respond = (members: readonly MemberInfo[]) => ({ members, header: member.header(undefined) });
  const turns = new FairTurns(1);
  /** Changes take turns, so that `check` sees the result of those that arrived before. */
  const change = (command: Command, options: CallOptions, check: (view: ClusterView) => void) => {
    const { clock } = member;
    const deadlineMs = clock.nowMs() + member.timeoutMs(options.timeoutMs);
    const giveUp = (): never => {
      throw new KvError(options.caller?.over ? 'CANCELED' : 'TIMEOUT');
    };
    const propose = async () => {
      if (strictReconfigCheck) check(viewOf(member));
      const timeoutMs = Math.max(1, deadlineMs - clock.nowMs());
      return respond((await calls.replicate(command, { ...options, timeoutMs }, 'members')).members);
    };
    return turns.run(options.caller, propose, { clock, deadlineMs, giveUp });
  };
  return {
    async memberList(request = {}, options = {}) {
      if (!calls.ports.legacy) await calls.permit(options, checkUser);
      calls.admit(options);
      if (request.linearizable) await calls.barrier(options);
      return respond(member.membership.members());
    },

    async memberAdd(request, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      const peerUrls = checkedPeerUrls(request.peerUrls, onlyTls);
      const isLearner = request.isLearner ?? false;
      const id = memberIdOf(peerUrls, unixSeconds());
      const command = { type: 'memberAdd', id, peerUrls, isLearner, learnersMax } as const;
      const response = await change(command, options, (view) => checkAdd(view, isLearner));
      const added = response.members.find((each) => each.id === id);
      if (!added) throw new KvError('INTERNAL', { detail: 'the added member is missing from the list' });
      return { member: added, ...response };
    },

    async memberRemove({ id }, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      const leaving = find(member, id);
      return change({ type: 'memberRemove', id }, options, (view) => checkRemove(view, leaving));
    },

    async memberUpdate({ id, peerUrls }, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      return change(
        { type: 'memberUpdate', id, peerUrls: checkedPeerUrls(peerUrls, onlyTls) },
        options,
        () => {},
      );
    },

    async memberPromote({ id }, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      const learner = find(member, id);
      if (!learner.isLearner) throw new KvError('MEMBER_NOT_LEARNER');
      if (!isStarted(learner)) throw new KvError('LEARNER_NOT_READY');
      const { ready } = await calls.callLeader({ type: 'learnerReady', id }, options, 'learnerReady');
      if (!ready) throw new KvError('LEARNER_NOT_READY');
      return change({ type: 'memberPromote', id }, options, checkPromote);
    },
  } satisfies Partial<EtcdApi>;
}

function viewOf({ id: self, machine, options }: Member): ClusterView {
  return { self, members: machine.members(), connectedForMs: (id) => options.transport.connectedForMs(id) };
}

function find({ machine }: Member, id: bigint): MemberInfo {
  const found = machine.members().find((each) => each.id === id);
  if (!found) throw new KvError('MEMBER_NOT_FOUND');
  return found;
}
