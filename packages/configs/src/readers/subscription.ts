/** One client's subscription to a selection: what it has been told, and what it has answered. */
import { abridged, printable } from '@muster/base';
import type { AnswerFrame } from '@muster/contract';
import type { Instruction } from './desired-state.ts';
import {
  type DesiredState,
  decideDesiredState,
  findOfferResponse,
  findTakeResponse,
  isRejection,
  type ProposedValue,
  type ReaderResponse,
  type ReaderState,
  type SelectionView,
  type TaggedValue,
} from './desired-state.ts';
import type { ReaderFacts } from './facts.ts';
import type { MergedValue } from './source.ts';
import { formatOfferTag, isAhead, parseOfferTag, parseTag, type Tag } from './tag.ts';
import type { SubscriptionListener, Topic } from './topic.ts';

const REASON_CHARS_MAX = 500;
const IGNORED_PATHS_MAX = 100;
const PATH_CHARS_MAX = 200;
/** The most names in the `fields` of an answer. */
export const FIELDS_MAX = 20;
/** A reader that leaves this many renewals of a trial unanswered no longer counts as using the value. */
const UNANSWERED_MAX = 3;

const KEEP_REASON =
  "the value in use is newer than the store's, which was restored or wiped: it stays until the configuration is written again";

export type ReaderAnswer = Omit<AnswerFrame, 't' | 'id'>;

/** A client that takes part in changes. */
export type ReaderClient = Pick<ReaderFacts, 'id' | 'instances' | 'address'> & {
  /** Its user, so that no other user can speak for it. */
  readonly login?: string | undefined;
  /** Stands for its connection. Subscriptions on a later connection take the place of those on an earlier one. */
  readonly connection?: object | undefined;
};

export type SubscriptionOptions = {
  /** The tag of the value that the client uses. */
  readonly tag?: string | undefined;
  /** Without it the client gets only promoted values, and is not listed. */
  readonly reader?: ReaderClient | undefined;
};

/** An HTTP reader is `resting` between two polls. A client is `dropped` if the server itself ends its subscription. */
export type Departure = 'left' | 'lost' | 'resting' | 'dropped';

export type ReaderTopic = Topic<ReaderSubscription>;

export class ReaderSubscription {
  readonly topic: ReaderTopic;
  readonly reader: ReaderClient | undefined;
  /** It is absent once the subscription is closed. */
  listener: SubscriptionListener | undefined;
  state: ReaderState;
  /** The paths that the reader's schema dropped from the last value that it accepted or took. */
  ignored: readonly string[] | undefined;
  /** What the reader has said in its last answer about an offer or a value on trial. */
  isUncounted = false;
  /** Why the reader has last refused a value or failed with it, also if that change is over. */
  lastReason: string | undefined;
  /** See `ReaderFacts.wasCutOff`. */
  wasCutOff = false;
  /** Its reader has since come by another connection. */
  isSuperseded = false;
  /** The renewals of a trial since the reader's last answer. */
  #unanswered = 0;
  /** It is one poll of an HTTP reader, which cannot answer before its next. */
  #isPoll = false;
  readonly #onClose: (subscription: ReaderSubscription, departure: Departure) => void;
  /** The topic's changes before the subscription began. An older view would take the client back in time. */
  readonly #sinceChanges: number;
  /** The tag and the reason that the client was told last. */
  #told: { readonly tag: string; readonly step?: string; readonly reason?: string | undefined } | undefined;
  /** The offer whose value the client still holds. */
  #heldOffer: ProposedValue | undefined;

  constructor(
    topic: ReaderTopic,
    { tag, reader }: SubscriptionOptions,
    listener: SubscriptionListener,
    onClose: (subscription: ReaderSubscription, departure: Departure) => void,
  ) {
    this.topic = topic;
    this.reader = reader;
    this.listener = listener;
    this.#onClose = onClose;
    this.#sinceChanges = topic.changes;

    const used = tag === undefined ? undefined : parseTag(topic.selection, tag);
    this.state = { used: reader && used, take: used && { tag: used, answer: 'pending' } };
  }

  /** Returns what the client should have now, unless it has been told that. The caller must pass it on. */
  next(): Instruction | undefined {
    const { view, reflectedChanges } = this.topic;
    if (view === undefined || reflectedChanges < this.#sinceChanges) return undefined;

    const desired = decideDesiredState(view, this.state, this.reader?.id);
    const instruction = this.#instruct(desired, view);
    if (instruction === undefined || this.#hasBeenTold(instruction)) return undefined;

    this.#told = instruction;
    if (desired.step === 'take') this.#noteTake(desired.target);
    if (desired.step === 'offer') this.#noteOffer(desired.target);
    return this.topic.share(instruction);
  }

  /** Records an answer. One that concerns neither the last offer nor the last take changes nothing that is shown. */
  answer({ tag: text, state: answer, reason, fields, ignored, uncounted = false }: ReaderAnswer): void {
    if (this.reader === undefined) return;

    this.wasCutOff = false;
    this.#unanswered = 0;

    const response = toResponse(answer, reason, fields);
    const isOfOffer = text.startsWith('o') || text.startsWith('x');
    const isRecorded = isOfOffer
      ? this.#recordOfferAnswer(text, response)
      : this.#recordTakeAnswer(text, response);
    if (!isRecorded) return;

    if (isRejection(answer)) this.lastReason = response.reason;
    if (answer === 'accepted' || answer === 'taken') this.ignored = ignored && boundPaths(ignored);
    if (isOfOffer || this.state.take?.tag.isTrial) this.isUncounted = uncounted;
    this.listener?.onChange();
  }

  /** Takes what an HTTP reader says with a poll: that it has accepted or taken the value with this tag, or refuses it. */
  answerByPoll(text: string, refusal: string | undefined): void {
    const { selection } = this.topic;
    const offered = parseOfferTag(selection, text);
    const tag = offered?.before ?? parseTag(selection, text);
    if (tag === undefined) return;

    const hasRefusedTake = offered ? offered.hasRefused : refusal !== undefined;
    const take = toResponse(hasRefusedTake ? 'refused' : 'taken', offered ? undefined : refusal);
    const offer = offered && {
      offer: offered.offer,
      ...toResponse(refusal === undefined ? 'accepted' : 'refused', refusal),
    };
    this.state = { used: hasRefusedTake || !this.reader ? undefined : tag, take: { tag, ...take }, offer };
    this.lastReason = offer?.reason ?? take.reason;
    this.#told = { tag: text };
    this.#isPoll = true;
  }

  /** Makes `next` repeat the value of this change, if the reader is trying it. An HTTP reader gets nothing that it has already. */
  renewTrial(changeId: string): void {
    const { take } = this.state;
    if (!take || this.#findTried()?.change.id !== changeId || this.#isPoll) return;

    this.#told = undefined;
    if (this.#unanswered++ >= UNANSWERED_MAX && take.answer === 'taken')
      this.state = { ...this.state, take: { tag: take.tag, answer: 'pending' } };
  }

  /** Call this when the lease of a trial has lapsed. */
  interruptTrial(): void {
    const tried = this.#findTried();
    if (tried && this.topic.view?.lapsed.includes(tried.change.id)) this.wasCutOff = true;
  }

  /** Returns the proposal whose value a connected reader was last told to take. */
  #findTried(): ProposedValue | undefined {
    const tag = this.state.take?.tag;
    if (!this.listener || !tag?.isTrial) return undefined;
    return this.topic.view?.proposals.find(({ value }) => value.hash === tag.hash);
  }

  close(departure: Departure): void {
    if (this.listener === undefined) return;

    this.wasCutOff ||= departure === 'dropped';
    this.listener = undefined;
    this.#onClose(this, departure);
  }

  #hasBeenTold({ step, tag, reason }: Instruction): boolean {
    const told = this.#told;
    // A poll names only a tag.
    return told?.tag === tag && (told.step === undefined || (told.step === step && told.reason === reason));
  }

  #instruct(desired: DesiredState, { revision, promoted }: SelectionView): Instruction | undefined {
    const { step, target } = desired;
    const { value } = target;
    const { used, take } = this.state;
    const common = {
      step,
      value,
      revision,
      layers: value.layers,
      isTrial: false,
      needsEvidence: needsEvidence(target),
      reuse: undefined,
      reason: undefined,
    };

    if (desired.step === 'keep') {
      const { text, layers } = used as Tag;
      return { ...common, tag: text, layers, reason: KEEP_REASON };
    }

    if (desired.step === 'offer') {
      if (this.state.offer?.offer === desired.target.offer && this.#heldOffer) return undefined;
      const isKeeping = isAhead(used, promoted.value);
      const before = isKeeping ? (used as Tag) : promoted.tag;
      const hasRefused = !isKeeping && isRejection(take?.answer);
      return { ...common, tag: formatOfferTag({ offer: desired.target.offer, before, hasRefused }) };
    }

    // A reader would only refuse the value again, or come to harm again.
    if (isRejection(findTakeResponse(this.state, target).answer)) return undefined;
    const { text, isTrial } = target.tag;
    return { ...common, tag: text, isTrial, reuse: this.#findReuse(value) };
  }

  #findReuse({ hash, json }: MergedValue): Instruction['reuse'] {
    if (json === undefined) return undefined;
    if (this.state.take?.tag.hash === hash) return 'current';

    const held = this.#heldOffer;
    const isAccepted = held?.value.hash === hash && findOfferResponse(this.state, held).answer === 'accepted';
    return isAccepted ? 'offer' : undefined;
  }

  /** An answer stays valid while the value stays the same, so a promotion needs no new answer from the trial's readers. */
  #noteTake(target: TaggedValue): void {
    const { tag } = target;
    const response = findTakeResponse(this.state, target);
    const used = this.state.used?.hash === tag.hash ? tag : this.state.used;
    this.state = { ...this.state, used, take: { ...response, tag } };
    this.#heldOffer = undefined;
  }

  #noteOffer(proposal: ProposedValue): void {
    const response = findOfferResponse(this.state, proposal);
    this.state = { ...this.state, offer: { ...response, offer: proposal.offer } };
    this.#heldOffer = proposal;
  }

  #recordOfferAnswer(text: string, response: ReaderResponse): boolean {
    const offer = this.state.offer?.offer;
    const isAboutOffers = response.answer !== 'taking' && response.answer !== 'taken';
    if (offer === undefined || !isAboutOffers || !text.startsWith(`${offer}.`, 2)) return false;

    this.state = { ...this.state, offer: { offer, ...response } };
    return true;
  }

  #recordTakeAnswer(text: string, response: ReaderResponse): boolean {
    const { take } = this.state;
    const tag = take?.tag.text === text ? take.tag : parseTag(this.topic.selection, text);
    if (take === undefined || tag === undefined || response.answer === 'accepted') return false;

    const isLatest = tag.hash === take.tag.hash;
    // Even a late confirmation says which value the reader uses.
    if (response.answer === 'taken') this.state = { ...this.state, used: isLatest ? take.tag : tag };
    if (isLatest) this.state = { ...this.state, take: { tag: take.tag, ...response } };
    return isLatest;
  }
}

function needsEvidence(target: TaggedValue | ProposedValue): boolean {
  if (!('change' in target)) return false;
  const { steps, minCalls } = target.change.progress.plan;
  return steps.length > 0 && minCalls !== 0;
}

function toResponse(
  answer: ReaderAnswer['state'],
  reason: string | undefined,
  fields?: readonly string[],
): ReaderResponse {
  if (!isRejection(answer) || !reason) return { answer };
  const isBounded =
    fields && fields.length <= FIELDS_MAX && fields.every(({ length }) => length <= PATH_CHARS_MAX);
  return { answer, reason: boundText(reason, REASON_CHARS_MAX), ...(isBounded && { fields }) };
}

const boundPaths = (paths: readonly string[]) =>
  paths.slice(0, IGNORED_PATHS_MAX).map((path) => abridged(path, PATH_CHARS_MAX));

/** A reason is shown in terminals and logs, on one line. */
function boundText(text: string, charsMax: number): string {
  const line = text.slice(0, charsMax).replaceAll(/\s+/g, ' ').trim();
  return printable(line).slice(0, charsMax).toWellFormed();
}
