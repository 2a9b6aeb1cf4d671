/** Carries one change through its life on the elected server: it gathers the facts, lets `decide` choose, and stores the result. */
import { assertNever } from '@muster/base';
import type { ConfigHiding } from '@muster/contract';
import type { RankedInstance, ServiceTrial, TrialEvaluator, TrialVerdict } from '../harm/trial.ts';
import { type ChangeProgress, isNamed, isOpen, type TrialGroup } from '../progress/progress.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import type { Readers } from '../readers/readers.ts';
import { hasLeft } from '../readers/status.ts';
import type { StoreParts } from '../store/parts.ts';
import type { ChangeRecord } from '../store/records.ts';
import { hasMoved } from '../store/table.ts';
import { decide } from './decide.ts';
import type { Decision, Situation } from './decision.ts';
import { findBlindOffer, preferSeen } from './evidence.ts';
import { omitCutOff } from './losses.ts';
import { choosePauseMs, PAUSE_MS } from './pauses.ts';
import { noteSetback, type Setback } from './setbacks.ts';
import { planEnd, planFinish, planMending, planStep } from './transitions.ts';
import { isEvaluated, listCandidates, listReaderGroups, type ReaderGroup, toGroupKey } from './trial.ts';
import { advanceTiming, listWaits, measureOvertimeMs, type Timing } from './waits.ts';

/** The candidates of each group, the best first. */
type Rankings = ReadonlyMap<string, readonly RankedInstance[]>;

export type RolloutHost = Pick<StoreParts, 'store' | 'table'> & {
  readonly writer: Pick<StoreParts['writer'], 'advance'>;
  readonly readers: Pick<Readers, 'gather'>;
  readonly evaluator: TrialEvaluator;
  /** Lists the higher layers that keep an open change from these readers. */
  readonly findHiding: (change: ChangeRecord, readers: readonly ReaderFacts[]) => Promise<ConfigHiding[]>;
  /** Is told the outcome of each change that this server marks as done. */
  readonly onDone?: (state: ChangeProgress['state']) => void;
};

export class Driver {
  readonly #host: RolloutHost;
  #timing: Timing | undefined;
  #setback: Setback | undefined;

  constructor(host: RolloutHost) {
    this.#host = host;
  }

  /** Runs one round, and resolves with the pause before the next. */
  async runRound(change: ChangeRecord): Promise<number> {
    const { id, layers } = change;
    const { table, readers } = this.#host;
    const ending = isOpen(change.progress) ? this.#setback?.ending : undefined;

    // A server can only tell which change has a reader's turn if it knows them all.
    const revision = table.records.markerRevision;
    const readerList = await readers.gather({ layers, rollout: id, revision, isWatching: !ending });
    // The answers may be about a later state of the change.
    if (hasMoved(table, change)) return 0;

    const before = this.#timing;
    const situation = await this.#assess(change, omitCutOff(change.progress, readerList));
    const decision = ending ?? decide(situation);
    if (decision.action === 'wait') return choosePauseMs(situation, before);

    const noted = await this.#noteHiding(change, situation, decision);
    const next = await this.#plan(change, noted, decision);
    await this.#store(change, decision, next);
    return PAUSE_MS.most;
  }

  async #store(change: ChangeRecord, decision: Decision, next: ChangeProgress): Promise<void> {
    const { writer, store } = this.#host;
    try {
      if (await writer.advance(change, next)) this.#noteTransition(change, next);
      this.#setback = undefined;
    } catch (error) {
      this.#setback = noteSetback(this.#setback, decision, error, store.clock.nowMs());
      throw error;
    }
  }

  async #assess(change: ChangeRecord, readerList: ReaderList): Promise<Situation> {
    const { progress } = change;
    const waits = listWaits(progress, readerList);
    const timing = advanceTiming(this.#timing, progress, waits, this.#host.store.clock.nowMs());
    this.#timing = timing;

    const mayTry = isOpen(progress) && progress.plan.steps.length > 0;
    const readerGroups = mayTry
      ? listReaderGroups(progress, readerList.readers)
      : new Map<string, ReaderGroup>();
    const overtimeMs = measureOvertimeMs(progress, timing);
    const verdicts = await this.#evaluate(change.id, progress, readerGroups, { overtimeMs });

    return { progress, readerList, readerGroups, waits, timing, verdicts };
  }

  /** Looks for higher layers whenever the value is about to go to more readers. */
  async #noteHiding(change: ChangeRecord, situation: Situation, decision: Decision): Promise<Situation> {
    const spreads =
      decision.action === 'step' || (decision.action === 'end' && decision.state === 'promoted');
    if (!spreads) return situation;

    const running = situation.readerList.readers.filter((reader) => !hasLeft(reader));
    const hidden = await this.#host.findHiding(change, running);
    const { hidden: _, ...progress } = situation.progress;
    return { ...situation, progress: hidden.length > 0 ? { ...progress, hidden } : progress };
  }

  async #plan(change: ChangeRecord, situation: Situation, decision: Exclude<Decision, { action: 'wait' }>) {
    const { layers } = change;
    const { readerGroups } = situation;
    const getWallMs = () => this.#host.store.clock.wallMs();

    switch (decision.action) {
      case 'finish':
        return planFinish(situation, layers);
      case 'end':
        return planEnd(situation, layers, decision, getWallMs());
      case 'step': {
        const rankings = await this.#rank(readerGroups, [...readerGroups.keys()], { isDeploying: false });
        const hold = findBlindOffer(situation, rankings);
        if (hold) return planEnd(situation, layers, hold, getWallMs());

        const next = planStep(situation, layers, toOrders(readerGroups, rankings), getWallMs());
        return this.#announce(change, readerGroups, next);
      }
      case 'mend': {
        const rankings = await this.#rank(readerGroups, decision.refill, { isDeploying: true });
        const next = planMending(situation, toOrders(readerGroups, rankings), decision.passOver);
        return this.#announce(change, readerGroups, next);
      }
      default:
        return assertNever(decision, 'decision');
    }
  }

  /** Has the callers observe a step before any reader is told of it, because its first calls are the evidence. */
  async #announce(
    { id }: ChangeRecord,
    readerGroups: Situation['readerGroups'],
    next: ChangeProgress,
  ): Promise<ChangeProgress> {
    await this.#evaluate(id, next, readerGroups, {
      overtimeMs: -next.plan.every * 1000,
      isAnnouncement: true,
    });
    return next;
  }

  async #rank(
    readerGroups: Situation['readerGroups'],
    keys: readonly string[],
    { isDeploying }: { isDeploying: boolean },
  ): Promise<Rankings> {
    const rankings = keys.map(async (key) => {
      const readerGroup = readerGroups.get(key) as ReaderGroup;
      const candidates = listCandidates(readerGroup).sort();
      const ranked = isEvaluated(readerGroup.name)
        ? await this.#host.evaluator.rank(readerGroup.name, candidates, isDeploying)
        : candidates.map((id) => ({ id, isSeen: false }));
      return [key, ranked] as const;
    });
    return new Map(await Promise.all(rankings));
  }

  async #evaluate(
    rollout: string,
    progress: ChangeProgress,
    readerGroups: Situation['readerGroups'],
    moment: Pick<ServiceTrial, 'overtimeMs' | 'isAnnouncement'>,
  ) {
    const verdicts = new Map<string, TrialVerdict>();
    if (progress.state !== 'trial') return verdicts;

    const evaluateGroup = async (group: TrialGroup) => {
      const key = toGroupKey(group);
      const trial = describeTrial(progress, readerGroups.get(key));
      if (!trial) return;

      const step = progress.step - 1;
      verdicts.set(key, await this.#host.evaluator.evaluate({ ...trial, ...moment, rollout, step }));
    };
    await Promise.all(progress.trial.map(evaluateGroup));
    return verdicts;
  }

  #noteTransition(
    { id, layers, progress }: ChangeRecord,
    { state, step, reason, done }: ChangeProgress,
  ): void {
    if (done) this.#host.onDone?.(state);
    if (state === progress.state && step === progress.step) return;

    const fields = { rollout: id, config: layers[0]?.name, state, step, reason };
    this.#host.store.session.context.log.info(fields, 'a change of a configuration has moved on');
  }
}

function toOrders(readerGroups: Situation['readerGroups'], rankings: Rankings): Map<string, string[]> {
  return new Map(
    [...rankings].map(([key, ranking]) => [key, preferSeen(readerGroups.get(key) as ReaderGroup, ranking)]),
  );
}

/** Returns what the evaluator needs to know about a group, unless it has nothing to evaluate there. */
function describeTrial(
  progress: ChangeProgress,
  readerGroup: ReaderGroup | undefined,
): Pick<ServiceTrial, 'ns' | 'service' | 'instances' | 'taking'> | undefined {
  if (!readerGroup || !isEvaluated(readerGroup.name)) return undefined;

  const instances = [];
  const taking = [];
  for (const [instance, readers] of readerGroup.instances) {
    const trying = readers.filter(({ id }) => isNamed(progress, id));
    if (trying.length > 0) instances.push(instance);
    if (trying.some(({ proposed }) => proposed !== 'taken')) taking.push(instance);
  }

  const { ns, service } = readerGroup.name;
  return instances.length > 0 ? { ns, service, instances, taking } : undefined;
}
