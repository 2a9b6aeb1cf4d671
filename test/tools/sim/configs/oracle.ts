/** Checks the promises against what the readers really use. */
import type { ConfigLayer, ConfigRollout } from '@muster/contract';
import type { Event } from '@muster/kv';
import type { Tally } from '../calls/tally.ts';
import {
  AGREEMENT_EXCUSES,
  CONFIRMATION_EXCUSES,
  HARM_EXCUSES,
  LIMITS,
  REFUSAL_EXCUSES,
  SHARE_EXCUSES,
} from './excuses.ts';
import { type ChangeHistory, History, type Incident, nameVersion } from './history.ts';
import { listNumbers, type SimReader, type Value } from './reader.ts';
import type { Poison, World } from './world.ts';

type LayerName = Pick<ConfigLayer, 'name' | 'ns'>;

const reads = ({ program: { selection } }: SimReader, { name, ns }: LayerName) =>
  selection.names.includes(name) && (ns === 'default' || ns === selection.ns);

const nameGroup = ({ program }: SimReader) => `${program.selection.ns}/${program.service ?? ''}`;
const nameChange = ({ proposal }: ChangeHistory) => proposal.layers.map(nameVersion).join(', ');

/** Each configuration has one field, so a layer of a namespace hides the default one. */
const listVisible = (layers: readonly ConfigLayer[]) =>
  layers.filter(({ name }, at) => layers[at + 1]?.name !== name);

export class Oracle {
  /** All readers that there have been. */
  readonly readers: SimReader[] = [];
  readonly history: History;
  /** The store's generation. */
  generation = 0;
  /** The last time at which the cluster was without a leader. */
  leaderlessAtMs = -1;
  readonly #world: World;
  readonly #tally: Tally;
  /** The value that readers have got with each list of versions. */
  readonly #values = new Map<string, string | undefined>();
  #replayedRevision = 0;

  constructor(world: World, tally: Tally) {
    this.#world = world;
    this.#tally = tally;
    this.history = new History(world);
  }

  get living(): SimReader[] {
    return this.readers.filter(({ isAlive }) => isAlive);
  }

  onEvent(event: Event): void {
    const change = this.history.take(event, this.generation);
    if (!change || event.kv.modRevision <= this.#replayedRevision) return;

    const { nowMs } = this.#world;
    if (change.releasedAtMs === nowMs) this.#checkRefusals(change);
    if (change.promotedAt?.revision === event.kv.modRevision) this.#checkHarms(change);
    if (change.progress?.state === 'rolled-back') this.#checkBlame(change);
  }

  /** Looks for a reader that keeps a value on trial, although it hears nothing and has had the time to take another. */
  checkLeases(): void {
    for (const reader of this.living) {
      const { used, heardAtMs, hungUntilMs, program, stance } = reader;
      const dueMs = Math.max(heardAtMs + LIMITS.returnMs, hungUntilMs) + program.workMs;
      if (used?.tag.startsWith('t') && stance !== 'refused' && this.#world.nowMs > dueMs)
        this.#world.fail('lease', `${reader.id} still has ${used.json}`);
    }
  }

  /** The events up to `revision` have been checked before. */
  onRestore(revision: number): void {
    this.generation++;
    this.#replayedRevision = revision;
  }

  onRefuseOffer(reader: SimReader, value: Value): void {
    for (const change of this.#listPoisoned(value, 'refused'))
      change.refusals.push({ reader, poison: 'refused', atMs: this.#world.nowMs });
  }

  onHarm(reader: SimReader, value: Value, poison: Poison): void {
    for (const change of this.#listPoisoned(value, poison))
      change.harms.push({ reader, poison, atMs: this.#world.nowMs });
  }

  onTake(reader: SimReader, value: Value): void {
    const versions = value.layers.map(nameVersion).join(', ');
    if ((this.#values.get(versions) ?? value.json) !== value.json)
      this.#world.fail('numbers', `${versions} was ${this.#values.get(versions)}, and is now ${value.json}`);
    this.#values.set(versions, value.json);

    for (const change of this.#listUnpromoted(value)) {
      change.triedAtMs = this.#world.nowMs;
      if (change.releasedAtMs === undefined)
        this.#world.fail(
          'refusal',
          `${reader.id} takes ${nameChange(change)}, which is ${change.progress?.state}`,
        );
      else this.#checkShare(change, reader);
    }
  }

  /** Call this when a command is about to exit with 0. */
  checkConfirmation({ id, layers }: ConfigRollout): void {
    const { nowMs } = this.#world;
    const promotedAt = this.history.changes.get(id)?.promotedAt;

    for (const reader of this.living) {
      const { used } = reader;
      const isLater =
        used && used.generation === promotedAt?.generation && used.revision >= promotedAt.revision;
      const missed =
        used && !isLater && layers.find((layer) => reads(reader, layer) && !this.#has(used, layer));
      if (
        missed &&
        !this.#tally.excuse('confirmed', CONFIRMATION_EXCUSES, { nowMs, reader, living: this.living })
      )
        this.#world.fail('confirmed', `status 0, but ${reader.id} does not have ${nameVersion(missed)}`);
    }
  }

  checkAgreement(reader: SimReader, promoted: string | undefined, isExcusable: boolean): void {
    if (reader.used && reader.used.json === promoted) return;

    const { generation } = this;
    const isRefused = (number: number) => this.#world.poisons.get(number) === 'refused';
    const isPoisoned = reader.program.isProne && listNumbers(promoted).some(isRefused);
    if (isExcusable && this.#tally.excuse('agreement', AGREEMENT_EXCUSES, { reader, isPoisoned, generation }))
      return;

    this.#world.fail('agreement', `${reader.id} has ${reader.used?.json} instead of ${promoted}`);
  }

  /** Returns whether a value is what a version of a layer leads to, or a later one, such as a rollback to the same value. */
  #has({ layers }: Value, layer: ConfigRollout['layers'][number]): boolean {
    const later = [...this.history.changes.values()]
      .flatMap(({ promotedAt, proposal }) => (promotedAt ? proposal.layers : []))
      .filter(({ name, ns, version }) => name === layer.name && ns === layer.ns && version > layer.version);
    const wanted = [layer, ...later];

    const visible = layers.findLast(({ name }) => name === layer.name);
    if (visible?.ns !== layer.ns)
      return wanted.some(({ deleted }) => deleted) || (layer.ns === 'default' && visible !== undefined);

    const hash = this.history.findHash(visible);
    return (
      visible.version >= layer.version || wanted.some((version) => this.history.findHash(version) === hash)
    );
  }

  #listUnpromoted({ layers }: Value): ChangeHistory[] {
    return [...new Set(this.history.listChanges(listVisible(layers)))].filter(
      ({ promotedAt }) => !promotedAt,
    );
  }

  /** Lists the changes that are not promoted and have brought a certain kind of poison into a value. */
  #listPoisoned(value: Value, poison: Poison): ChangeHistory[] {
    const fields = JSON.parse(value.json ?? '{}');
    const layers = listVisible(value.layers).filter(
      ({ name }) => this.#world.poisons.get(fields[name]) === poison,
    );
    return this.#listUnpromoted({ ...value, layers });
  }

  #describeOverruling(change: ChangeHistory, incident: Incident) {
    const { ns } = incident.reader.program.selection;
    const hides = (name: string) =>
      [...this.history.changes.values()].some(
        (other) =>
          other.promotedAt && other.proposal.layers.some((layer) => layer.name === name && layer.ns === ns),
      );
    const isHidden =
      ns !== 'default' && change.proposal.layers.every((layer) => layer.ns !== ns && hides(layer.name));
    const { generation, leaderlessAtMs, living } = this;
    return { ...incident, change, isHidden, nowMs: this.#world.nowMs, generation, leaderlessAtMs, living };
  }

  #checkRefusals(change: ChangeHistory): void {
    for (const refusal of change.refusals)
      if (!this.#tally.excuse('refusal', REFUSAL_EXCUSES, this.#describeOverruling(change, refusal)))
        this.#world.fail(
          'refusal',
          `${nameChange(change)} goes on, although ${refusal.reader.id} has refused it`,
        );
  }

  #checkHarms(change: ChangeHistory): void {
    for (const harm of change.harms)
      if (!this.#tally.excuse('harm', HARM_EXCUSES, this.#describeOverruling(change, harm)))
        this.#world.fail(
          'harm',
          `${nameChange(change)} is promoted, although it has harmed ${harm.reader.id}`,
        );
  }

  #checkBlame(change: ChangeHistory): void {
    const { reason = '' } = change.progress ?? {};
    const [, name] =
      /^(?:\w+\/|the reader )([\w-]+).* (?:lost its connection|did not confirm)/.exec(reason) ?? [];
    const sinceMs = Math.max(0, change.startedAtMs - LIMITS.silentMs);
    const hasFailed = ({ program, crashedAtMs = 0, hungUntilMs, offlineUntilMs }: SimReader) =>
      program.name === name && Math.max(crashedAtMs, hungUntilMs, offlineUntilMs) > sinceMs;

    if (name !== undefined && !this.readers.some(hasFailed)) this.#world.fail('blameless', reason);
  }

  #checkShare(change: ChangeHistory, taker: SimReader): void {
    const group = this.readers.filter((reader) => nameGroup(reader) === nameGroup(taker));
    const present = group.filter(
      ({ endedAtMs = Number.POSITIVE_INFINITY }) => endedAtMs >= change.startedAtMs,
    );
    const size = new Set(present.map(({ id, program }) => (program.service ? program.name : id))).size;

    const percent = change.progress?.plan.steps[change.step - 1] ?? 0;
    const most = Math.max(1, Math.floor((size * percent) / 100));
    const hasIt = ({ used }: SimReader) => used !== undefined && this.#listUnpromoted(used).includes(change);
    const holders = group.filter((reader) => reader === taker || (reader.isAlive && hasIt(reader)));
    if (holders.length <= most) return;

    const { nowMs } = this.#world;
    if (this.#tally.excuse('share', SHARE_EXCUSES, { nowMs, change, generation: this.generation })) return;
    this.#world.fail(
      'share',
      `${holders.map(({ id }) => id)} have ${nameChange(change)}, of ${size} at ${percent} %`,
    );
  }
}
