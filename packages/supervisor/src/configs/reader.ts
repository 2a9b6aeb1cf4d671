import { DEADLINES } from '../core/deadlines.ts';
import {
  type ConfigAnswer,
  type ConfigValues,
  describeEnding,
  type EntryValue,
  type Host,
} from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import { adviseKinds, spellField } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import { Past } from '../evidence/past.ts';
import type { TrialSide } from '../evidence/sampler.ts';
import type { SupervisedInstance } from '../instance/instance.ts';
import type { DeliveredValues } from '../instance/instance-state.ts';
import { ValueChooser } from './choice.ts';
import { ConfigEntry } from './entry.ts';
import type { ValueFailure } from './failures.ts';
import type { ValueHistory } from './history.ts';
import {
  areSameVersions,
  describeVersions,
  hasTrial,
  haveSameTexts,
  isComplete,
  listChanged,
  NO_VALUE,
} from './values.ts';

type ReaderState =
  /** The replica has not asked for its values yet. */
  | 'idle'
  /** The registry has yet to name the promoted values, and no program starts with cached ones. */
  | 'hearing'
  /** The program gets the values that the registry names. */
  | 'following'
  /** The program runs, and its service has never opened its port. It may be a job, so no change replaces it. */
  | 'sparing'
  /** The latest program has crashed, and no other has started since. */
  | 'crashed'
  | 'closed';

/**
 * Follows the `configs` of one replica of a service, decides which values its program is to have, and answers the registry.
 * It stays when a change replaces the replica, so that a rollout sees one reader throughout.
 */
export class ReplicaReader {
  readonly history: ValueHistory;
  /** The replica's number within its service. */
  readonly index: number;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #entries: readonly ConfigEntry[];
  readonly #choice: ValueChooser;
  readonly #machine: FiniteStateMachine<ReaderState>;
  readonly #past = new Past();
  /** The instance that the registry knows as the reader's. */
  #namedId: string | undefined;
  /** Whether the registry has accepted a connection when the reader began. */
  #reachability: Task<boolean> | undefined;
  /** The latest instance whose program was started. */
  #latest: SupervisedInstance | undefined;
  /** The instance that has led to the state `crashed`. */
  #crashed: SupervisedInstance | undefined;
  #isClosed = false;

  constructor(loop: MainLoop, host: Host, history: ValueHistory, index: number) {
    this.history = history;
    this.index = index;
    this.#loop = loop;
    this.#host = host;
    this.#entries = history.spec.configs.map((spec) => new ConfigEntry(loop, spec));
    this.#choice = new ValueChooser(this.#entries, history);
    const unlessClosed = (next: () => ReaderState | undefined) => () => (this.#isClosed ? 'closed' : next());
    this.#machine = new FiniteStateMachine<ReaderState>(loop, 'idle', {
      idle: { next: unlessClosed(() => (this.#namedId === undefined ? undefined : 'hearing')) },
      hearing: { enter: () => this.#subscribe(), next: unlessClosed(() => this.#awaitPromoted()) },
      following: { next: unlessClosed(() => this.#follow()) },
      sparing: { next: unlessClosed(() => (this.#mayBeJob ? undefined : 'following')) },
      crashed: { enter: () => this.#evaluateCrash(), next: unlessClosed(() => this.#awaitSuccessor()) },
      closed: { enter: () => this.#unsubscribe() },
    });
  }

  /** When a promoted value has last changed. */
  get promotedAtMs(): number {
    return Math.max(...this.#entries.map(({ promotedAtMs }) => promotedAtMs));
  }

  /** Begins to follow. Only the first call counts. */
  open(instanceId: string): void {
    this.#namedId ??= instanceId;
    this.#catchUp();
  }

  close(): void {
    this.#isClosed = true;
    this.#catchUp();
  }

  /** Returns what a program starts with outside a change, or a clause that says what it waits for. Returns `undefined` during a short wait. */
  chooseStart(): DeliveredValues | string | undefined {
    if (this.#machine.state === 'hearing' || !this.#hasGathered()) return undefined;

    const newest = this.#choice.findNewest();
    const lacking = this.#entries.find((_, index) => newest[index]?.text === undefined);
    if (lacking) return describeLack(lacking);

    let obstacle: string | undefined;
    for (const values of this.#choice.listStarts(this.#hasFailedUnproven())) {
      const verdict = this.history.findVerdict(values);
      if (!verdict) return undefined;
      if (verdict.refusal === undefined) return this.#admit(values);

      const unproven = this.#choice.listSuspects(values);
      const suspects = unproven.length > 0 ? unproven : values;
      this.#blame(suspects, { state: 'refused', reason: verdict.refusal });
      obstacle = `it refuses ${describeVersions(suspects)}: ${verdict.refusal}`;
    }
    return obstacle;
  }

  /** Returns the values to change the instance to, once they have passed the checks. */
  findDue(instance: SupervisedInstance): ConfigValues | undefined {
    if (!this.#takesPart || this.#machine.state === 'sparing') return undefined;
    const values = this.#choice.findTarget(instance);
    if (!this.#hasGathered() || !this.#needsChange(instance, values)) return undefined;

    const verdict = this.history.findVerdict(values);
    if (verdict?.refusal === undefined) return verdict && values;

    const changed = listChanged(values, instance.delivery.values);
    this.giveUp(instance, values, changed, { state: 'refused', reason: verdict.refusal });
    return undefined;
  }

  /** Tells whether the instance runs with the first value that its service has had, and that value's trial has ended badly. */
  hasLostValue(instance: SupervisedInstance): boolean {
    return instance.isRunning && this.#hasGathered() && !isComplete(this.#choice.findTarget(instance));
  }

  /** Tells whether earlier values may mend a crash of the instance. A program that ends well without ever opening its port has done its job. */
  hasAlternative({ delivery, ending }: SupervisedInstance): boolean {
    return delivery.isUnproven && (ending?.status !== 0 || this.history.hasListened);
  }

  /** `ValueChooser.isWithdrawn` explains it. */
  isWithdrawn(values: ConfigValues, before: ConfigValues): boolean {
    return this.#hasGathered() && this.#choice.isWithdrawn(values, before);
  }

  /** Records that an instance could not be changed to `values`, of which the `suspects` may be the cause. */
  giveUp(instance: SupervisedInstance, values: ConfigValues, suspects: ConfigValues, outcome: Outcome): void {
    instance.givenUp = values;
    this.#blame(suspects, outcome);
  }

  /** Puts the failure of an instance down to its values, if those are unproven. */
  noteHarm(instance: SupervisedInstance): void {
    const { values, isUnproven } = instance.delivery;
    if (isUnproven)
      this.#blame(this.#choice.listSuspects(values), { state: 'failed', reason: describeHarm(instance) });
  }

  /** Remembers that the instance has started with the working values, once it works. */
  noteStart(instance: SupervisedInstance): void {
    const { delivery, launchValues } = instance;
    const works = instance.hasBeenReadyFor(DEADLINES.restart.minReadyMs);
    const isLaunch = [launchValues, this.history.working].every((known) =>
      haveSameTexts(known, delivery.values),
    );
    if (works && isLaunch && !delivery.isUnproven) this.history.noteStart();
  }

  /** Learns from the replica's present instance, and tells the registry. While `isChanging`, the change decides whether the values work. */
  watch(instance: SupervisedInstance, isChanging: boolean): void {
    if (!this.#takesPart) return;
    if (instance.program) this.#latest = instance;
    if (instance.url) this.history.hasListened = true;
    if (!isChanging) this.#confirm(instance);
    if (this.#isHarmed(instance)) this.noteHarm(instance);
    this.#catchUp();

    this.#name(instance);
    this.#consultSampler(instance);
    this.#answerOffers(instance);
    for (const [index, entry] of this.#entries.entries())
      if (entry.wanted)
        entry.answer(entry.wanted, this.#chooseAnswer(instance, entry.wanted, index, isChanging));
  }

  /** A job cannot be changed while it runs, so no rollout hears of it. */
  get #takesPart(): boolean {
    const { state } = this.#machine;
    return state !== 'idle' && state !== 'closed' && this.history.spec.kind !== 'job';
  }

  get #mayBeJob(): boolean {
    const { spec, hasListened } = this.history;
    return spec.kind === 'server' && !hasListened && this.#latest?.isRunning === true;
  }

  /** The caller acts on the state at once, so it cannot wait for the main loop. */
  #catchUp(): void {
    while (this.#machine.advance()) this.#loop.wake();
  }

  #subscribe(): void {
    const { spec, working } = this.history;
    const name = this.#takesPart
      ? { id: this.#host.createId(spec), instanceId: this.#namedId as string }
      : undefined;
    for (const [index, entry] of this.#entries.entries()) {
      const saved = working[index]?.text === undefined ? undefined : working[index];
      entry.open(this.#host, spec, name, saved, () => this.history.withdraw(index));
    }
    this.#reachability = this.#loop.track(this.#host.registry.isReachable(spec));
  }

  #unsubscribe(): void {
    for (const entry of this.#entries) entry.close();
  }

  #awaitPromoted(): ReaderState | undefined {
    if (this.#entries.every(({ promoted }) => promoted)) return 'following';

    const { firstValueMs, busyRegistryMs } = DEADLINES.config;
    const isSilent = this.#entries.some(({ promoted, refusal }) => !promoted && !refusal);
    const mayBeBusy = isSilent && this.#reachability?.value !== false;
    const mayBeOutdated = mayBeBusy && isComplete(this.#choice.findNewest());
    return this.#machine.hasLasted(mayBeOutdated ? busyRegistryMs : firstValueMs) ? 'following' : undefined;
  }

  #follow(): ReaderState | undefined {
    if (this.#latest?.hasCrashed) return 'crashed';
    return this.#mayBeJob ? 'sparing' : undefined;
  }

  #evaluateCrash(): void {
    const instance = this.#latest as SupervisedInstance;
    this.#crashed = instance;
    if (this.hasAlternative(instance)) this.noteHarm(instance);
    // The program does not come up with the values that have worked either, so the promoted ones get another chance.
    else if (!instance.hasWorked) this.history.failures.forgive();
  }

  #awaitSuccessor(): ReaderState | undefined {
    return this.#latest === this.#crashed ? undefined : 'following';
  }

  /** Tells the user if the program does not get what the registry has. */
  #admit(values: ConfigValues): DeliveredValues {
    const { spec, started } = this.history;
    const others = values.filter(({ text }, index) => text !== this.#entries[index]?.promoted?.text);
    const origin =
      started && haveSameTexts(values, started) ? 'with which it has last started' : 'from its cache';
    if (others.length > 0) this.#host.say(`${spec.key} starts with ${describeVersions(others)}, ${origin}`);
    return this.history.admit(values);
  }

  #name({ id }: SupervisedInstance): void {
    if (id === this.#namedId) return;
    this.#namedId = id;
    for (const entry of this.#entries) entry.nameInstance(id);
  }

  #consultSampler({ sampler, delivery }: SupervisedInstance): void {
    if (sampler) {
      sampler.past = this.#past;
      sampler.side = this.#findSide(delivery.values);
      sampler.ask(this.#entries.find(({ question }) => question !== undefined)?.question);
    }
    for (const entry of this.#entries) entry.noteUncounted(sampler?.isUncounted === true);
  }

  /** The registry names an instance for a trial before that has the value, and also if its successor is to get it. */
  #findSide(values: ConfigValues): TrialSide | undefined {
    const wanted = this.#entries.map((entry) => entry.wanted ?? NO_VALUE);
    if (hasTrial(listChanged(values, wanted))) return 'neither';
    if (hasTrial(values)) return 'trial';
    return this.#entries.some(({ hasOpenChange }) => hasOpenChange) ? 'control' : undefined;
  }

  /** Tells whether the latest program has crashed on values that had yet to work, or was left with them by a failed reload. */
  #hasFailedUnproven(): boolean {
    const latest = this.#latest;
    if (!latest?.delivery.isUnproven) return false;
    return latest.hasCrashed || latest.givenUp !== undefined;
  }

  #hasGathered(): boolean {
    return this.#entries.every(({ gatheredAtMs }) => this.#loop.hasReached(gatheredAtMs));
  }

  #needsChange(instance: SupervisedInstance, values: ConfigValues): boolean {
    const { givenUp, startTime, startedAtMs = 0 } = instance;
    if (!isComplete(values) || (givenUp && areSameVersions(values, givenUp))) return false;
    // The next start takes the promoted values by itself.
    if (!instance.isRunning) return hasTrial(values);
    if (haveSameTexts(values, instance.delivery.values)) return false;

    // A program that is about to serve can be reloaded, and is a measure for its successor.
    if (instance.state === 'serving') return true;
    const patientUntilMs = startedAtMs + Math.max(DEADLINES.config.startingMs, startTime.ampleMs);
    return !instance.awaitsRegistry && this.#loop.hasReached(patientUntilMs);
  }

  /** Gives the instance's values their present versions, and counts them as proven once they are promoted and work. */
  #confirm(instance: SupervisedInstance): void {
    const { delivery } = instance;
    const works = instance.hasBeenReadyFor(DEADLINES.restart.minReadyMs);
    this.noteStart(instance);

    const values = delivery.values.map((value, index) => {
      const wanted = this.#entries[index]?.wanted;
      return wanted && wanted.text === value.text ? wanted : value;
    });
    const isUnproven = hasTrial(values) || (delivery.isUnproven && !works);
    if (isUnproven === delivery.isUnproven && values.every((value) => delivery.values.includes(value)))
      return;

    instance.delivery = { values, isUnproven };
    if (!isUnproven) this.history.noteWorking(this.#omitWithdrawn(values));
    this.#loop.wake();
  }

  /** A program may still run with a value that was withdrawn, so only the promoted one fills an empty place in the cache. */
  #omitWithdrawn(values: ConfigValues): ConfigValues {
    return values.map((value, index) => {
      const isVacant = this.history.working[index]?.text === undefined;
      return isVacant && value.text !== this.#entries[index]?.promoted?.text ? NO_VALUE : value;
    });
  }

  #isHarmed({
    spec,
    isUnhealthy,
    awaitsRegistry,
    hasServed,
    startTime,
    startedAtMs = 0,
  }: SupervisedInstance): boolean {
    if (!isUnhealthy || awaitsRegistry) return false;
    return hasServed || this.#loop.hasReached(startedAtMs + startTime.findPatienceMs(spec));
  }

  #blame(changed: ConfigValues, { state, reason }: Outcome): void {
    const suspected = this.#choice.keepCurrent(changed);
    const suspects = suspected.map(({ versions }) => versions);
    if (suspects.length === 0 || !this.history.failures.add({ suspects, state, reason })) return;

    const verb = state === 'refused' ? 'refuses' : 'has failed with';
    this.#host.say(`${this.history.spec.key} ${verb} ${describeVersions(suspected)}: ${reason}`);
    this.#loop.wake();
  }

  /** The offers of all entries are checked together, because one file may include another. */
  #answerOffers(instance: SupervisedInstance): void {
    if (!this.#entries.some(({ offer }) => offer)) return;
    const checked = this.#checkOffers(this.#choice.findTarget(instance));
    // The registry would choose a reader that has accepted for the trial.
    if (this.#machine.state === 'sparing' && checked.state !== 'refused') return;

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

  #chooseAnswer(
    instance: SupervisedInstance,
    wanted: EntryValue,
    index: number,
    isChanging: boolean,
  ): ConfigAnswer {
    const { values, isUnproven } = instance.delivery;
    const target = this.#choice.findTarget(instance);
    if (wanted.text === undefined) {
      if (target[index]?.text !== undefined) return { state: 'refused', reason: NEEDS_VALUE };
      return { state: values[index]?.text === undefined ? 'taken' : 'taking' };
    }

    const isServed = !isChanging && values[index]?.text === wanted.text && instance.hasWorked;
    if (isServed && !isUnproven) return { state: 'taken' };

    const failure = this.#choice.findFailure(wanted);
    if (failure) return { state: failure.state, reason: failure.reason };

    // No rollout is to wait for a program that may never serve.
    if (this.#machine.state === 'sparing' && instance.isUnhealthy && !hasTrial(values))
      return {
        state: 'refused',
        reason: `the program has never opened its port, so it is not started again. ${adviseKinds(instance.spec)}`,
      };

    // A program that waits for another entry has nothing to show, and the change of that entry may wait for this answer.
    const isWaiting = !isChanging && instance.state === 'pending';
    const waitsForOther = isWaiting && !isComplete(target) && this.#entries.every((entry) => entry.wanted);
    return (isServed && instance.isReady) || waitsForOther ? { state: 'taken' } : { state: 'taking' };
  }
}

type Outcome = Omit<ValueFailure, 'suspects'>;

const NEEDS_VALUE = 'the program needs a value, and keeps the one that it has';

function describeLack({ spec: { source }, promoted, refusal }: ConfigEntry): string {
  const names = source.join(', ');
  if (refusal) return `it cannot read ${names}`;
  if (!promoted) return `no registry has told it the value of ${names}, and none is cached`;
  return `${names} has no value yet: \`musterd ctl config set ${source.at(-1)}\` gives it one`;
}

/** The output of a program or of its health check may hold a secret, so none of it goes to the registry. */
export function describeHarm({ spec, startTime, ending, regression, hasServed }: SupervisedInstance): string {
  if (ending) return describeEnding(ending);
  if (regression) return `the program answers with an error where its predecessor does not (${regression})`;
  if (hasServed) return 'the program has become unhealthy';

  const advice = `${spellField(spec, 'start_period')} allows more`;
  return `the program did not become ready within ${startTime.findPatienceMs(spec) / 1000} s (${advice})`;
}
