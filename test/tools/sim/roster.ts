import { decodeRaftMeta, type Member, RAFT_META_KEY } from '@muster/member';
import { type ConfState, EMPTY_CONF_STATE } from '@muster/raft';
import type { SimNode } from './node.ts';
import { Violation } from './violation.ts';

/**
 * Tracks the membership as the most advanced member has applied it, and checks its invariants. It also decides which
 * faults are allowed, so that a healthy majority remains whichever pending changes take effect.
 */
export class Roster {
  /** The machines of current and former members. */
  readonly #machines: readonly SimNode[];
  #conf: ConfState;
  #asOf = 0;
  /** The newest term in which a leader was seen. */
  #ledTerm = 0;
  /** Members whose removal was requested. It may take effect at any time, or may have already. */
  readonly leaving = new Set<bigint>();
  /** Learners whose promotion was requested, likewise. */
  readonly #rising = new Set<bigint>();

  constructor(founders: readonly bigint[], machines: readonly SimNode[]) {
    this.#conf = { ...EMPTY_CONF_STATE, voters: founders };
    this.#machines = machines;
  }

  get voters(): readonly bigint[] {
    return this.#conf.voters;
  }

  get learners(): readonly bigint[] {
    return this.#conf.learners;
  }

  get ids(): readonly bigint[] {
    return [...this.#conf.voters, ...this.#conf.learners];
  }

  /** Called after every step of a member. */
  observe(node: SimNode, member: Member): void {
    const { raft } = member;
    if (raft.role === 'leader' && member.soft.term > this.#ledTerm) this.#checkElection(node, member);
    const conf = raft.confState;
    if (conf === node.conf) return;
    node.conf = conf;
    if (conf.voters.length === 0 || member.applied < this.#asOf) return;
    this.#conf = conf;
    this.#asOf = member.applied;
  }

  /** Raft's configuration and the table of members say the same, on every member. */
  audit(): void {
    for (const { id, member } of this.#machines) {
      // While a snapshot is put in place one is newer than the other.
      if (!member || member.installer.busy) continue;
      const table = member.machine.members();
      const idsOf = (isLearner: boolean) =>
        table.filter((each) => each.isLearner === isLearner).map((each) => each.id);
      const { voters, learners } = member.raft.confState;
      const [inTable, inRaft] = [`${idsOf(false)} and ${idsOf(true)}`, `${voters} and ${learners}`];
      if (inTable === inRaft) continue;
      throw new Violation(
        'raft',
        `m${id}: voters and learners are ${inTable} in its table, ${inRaft} for raft`,
      );
    }
  }

  /** Whether the cluster can bear that this member's data is lost. */
  mayLose(node: SimNode): boolean {
    const mayRise = this.learners.includes(node.id) && this.#rising.has(node.id);
    return !node.harm && !mayRise && this.canSpare([node]);
  }

  /** A learner that may be promoted from now on, if there is one. */
  promotable(): bigint | undefined {
    const isGood = (id: bigint) => !this.#machines.some((node) => node.id === id && node.harm);
    const learner = this.learners.find(isGood);
    if (learner !== undefined) this.#rising.add(learner);
    return learner;
  }

  /**
   * Whether a healthy majority remains without these members. That must hold in every configuration that a member could
   * restart with, since few may know of a committed change, and also if all pending promotions take effect.
   */
  canSpare(absent: readonly SimNode[]): boolean {
    const stays = (id: bigint) => {
      const node = this.#machines.find((each) => each.id === id);
      return node && !node.harm && !node.gone && !this.leaving.has(id) && !absent.includes(node);
    };
    const bears = ({ voters, learners }: ConfState) => {
      const burdens = learners.filter((id) => this.#rising.has(id) && !stays(id));
      return 2 * voters.filter(stays).length > voters.length + burdens.length;
    };
    return (
      bears(this.#conf) && this.#machines.every((node) => node.gone || bears(durableConf(node) ?? this.#conf))
    );
  }

  /** Whether it can bear that this member goes, whenever that takes place. */
  mayRemove(id: bigint): boolean {
    if (this.leaving.has(id)) return false;
    const node = this.#machines.find((each) => each.id === id);
    if (!node || this.learners.includes(id)) return true;
    // In a cluster of two, the removed member stays until the other knows.
    return this.canSpare([node]) || (this.voters.length === 2 && this.canSpare([]));
  }

  /** A leader has the durable votes of a majority of the voters, and of nobody else (5.2, thesis 4.2.1). */
  #checkElection({ id, conf }: SimNode, member: Member): void {
    const { term } = member.soft;
    this.#ledTerm = term;
    const hasVoted = (voter: bigint) => {
      const state = this.#machines.find((node) => node.id === voter)?.shadow.hardState;
      // A voter that has moved to a later term no longer shows its earlier vote.
      return state !== undefined && (state.term > term || (state.term === term && state.vote === id));
    };
    const isElected = ({ voters }: ConfState) => 2 * voters.filter(hasVoted).length > voters.length;
    // An entry applied in the same step may have changed the configuration since the election.
    if (isElected(member.raft.confState) || (conf && isElected(conf))) return;
    throw new Violation('raft', `m${id} leads in term ${term} without the votes of a majority of the voters`);
  }
}

/** Returns the configuration that a member would restart with after a crash now, if it has one. */
function durableConf({ engine }: SimNode): ConfState | undefined {
  const meta = engine.crashCopy(Number.POSITIVE_INFINITY).get('meta', RAFT_META_KEY);
  const conf = meta && decodeRaftMeta(meta).confState;
  return conf && conf.voters.length > 0 ? conf : undefined;
}
