/** Decides what a reader should have now, from the store's state and the reader's answers. */

import { isOnTrial } from '../progress/progress.ts';
import type { AnswerState, ReaderFacts } from './facts.ts';
import type { MergedValue, OpenChange } from './source.ts';
import { isAhead, type Tag } from './tag.ts';

export type TaggedValue = { readonly value: MergedValue; readonly tag: Tag };

/** The value that a selection would have if a change were promoted. Its tag is that of the trial. */
export type ProposedValue = TaggedValue & {
  readonly change: OpenChange;
  /** Identifies the change and the value. */
  readonly offer: string;
};

/** What one revision of the store holds for a selection. */
export type SelectionView = {
  readonly revision: number;
  readonly promoted: TaggedValue;
  /** One for each open change of the selection's layers, in the order in which readers deal with them. */
  readonly proposals: readonly ProposedValue[];
  /** The ids of those changes whose trials nobody watches at present. No reader is to use their values. */
  readonly lapsed: readonly string[];
};

/** What a reader has last said about a value. */
export type ReaderResponse = {
  readonly answer: AnswerState;
  readonly reason?: string | undefined;
  /** See `AnswerFrame.fields`. */
  readonly fields?: readonly string[] | undefined;
};

/** What a server knows of one subscription. */
export type ReaderState = {
  /** The value that it has last confirmed. */
  readonly used?: Tag | undefined;
  /** The last value that it was told to take, or that it came with. */
  readonly take?: (ReaderResponse & { readonly tag: Tag }) | undefined;
  /** The last offer that it got. */
  readonly offer?: (ReaderResponse & { readonly offer: string }) | undefined;
};

export type DesiredState =
  | { readonly step: 'take'; readonly target: TaggedValue }
  | { readonly step: 'offer'; readonly target: ProposedValue }
  | { readonly step: 'keep'; readonly target: TaggedValue };

/** What to tell a client. */
export type Instruction = {
  readonly step: DesiredState['step'];
  readonly tag: string;
  /** With `keep`, this is the store's value, which the client must not get. */
  readonly value: MergedValue;
  /** The layers of the value that the client is to use or check. */
  readonly layers: Tag['layers'];
  readonly revision: number;
  readonly isTrial: boolean;
  /** The value's change wants to know whether the reader's instance is busy, and counts no answers. */
  readonly needsEvidence: boolean;
  /** The client has the value already, from its last offer or its last take. */
  readonly reuse: 'offer' | 'current' | undefined;
  /** Why the client is to keep its value. */
  readonly reason: string | undefined;
};

export const isRejection = (answer: ReaderFacts['proposed']) => answer === 'refused' || answer === 'failed';

/** `readerId` is absent for a client that takes no part in changes. */
export function decideDesiredState(
  view: SelectionView,
  state: ReaderState,
  readerId: string | undefined,
): DesiredState {
  const { promoted } = view;
  const isKeeping = isAhead(state.used, promoted.value);
  const first = readerId === undefined ? undefined : findFirstProposal(view, state);

  const isWatched = first !== undefined && !view.lapsed.includes(first.change.id);
  if (isWatched && isOnTrial(first.change.progress, readerId as string) && hasAccepted(state, first))
    return { step: 'take', target: first };

  // A reader that has refused the promoted value gets offers too, because one of them may repair it.
  const isSettled = isKeeping || findTakeResponse(state, promoted).answer !== 'pending';
  if (first && isSettled) return { step: 'offer', target: first };

  return { step: isKeeping ? 'keep' : 'take', target: promoted };
}

/** Says how a reader stands with the value that it is to use, and with the open change that has this id. */
export function assessReader(
  view: SelectionView,
  state: ReaderState,
  readerId: string,
  changeId: string | undefined,
): Pick<ReaderFacts, 'current' | 'trial' | 'proposed' | 'reason'> & Pick<ReaderResponse, 'fields'> {
  const desired = decideDesiredState(view, state, readerId);
  const inUse = desired.step === 'take' ? desired.target : view.promoted;
  const isKeeping = !inUse.tag.isTrial && isAhead(state.used, inUse.value);
  const current = findTakeResponse(state, inUse);

  const proposal = view.proposals.find(({ change }) => change.id === changeId);
  const proposed = proposal && assessProposal(view, state, proposal);
  const { reason, fields } = proposed?.reason === undefined ? current : proposed;

  return {
    current: isKeeping ? 'ahead' : current.answer,
    ...(inUse.tag.isTrial && { trial: true }),
    ...(proposed && { proposed: proposed.answer }),
    ...(reason !== undefined && { reason }),
    ...(fields && { fields }),
  };
}

function assessProposal(
  view: SelectionView,
  state: ReaderState,
  proposal: ProposedValue,
): Omit<ReaderResponse, 'answer'> & { readonly answer: NonNullable<ReaderFacts['proposed']> } {
  const { mistake } = proposal.value;
  if (mistake !== undefined) return { answer: 'refused', reason: mistake, fields: [] };
  if (!isAlteredBy(proposal, view, state)) return { answer: 'same' };
  if (findFirstProposal(view, state) !== proposal) return { answer: 'busy' };

  const taken = findTakeResponse(state, proposal);
  return taken.answer === 'pending' ? findOfferResponse(state, proposal) : taken;
}

const findFirstProposal = (view: SelectionView, state: ReaderState) =>
  view.proposals.find(
    (proposal) => proposal.value.mistake === undefined && isAlteredBy(proposal, view, state),
  );

/** A reader that is ahead is concerned only by a change that ends that, even if the store's value stays the same. */
function isAlteredBy({ value }: ProposedValue, { promoted }: SelectionView, { used }: ReaderState): boolean {
  return isAhead(used, promoted.value) ? !isAhead(used, value) : value.hash !== promoted.value.hash;
}

/** A reader that comes from another server with the trial's value has accepted it there. */
function hasAccepted(state: ReaderState, proposal: ProposedValue): boolean {
  return (
    findOfferResponse(state, proposal).answer === 'accepted' || state.take?.tag.hash === proposal.value.hash
  );
}

const PENDING: ReaderResponse = { answer: 'pending' };

export const findTakeResponse = ({ take }: ReaderState, { value }: TaggedValue): ReaderResponse =>
  take?.tag.hash === value.hash ? take : PENDING;

export const findOfferResponse = ({ offer }: ReaderState, proposal: ProposedValue): ReaderResponse =>
  offer?.offer === proposal.offer ? offer : PENDING;
