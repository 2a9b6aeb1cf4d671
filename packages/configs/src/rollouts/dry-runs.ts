/** Offers the value of a dry run to the running readers. The server that has the request gathers their answers, and nobody takes the value. */
import { sleep } from '@muster/base';
import type { ConfigRollout } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { DRY_RUN_PROGRESS } from '../progress/progress.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import type { Readers } from '../readers/readers.ts';
import { hasLeft, summarize } from '../readers/status.ts';
import type { StoreParts } from '../store/parts.ts';
import type { Proposal } from '../store/records.ts';
import type { ChangeDraft } from '../store/writer.ts';
import { decide } from './decide.ts';
import type { Situation } from './decision.ts';
import { listIgnored } from './ignored.ts';
import { choosePauseMs } from './pauses.ts';
import { describeWaits } from './reasons.ts';
import { advanceTiming, listWaits, type Timing } from './waits.ts';

/** The readers have this long to answer, which is less than the SDK's timeout. */
const ANSWER_MS = 100_000;

/** What the readers have said about a dry run. */
type Answers = Partial<
  Pick<ConfigRollout, 'state' | 'reason' | 'readers' | 'attention' | 'unknown' | 'ignored'>
>;

export class DryRuns {
  readonly #parts: StoreParts;
  readonly #readers: Pick<Readers, 'gather'>;

  constructor(parts: StoreParts, readers: Pick<Readers, 'gather'>) {
    this.#parts = parts;
    this.#readers = readers;
  }

  /** Writes nothing if there is no reader. Otherwise the store has the texts until the readers have answered, or the signal fires. */
  async ask(draft: ChangeDraft, call: EtcdCallOptions, signal: AbortSignal | undefined): Promise<Answers> {
    const { writer } = this.#parts;
    const readerList = await this.#gather(draft.proposal, call);
    const isUnread =
      readerList.readers.every(hasLeft) && listWaits(DRY_RUN_PROGRESS, readerList).gaps.length === 0;
    if (isUnread) return {};

    await writer.beginDryRun(draft);
    try {
      return describeAnswers(await this.#awaitAnswers(draft.proposal, call, signal), draft.proposal);
    } finally {
      await writer.endDryRun(draft.proposal.id);
    }
  }

  async #awaitAnswers(
    proposal: Proposal,
    call: EtcdCallOptions,
    signal: AbortSignal | undefined,
  ): Promise<Situation> {
    const { clock } = this.#parts.store;
    const endMs = clock.nowMs() + ANSWER_MS;

    for (let before: Timing | undefined; ;) {
      const situation = assess(await this.#gather(proposal, call), before, clock.nowMs());
      const isOver = clock.nowMs() >= endMs || signal?.aborted;
      if (isOver || decide(situation).action !== 'wait') return situation;

      await sleep(clock, choosePauseMs(situation, before), signal);
      before = situation.timing;
    }
  }

  #gather({ id, layers }: Proposal, { caller }: EtcdCallOptions): Promise<ReaderList> {
    const revision = this.#parts.table.records.markerRevision;
    return this.#readers.gather({ layers, rollout: id, revision }, caller);
  }
}

function assess(readerList: ReaderList, before: Timing | undefined, nowMs: number): Situation {
  const progress = DRY_RUN_PROGRESS;
  const waits = listWaits(progress, readerList);
  const timing = advanceTiming(before, progress, waits, nowMs);
  return { progress, readerList, waits, timing, readerGroups: new Map(), verdicts: new Map() };
}

function describeAnswers(situation: Situation, { layers }: Proposal): Answers {
  const { progress, readerList, waits } = situation;
  const isSecret = layers.some(({ secret }) => secret);
  const readers = readerList.readers.map((reader) => ({
    ...reader,
    proposed: getFinalAnswer(reader, isSecret),
  }));
  const summary = summarize({ ...readerList, readers }, layers);

  const decision = decide(situation);
  if (decision.action === 'end' && decision.state === 'refused')
    return { ...summary, state: 'refused', reason: decision.reason as string };

  const reason = describeWaits(progress, waits);
  const accepters = readerList.readers.filter(({ proposed }) => proposed === 'accepted');
  const ignored = listIgnored(layers, accepters);
  return { ...summary, ...(reason && { reason }), ...(ignored.length > 0 && { ignored }) };
}

/** A reader that has not checked the value is `pending`, also if it is at a server that knows no dry runs. */
function getFinalAnswer({ proposed }: ReaderFacts, isSecret: boolean): NonNullable<ReaderFacts['proposed']> {
  // The number of readers whose value would change must not confirm a guess of a secret.
  if (proposed === 'same') return isSecret ? 'accepted' : 'same';
  return proposed === 'accepted' || proposed === 'refused' || proposed === 'failed' ? proposed : 'pending';
}
