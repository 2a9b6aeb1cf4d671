import { decodeRaftMeta, type Member, RAFT_META_KEY } from '@muster/member';
import { type ConfState, EMPTY_CONF_STATE } from '@muster/raft';
import type { SimNode } from './node.ts';
import { Violation } from './violation.ts';

/**
 * Who the members are, as the furthest of them has applied it, with the rules that hold for it at any time; and what
 * may be done to them so that a majority of good copies stays, whichever of the changes under way take place.
 */
export class Roster {
  /** Of members that are, and that were. */
  readonly #machines: readonly SimNode[];
  #conf: ConfState;
  #asOf = 0;
  /** Who was first seen to lead in which term. */
  #ledTerm = 0;
  /** Members that somebody wants removed; that may take place at any time, or has. */
  readonly leaving = new Set<bigint>();
  /** Learners that somebody wants to vote; the same holds. */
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

  /** After every turn of a member. */
  observe(node: SimNode, member: Member): void {
    const { raft } = member;
    if (raft.role === 'leader' && member.soft.term > this.#ledTerm) this.#judgeElection(node, member);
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
      // While an image is put in place one is newer than the other.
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
   * Whether a majority of good members that stay is there without these: by every configuration that one of them may
   * still go by after a crash, for a change that is committed may be known to few; and if learners vote all at once.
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
    // Of two the one that goes stays until the other knows.
    return this.canSpare([node]) || (this.voters.length === 2 && this.canSpare([]));
  }

  /** A leader has the durable votes of a majority of the voters, and of nobody else (5.2, thesis 4.2.1). */
  #judgeElection({ id, conf }: SimNode, member: Member): void {
    const { term } = member.soft;
    this.#ledTerm = term;
    const hasVoted = (voter: bigint) => {
      const state = this.#machines.find((node) => node.id === voter)?.shadow.hardState;
      // Whom one chose that has gone on to a later term is not known any more.
      return state !== undefined && (state.term > term || (state.term === term && state.vote === id));
    };
    const isElected = ({ voters }: ConfState) => 2 * voters.filter(hasVoted).length > voters.length;
    // What was applied in the same turn changed the configuration behind the election.
    if (isElected(member.raft.confState) || (conf && isElected(conf))) return;
    throw new Violation('raft', `m${id} leads in term ${term} without the votes of a majority of the voters`);
  }
}

/** What a member would begin with if it crashed now, unless it has nothing yet. */
function durableConf({ engine }: SimNode): ConfState | undefined {
  const meta = engine.crashCopy(Number.POSITIVE_INFINITY).get('meta', RAFT_META_KEY);
  const conf = meta && decodeRaftMeta(meta).confState;
  return conf && conf.voters.length > 0 ? conf : undefined;
}
