import { LIMITS, Limiter } from '@muster/admission';
import { KvError } from '@muster/contract';
import {
  type Command,
  checkRoot,
  checkUser,
  type EtcdApi,
  type EtcdCallOptions,
  type MemberInfo,
} from '@muster/kv';
import { majority } from '@muster/raft';
import type { Member } from '../main-loop/member.ts';
import { probeQuorum } from '../membership/quorum-probe.ts';
import {
  checkAdd,
  checkedPeerUrls,
  checkPromote,
  checkRemove,
  isStarted,
  type MembershipView,
  votersOf,
} from '../membership/reconfig-checks.ts';
import type { Calls } from './calls.ts';

/** A member counts as down if it does not answer for this many election timeouts. */
const ANSWER_ELECTIONS = 2;
/** How often a change is checked again because one through another member came first. */
const OVERTAKEN_RETRIES = 8;

type VoterChange = Extract<Command, { type: 'memberAdd' | 'memberRemove' | 'memberPromote' }>;
type Change = VoterChange | Extract<Command, { type: 'memberUpdate' }>;

/**
 * etcd's Cluster service. The checks here use this member's view and keep a change from costing the cluster its quorum.
 * Whether a change fits the current members is decided when it is applied.
 */
export function clusterService(calls: Calls) {
  const { member } = calls;
  const { learnersMax, onlyTls } = member.options.membership;
  const change = serializedChanges(calls);
  return {
    async memberList(request = {}, options = {}) {
      if (!calls.ports.legacy) await calls.permit(options, checkUser);
      calls.admit(options);
      if (request.linearizable) await calls.barrier(options);
      return respond(member, member.membership.members());
    },

    async memberAdd(request, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      const peerUrls = checkedPeerUrls(request.peerUrls, onlyTls);
      const isLearner = request.isLearner ?? false;
      const id = newMemberId(member, peerUrls);
      const command = { type: 'memberAdd', id, peerUrls, isLearner, learnersMax } as const;
      const response = await change(command, options, (view) => checkAdd(view, isLearner));
      const added = response.members.find((each) => each.id === id);
      if (!added) throw new KvError('INTERNAL', { detail: 'the added member is missing from the list' });
      return { member: added, ...response };
    },

    async memberRemove({ id }, options = {}) {
      await calls.permit(options, checkRoot);
      calls.admit(options);
      find(member, id);
      // An earlier change may promote or remove the member while this one is queued.
      return change({ type: 'memberRemove', id }, options, (view) => checkRemove(view, find(member, id)));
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
      const { ready } = await calls.forward(options, (deadlineMs) =>
        calls.callLeader({ type: 'learnerReady', id }, options, deadlineMs),
      );
      if (!ready) throw new KvError('LEARNER_NOT_READY');
      return change({ type: 'memberPromote', id }, options, checkPromote);
    },
  } satisfies Partial<EtcdApi>;
}

/** An id depends on the URLs and the second, and that of a member which was just removed cannot come back. */
function newMemberId(member: Member, peerUrls: readonly string[]): bigint {
  const { computeMemberId, unixSeconds } = member.options.membership;
  for (let seconds = unixSeconds(); ; seconds++) {
    const id = computeMemberId(peerUrls, seconds);
    if (!member.machine.cluster.isRemoved(id)) return id;
  }
}

/** etcd leaves the revision out of this service's headers. */
function respond(member: Member, members: readonly MemberInfo[]) {
  return { members, header: member.header(undefined) };
}

/** Changes run one at a time, so that `check` sees the result of those that arrived before. */
function serializedChanges(calls: Calls) {
  const { member } = calls;
  const { strictReconfigCheck } = member.options.membership;
  const changes = new Limiter(LIMITS.membershipChanges, member.clock);
  return (command: Change, options: EtcdCallOptions, check: (view: MembershipView) => void) => {
    const { clock } = member;
    const run = (timeoutMs: number) => {
      const deadlineMs = clock.nowMs() + timeoutMs;
      const leftMs = () => Math.max(1, deadlineMs - clock.nowMs());
      const propose = async (checked: Change) =>
        respond(
          member,
          (await calls.replicate(checked, { ...options, timeoutMs: leftMs() }, 'members')).members,
        );
      return strictReconfigCheck && command.type !== 'memberUpdate'
        ? strictly(member, command, { check, propose, leftMs })
        : propose(command);
    };
    return changes.run(options.caller, run, { timeoutMs: member.timeoutMs(options.timeoutMs) });
  };
}

type StrictSteps<T> = {
  readonly check: (view: MembershipView) => void;
  readonly propose: (command: Change) => Promise<T>;
  readonly leftMs: () => number;
};

/**
 * Checks a change and proposes it for the voters that it was checked against. If a change through another member comes
 * first, this one is refused when it is applied, and is checked again.
 */
async function strictly<T>(
  member: Member,
  command: VoterChange,
  { check, propose, leftMs }: StrictSteps<T>,
): Promise<T> {
  const voterIds = () => votersOf(viewOf(member)).map(({ id }) => id);
  for (let retries = 0; ; retries++) {
    const ifVoters = voterIds();
    check(viewOf(member));
    await requireAnswers(
      member,
      command,
      ifVoters,
      Math.min(leftMs(), ANSWER_ELECTIONS * member.options.electionMs),
    );
    try {
      return await propose({ ...command, ifVoters });
    } catch (error) {
      const isOvertaken =
        KvError.from(error).code === 'UNHEALTHY_CLUSTER' && voterIds().join() !== ifVoters.join();
      if (!isOvertaken || retries === OVERTAKEN_RETRIES) throw error;
    }
  }
}

/** Throws unless a majority of the voters that there will be after the change answers now and can write. */
async function requireAnswers(
  member: Member,
  command: VoterChange,
  voters: readonly bigint[],
  timeoutMs: number,
): Promise<void> {
  const { id } = command;
  if (command.type === 'memberAdd' && (command.isLearner || voters.length === 1)) return;
  if (command.type === 'memberRemove' && !voters.includes(id)) return;
  if (command.type === 'memberPromote' && !(await probeQuorum(member, [id], 1, timeoutMs))) {
    throw new KvError('LEARNER_NOT_READY');
  }
  const others = voters.filter((voter) => voter !== id);
  const after = command.type === 'memberRemove' ? others : [...others, id];
  const needed = majority(after.length);
  if (await probeQuorum(member, after, needed, timeoutMs)) return;
  const detail = `the change needs ${needed} of ${after.length} voters, but fewer answer and can write: mend or remove those that are down or have a full disk`;
  // etcd's clients get only etcd's text.
  member.options.log('warn', `a change of members was refused: ${detail}`);
  throw new KvError('UNHEALTHY_CLUSTER', { detail });
}

function viewOf({ id: self, machine, options }: Member): MembershipView {
  return { self, members: machine.members(), connectedForMs: (id) => options.transport.connectedForMs(id) };
}

function find({ machine }: Member, id: bigint): MemberInfo {
  const found = machine.members().find((each) => each.id === id);
  if (!found) throw new KvError('MEMBER_NOT_FOUND');
  return found;
}
