import { DEADLINES } from '../core/deadlines.ts';
import {
  type ConfigAnswer,
  type ConfigValue,
  type ConfigValues,
  describeEnding,
  type Host,
} from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import { Past } from '../evidence/past.ts';
import type { Side } from '../evidence/sampler.ts';
import type { Delivery, Instance } from '../instance/instance.ts';
import { Entry } from './entry.ts';
import type { Failure } from './failures.ts';
import type { History } from './history.ts';
import {
  areSameVersions,
  describeVersions,
  hasTrial,
  haveSameTexts,
  isComplete,
  listChanged,
  NO_VALUE,
} from './values.ts';

/**
 * Follows the `configs` of one replica of a service, decides which values its program is to have, and answers the registry.
 * It stays when a change replaces the replica, so that a rollout sees one reader throughout.
 */
export class Reader {
  readonly history: History;
  /** The replica's number within its service. */
  readonly index: number;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #entries: readonly Entry[];
  /** The instances that have been ready for a moment, and those whose end has been evaluated. */
  readonly #proven = new WeakSet<Instance>();
  readonly #evaluated = new WeakSet<Instance>();
  /** The instances that had yet to serve, and were due for other values, when they were last seen running. */
  readonly #overtaken = new WeakSet<Instance>();
  /** The last values that each instance could not be changed to. */
  readonly #givenUp = new WeakMap<Instance, ConfigValues>();
  readonly #past = new Past();
  #openedAtMs: number | undefined;
  #namedId: string | undefined;
  /** The latest instance whose program was started. */
  #latest: Instance | undefined;

  constructor(loop: MainLoop, host: Host, history: History, index: number) {
    this.history = history;
    this.index = index;
    this.#loop = loop;
    this.#host = host;
    this.#entries = history.spec.configs.map((spec) => new Entry(loop, spec));
  }

  /** When a promoted value has last changed. */
  get promotedAtMs(): number {
    return Math.max(...this.#entries.map(({ promotedAtMs }) => promotedAtMs));
  }

  /** Begins to follow. Only the first call counts. A job cannot be changed while it runs, so no rollout hears of it. */
  open(instanceId: string): void {
    if (this.#openedAtMs !== undefined) return;
    this.#openedAtMs = this.#loop.nowMs;
    this.#namedId = instanceId;

    const { spec, working } = this.history;
    const name = spec.kind === 'job' ? undefined : { id: this.#host.createId(spec), instanceId };
    for (const [index, entry] of this.#entries.entries()) {
      const saved = working[index]?.text === undefined ? undefined : working[index];
      entry.open(this.#host, spec, name, saved, () => this.history.withdraw(index));
    }
  }

  close(): void {
    for (const entry of this.#entries) entry.close();
  }

  /** Returns what a program starts with outside a change, or a clause that says what it waits for. Returns `undefined` during a short wait. */
  chooseStart(): Delivery | string | undefined {
    const { history } = this;
    const hasHeard = this.#entries.every(({ promoted }) => promoted);
    const patientUntilMs = (this.#openedAtMs ?? 0) + DEADLINES.config.firstValueMs;
    if (!(hasHeard || this.#loop.hasReached(patientUntilMs)) || !this.#hasGathered()) return undefined;

    // The way back must be safe. Other values wait for a change of their own, which has a turn and a proof.
    if (this.#hasFailedProbation() && history.hasFallback) return history.admit(history.working);

    const values = this.#entries.map(({ promoted }, index) =>
      this.#chooseUsable([promoted], [history.working[index], promoted]),
    );
    const lacking = this.#entries.find((_, index) => values[index]?.text === undefined);
    if (lacking) return describeLack(lacking);

    const verdict = history.findVerdict(values);
    if (!verdict) return undefined;
    if (verdict.refusal === undefined) return history.admit(values);

    const changed = listChanged(values, history.working);
    this.#blame(changed, { state: 'refused', reason: verdict.refusal });
    return history.hasFallback ? undefined : `it refuses ${describeVersions(changed)}: ${verdict.refusal}`;
  }

  /** Returns the values to change the instance to, once they have passed the checks. */
  findDue(instance: Instance): ConfigValues | undefined {
    if (this.#openedAtMs === undefined || this.history.spec.kind === 'job') return undefined;
    const values = this.#findTarget(instance);
    if (!this.#hasGathered() || !this.#needsChange(instance, values)) return undefined;

    const verdict = this.history.findVerdict(values);
    if (verdict?.refusal === undefined) return verdict && values;

    const changed = listChanged(values, instance.delivery.values);
    this.giveUp(instance, values, changed, { state: 'refused', reason: verdict.refusal });
    return undefined;
  }

  /** Tells whether the instance runs with the first value that its service has had, and that value's trial has ended badly. */
  hasLostValue(instance: Instance): boolean {
    return instance.isRunning && this.#hasGathered() && !isComplete(this.#findTarget(instance));
  }

  /** Tells whether other values may mend a crash of the instance: the earlier ones, or newer ones that it was still to get. */
  hasAlternative(instance: Instance): boolean {
    return instance.delivery.isOnProbation || this.#overtaken.has(instance);
  }

  /** Tells whether a change from the values `before` has lost its purpose, as after a rollback. A change that is only outdated is finished first. */
  isWithdrawn(values: ConfigValues, before: ConfigValues): boolean {
    if (!this.#hasGathered()) return false;
    return this.#entries.some(({ wanted, promoted }, index) => {
      const value = values[index] ?? NO_VALUE;
      const { text } = this.#chooseUsable([wanted, promoted], [value]);
      return text !== value.text && (value.isTrial || text === before[index]?.text);
    });
  }

  /** Records that an instance could not be changed to `values`, of which the `suspects` may be the cause. */
  giveUp(instance: Instance, values: ConfigValues, suspects: ConfigValues, outcome: Outcome): void {
    this.#givenUp.set(instance, values);
    this.#blame(suspects, outcome);
  }

  /** Puts the failure of an instance down to its values, if those are on probation. */
  noteHarm(instance: Instance): void {
    const { values, isOnProbation } = instance.delivery;
    if (!isOnProbation) return;

    const trials = values.filter(({ isTrial }) => isTrial);
    const suspects = trials.length > 0 ? trials : listChanged(values, this.history.working);
    this.#blame(suspects, { state: 'failed', reason: describeHarm(instance) });
  }

  /** Learns from the replica's present instance, and tells the registry. While `isChanging`, the change decides whether the values work. */
  watch(instance: Instance, isChanging: boolean): void {
    if (this.#openedAtMs === undefined || this.history.spec.kind === 'job') return;
    if (instance.program) this.#latest = instance;
    if (!isChanging) this.#confirm(instance);
    this.#detectHarm(instance);
    if (instance.isRunning) this.#detectOvertaking(instance);

    this.#name(instance);
    this.#consultSampler(instance);
    this.#answerOffers(instance);
    for (const [index, entry] of this.#entries.entries())
      if (entry.wanted)
        entry.answer(entry.wanted, this.#chooseAnswer(instance, entry.wanted, index, isChanging));
  }

  #name({ id }: Instance): void {
    if (id === this.#namedId) return;
    this.#namedId = id;
    for (const entry of this.#entries) entry.nameInstance(id);
  }

  #consultSampler({ sampler, delivery }: Instance): void {
    if (sampler) {
      sampler.past = this.#past;
      sampler.side = this.#findSide(delivery.values);
      sampler.ask(this.#entries.find(({ question }) => question !== undefined)?.question);
    }
    for (const entry of this.#entries) entry.noteUncounted(sampler?.isUncounted === true);
  }

  /** The registry names an instance for a trial before that has the value, and also if its successor is to get it. */
  #findSide(values: ConfigValues): Side | undefined {
    const wanted = this.#entries.map((entry) => entry.wanted ?? NO_VALUE);
    if (hasTrial(listChanged(values, wanted))) return 'neither';
    if (hasTrial(values)) return 'trial';
    return this.#entries.some(({ hasOpenChange }) => hasOpenChange) ? 'control' : undefined;
  }

  /** Tells whether the latest program has crashed on values that had yet to work, or was left with them by a failed reload. */
  #hasFailedProbation(): boolean {
    const latest = this.#latest;
    if (!latest?.delivery.isOnProbation) return false;
    return latest.hasCrashed || this.#givenUp.has(latest);
  }

  #hasGathered(): boolean {
    return this.#entries.every(({ gatheredAtMs }) => this.#loop.hasReached(gatheredAtMs));
  }

  /** Returns the values that the instance should have. In place of one that has failed, it keeps its own if that is sound. */
  #findTarget({ delivery, isRunning, hasServed }: Instance): ConfigValues {
    const isSound = isRunning && hasServed && !delivery.isOnProbation;
    const sound = isSound ? delivery.values : this.history.working;
    return this.#entries.map(({ wanted, promoted }, index) =>
      this.#chooseUsable([wanted, promoted], [sound[index]]),
    );
  }

  /** Returns the first of `candidates` that exists and has not failed, or else the first of `fallbacks` that exists. */
  #chooseUsable(candidates: Candidates, fallbacks: Candidates): ConfigValue {
    const usable = candidates.filter((value) => value && !this.#findFailure(value));
    return [...usable, ...fallbacks].find((value) => value?.text !== undefined) ?? NO_VALUE;
  }

  #needsChange(instance: Instance, values: ConfigValues): boolean {
    const givenUp = this.#givenUp.get(instance);
    if (!isComplete(values) || (givenUp && areSameVersions(values, givenUp))) return false;
    // The next start takes the promoted values by itself.
    if (!instance.isRunning) return hasTrial(values);
    if (haveSameTexts(values, instance.delivery.values)) return false;

    // A program that is about to serve can be reloaded, and is a measure for its successor.
    if (instance.state === 'serving') return true;
    const patientUntilMs = (instance.startedAtMs ?? 0) + DEADLINES.config.startingMs;
    return !instance.awaitsRegistry && this.#loop.hasReached(patientUntilMs);
  }

  /** Gives the instance's values their present versions, and ends their probation once they are promoted and work. */
  #confirm(instance: Instance): void {
    const { delivery } = instance;
    const works = instance.hasBeenReadyFor(DEADLINES.restart.minReadyMs);
    if (works) this.#proven.add(instance);

    const values = delivery.values.map((value, index) => {
      const wanted = this.#entries[index]?.wanted;
      return wanted && wanted.text === value.text ? wanted : value;
    });
    const isOnProbation = hasTrial(values) || (delivery.isOnProbation && !works);
    if (isOnProbation === delivery.isOnProbation && values.every((value) => delivery.values.includes(value)))
      return;

    instance.delivery = { values, isOnProbation };
    if (!isOnProbation) this.history.noteWorking(this.#omitWithdrawn(values));
    this.#loop.wake();
  }

  /** A program may still run with a value that was withdrawn, so only the promoted one fills an empty place in the cache. */
  #omitWithdrawn(values: ConfigValues): ConfigValues {
    return values.map((value, index) => {
      const isVacant = this.history.working[index]?.text === undefined;
      return isVacant && value.text !== this.#entries[index]?.promoted?.text ? NO_VALUE : value;
    });
  }

  #detectHarm(instance: Instance): void {
    const { delivery, hasCrashed, isUnhealthy, awaitsRegistry } = instance;
    if (hasCrashed || (isUnhealthy && !awaitsRegistry)) this.noteHarm(instance);

    // The program does not come up with the values that have worked either, so the promoted ones get another chance.
    const hasFailedAnyway = hasCrashed && !delivery.isOnProbation && !this.#proven.has(instance);
    if (!hasFailedAnyway || this.#evaluated.has(instance)) return;
    this.#evaluated.add(instance);
    this.history.failures.forgive();
  }

  #detectOvertaking(instance: Instance): void {
    const isOutdated = !haveSameTexts(this.#findTarget(instance), instance.delivery.values);
    if (isOutdated && !instance.hasServed) this.#overtaken.add(instance);
    else this.#overtaken.delete(instance);
  }

  /** Only a value that the registry still names can be a suspect. */
  #blame(changed: ConfigValues, { state, reason }: Outcome): void {
    const current = this.#listCurrentVersions();
    const suspected = changed.filter(({ versions }) => current.includes(versions));
    const suspects = suspected.map(({ versions }) => versions);
    if (suspects.length === 0 || !this.history.failures.add({ suspects, state, reason })) return;

    const verb = state === 'refused' ? 'refuses' : 'has failed with';
    this.#host.say(`${this.history.spec.key} ${verb} ${describeVersions(suspected)}: ${reason}`);
    this.#loop.wake();
  }

  #findFailure(value: ConfigValue): Failure | undefined {
    return this.history.failures.find(value, this.#listCurrentVersions());
  }

  #listCurrentVersions(): string[] {
    return this.#entries.flatMap(({ wanted, promoted }) =>
      [wanted, promoted].flatMap((value) => value?.versions ?? []),
    );
  }

  /** The offers of all entries are checked together, because one file may include another. */
  #answerOffers(instance: Instance): void {
    if (!this.#entries.some(({ offer }) => offer)) return;
    const checked = this.#checkOffers(this.#findTarget(instance));
    const isEarly = checked.state === 'accepted' && instance.isReady && instance.sampler?.isInDoubt;
    const answer: ConfigAnswer = isEarly ? { state: 'checking' } : checked;
    for (const entry of this.#entries) {
      if (entry.offer) entry.answer(entry.offer, answer);
      if (answer.state !== 'checking') entry.offer = undefined;
    }
  }

  #checkOffers(present: ConfigValues): ConfigAnswer {
    const values = present.map((value, index) => this.#entries[index]?.offer ?? value);
    if (!isComplete(listChanged(values, present))) return { state: 'refused', reason: NEEDS_VALUE };

    const verdict = this.#hasGathered() ? this.history.findVerdict(values) : undefined;
    if (!verdict) return { state: 'checking' };
    return verdict.refusal === undefined
      ? { state: 'accepted' }
      : { state: 'refused', reason: verdict.refusal };
  }

  #chooseAnswer(instance: Instance, wanted: ConfigValue, index: number, isChanging: boolean): ConfigAnswer {
    const { values, isOnProbation } = instance.delivery;
    const target = this.#findTarget(instance);
    if (wanted.text === undefined) {
      if (target[index]?.text !== undefined) return { state: 'refused', reason: NEEDS_VALUE };
      return { state: values[index]?.text === undefined ? 'taken' : 'taking' };
    }

    const isServed = !isChanging && values[index]?.text === wanted.text && this.#proven.has(instance);
    if (isServed && !isOnProbation) return { state: 'taken' };

    const failure = this.#findFailure(wanted);
    if (failure) return { state: failure.state, reason: failure.reason };

    // A program that waits for another entry has nothing to show, and the change of that entry may wait for this answer.
    const isWaiting = !isChanging && instance.state === 'pending';
    const waitsForOther = isWaiting && !isComplete(target) && this.#entries.every((entry) => entry.wanted);
    return (isServed && instance.isReady) || waitsForOther ? { state: 'taken' } : { state: 'taking' };
  }
}

type Outcome = Omit<Failure, 'suspects'>;
type Candidates = readonly (ConfigValue | undefined)[];

const NEEDS_VALUE = 'the program needs a value, and keeps the one that it has';

function describeLack({ spec: { source }, promoted, refusal }: Entry): string {
  const names = source.join(', ');
  if (refusal) return `it cannot read ${names}`;
  if (!promoted) return `no registry has told it the value of ${names}, and none is cached`;
  return `${names} has no value yet: \`musterd ctl config set ${source.at(-1)}\` gives it one`;
}

/** The output of a program or of its health check may hold a secret, so none of it goes to the registry. */
export function describeHarm({ ending, hasRegressed, hasServed }: Instance): string {
  if (ending) return describeEnding(ending);
  if (hasRegressed) return 'the program answers with an error where its predecessor does not';
  return hasServed ? 'the program has become unhealthy' : 'the program did not become ready';
}
