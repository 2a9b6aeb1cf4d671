import { assertNever, EMPTY_BYTES, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Alarm, AlarmType, MemberInfo } from '../api/types.ts';
import type { Command } from '../commands/commands.ts';
import type { Engine } from '../storage/engine.ts';
import {
  alarmKey,
  alarmOfKey,
  decodeMember,
  encodeMember,
  idKey,
  idOfKey,
  type MemberRecord,
} from '../storage/state-records.ts';

export type MemberChange = Extract<
  Command,
  { readonly type: 'memberAdd' | 'memberRemove' | 'memberPromote' | 'memberUpdate' }
>;

/** Every configuration must fit into a member's record of its log position, which has room for 124 ids. */
const MEMBERS_MAX = 100;

/** The members and the alarms of the cluster: small, in memory, and in their tables. */
export class ClusterTable {
  readonly #engine: Engine;
  readonly #members = new Map<bigint, MemberRecord>();
  #alarms: Alarm[] = [];

  constructor(engine: Engine) {
    this.#engine = engine;
    for (const [key, record] of engine.iterate('members')) {
      const id = idOfKey(key);
      this.#members.set(id, decodeMember(id, record));
    }
    this.#reloadAlarms();
  }

  /** Ascending by id. */
  members(): MemberInfo[] {
    const present = [...this.#members.values()].filter((member) => !member.removed);
    return present.sort((a, b) => (a.id < b.id ? -1 : 1)).map(({ removed: _, ...member }) => member);
  }

  /** Whether the id belonged to a removed member. Such an id must never be used again. */
  isRemoved(id: bigint): boolean {
    return this.#members.get(id)?.removed === true;
  }

  /** Returns the ids that were members once, in ascending order. */
  removedIds(): bigint[] {
    const gone = [...this.#members.values()].filter((member) => member.removed);
    return gone.map(({ id }) => id).sort((a, b) => (a < b ? -1 : 1));
  }

  /** Applies a membership change. An invalid one throws the same `KvError` on every member and changes nothing. */
  change(command: MemberChange): void {
    if (command.type !== 'memberUpdate' && command.ifVoters) this.#mustHaveVoters(command.ifVoters);
    switch (command.type) {
      case 'memberAdd':
        return this.#add(command);
      case 'memberRemove':
        this.#mustKeepVoter(this.#known(command.id));
        return this.removeMember(command.id);
      case 'memberPromote': {
        const member = this.#known(command.id);
        if (!member.isLearner) throw new KvError('MEMBER_NOT_LEARNER');
        return this.#store({ ...member, isLearner: false });
      }
      case 'memberUpdate': {
        const member = this.#known(command.id);
        this.#mustBeFree(command.peerUrls, command.id);
        return this.#store({ ...member, peerUrls: command.peerUrls });
      }
      default:
        assertNever(command, 'membership change');
    }
  }

  #add({ id, peerUrls, isLearner, learnersMax }: Extract<MemberChange, { type: 'memberAdd' }>): void {
    if (this.isRemoved(id)) {
      mark('kv: removed-id-does-not-come-back');
      throw new KvError('MEMBER_NOT_FOUND');
    }
    if (this.#members.has(id)) throw new KvError('MEMBER_EXISTS');
    this.#mustBeFree(peerUrls, id);
    const members = this.members();
    if (isLearner && members.filter((member) => member.isLearner).length >= learnersMax) {
      throw new KvError('TOO_MANY_LEARNERS');
    }
    if (members.length >= MEMBERS_MAX) {
      const detail = `the cluster has ${members.length} members and may have ${MEMBERS_MAX}: remove one first`;
      throw new KvError('BAD_REQUEST', { detail });
    }
    this.setMember({ id, name: '', peerUrls, clientUrls: [], isLearner });
  }

  #known(id: bigint): MemberRecord {
    const member = this.#members.get(id);
    if (member === undefined || member.removed) throw new KvError('MEMBER_NOT_FOUND');
    return member;
  }

  #mustHaveVoters(expected: readonly bigint[]): void {
    const voters = this.members().flatMap(({ id, isLearner }) => (isLearner ? [] : [id]));
    if (voters.join() === expected.join()) return;
    throw new KvError('UNHEALTHY_CLUSTER', {
      detail: 'the voters have changed since this was checked: try again',
    });
  }

  #mustKeepVoter(leaving: MemberRecord): void {
    const stays = (member: MemberInfo) => member.id !== leaving.id && !member.isLearner;
    if (leaving.isLearner || this.members().some(stays)) return;
    mark('kv: last-voter-stays');
    throw new KvError('MEMBER_NOT_ENOUGH_STARTED');
  }

  #mustBeFree(peerUrls: readonly string[], by: bigint): void {
    const inUse = (member: MemberInfo) =>
      member.id !== by && peerUrls.some((url) => member.peerUrls.includes(url));
    if (this.members().some(inUse)) throw new KvError('PEER_URL_EXISTS');
  }

  /** Adds or replaces a member without the checks of `change`, as for a new cluster. */
  setMember(member: MemberInfo): void {
    this.#store({ ...member, removed: false });
  }

  /** The id is remembered: it must never come back. */
  removeMember(id: bigint): void {
    const gone = { id, name: '', peerUrls: [], clientUrls: [], isLearner: false, removed: true };
    this.#store(gone);
  }

  /** Ignores an unknown or removed member, since its removal may have been committed first. */
  setAttributes(id: bigint, name: string, clientUrls: readonly string[]): void {
    const member = this.#members.get(id);
    if (member && !member.removed) this.#store({ ...member, name, clientUrls });
    else mark('kv: attributes-of-a-member-that-is-gone');
  }

  /** Ordered by member, then by kind. */
  alarms(): readonly Alarm[] {
    return this.#alarms;
  }

  has(alarm: AlarmType): boolean {
    return this.#alarms.length > 0 && this.#alarms.some((each) => each.alarm === alarm);
  }

  activate(alarm: Alarm): void {
    this.#engine.put('alarms', alarmKey(alarm), EMPTY_BYTES);
    this.#reloadAlarms();
  }

  /** True when it was active. */
  deactivate(alarm: Alarm): boolean {
    const key = alarmKey(alarm);
    if (this.#engine.get('alarms', key) === undefined) return false;
    this.#engine.delete('alarms', key);
    this.#reloadAlarms();
    return true;
  }

  #reloadAlarms(): void {
    this.#alarms = [...this.#engine.iterate('alarms')].map(([key]) => alarmOfKey(key));
  }

  #store(member: MemberRecord): void {
    this.#members.set(member.id, member);
    this.#engine.put('members', idKey(member.id), encodeMember(member));
  }
}
