/** The words in which a change says what it waits for, and why it has ended. */
import { abridged, printable } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { ChangeProgress, TrialGroup } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import type { GroupName } from './trial.ts';
import type { ReaderWait, Waits } from './waits.ts';

const NAMED_MAX = 3;
const QUOTE_CHARS_MAX = 500;

export function nameGroup({ ns, lane, service }: GroupName): string {
  return `${service ?? 'the readers without a service'}${describeScope(ns, lane)}`;
}

function nameReader({ id, ns, lane, instances: [instance] }: ReaderFacts): string {
  const name = instance ? `${instance.service}/${instance.id}` : `the reader ${id}`;
  return printable(name) + describeScope(ns, lane);
}

function describeScope(ns: string, lane: string | undefined): string {
  if (lane !== undefined) return ` in the lane ${lane} of ${ns}`;
  return ns === DEFAULT_NAMESPACE ? '' : ` in ${ns}`;
}

const nameReaders = (readers: readonly ReaderFacts[]): string => abridgeNames(readers.map(nameReader));

const nameGroups = (groups: readonly GroupName[]): string => abridgeNames(groups.map(nameGroup));

const count = (number: number, noun: string): string => `${number || 'no'} ${noun}${number === 1 ? '' : 's'}`;

function abridgeNames(all: readonly string[]): string {
  const names = [...new Set(all)].sort();
  const named = names.slice(0, NAMED_MAX).join(', ');
  return names.length > NAMED_MAX ? `${named} and ${names.length - NAMED_MAX} more` : named;
}

function quoteFirst(readers: readonly ReaderFacts[]): string {
  const reason = readers.find((reader) => reader.reason)?.reason;
  return reason ? `: ${abridged(reason, QUOTE_CHARS_MAX)}` : '';
}

export function describeRefusal(readers: readonly ReaderFacts[]): string {
  const areStuck = readers.every(({ current }) => current === 'refused');
  const advice = areStuck ? ' (the current value is refused there too; force overrules a refusal)' : '';
  return `refused by ${nameReaders(readers)}${quoteFirst(readers)}${advice}`;
}

export const describeOverruling = (readers: readonly ReaderFacts[]) =>
  `forced, although refused by ${nameReaders(readers)}${quoteFirst(readers)}`;

export const describeFailure = (readers: readonly ReaderFacts[]) =>
  `${nameReaders(readers)} failed with the new value${quoteFirst(readers)}`;

export const describeCrash = (reader: ReaderFacts) =>
  `${nameReader(reader)} lost its connection while it tried the new value, and did not return`;

export const describeHang = (reader: ReaderFacts) =>
  `${nameReader(reader)} was given the new value, and did not confirm that it uses it`;

export const describeExodus = (group: TrialGroup) =>
  `${nameGroup(group)}: the instances that tried the new value kept stopping; if a deployment stopped them, repeat the change after it`;

export const describeDesertion = (group: TrialGroup): string =>
  `${nameGroup(group)}: the instances that tried the new value have stopped, and no other was there to try it; repeat the change when the service runs`;

export const describeUnreached = (group: TrialGroup): string =>
  `${nameGroup(group)}: no call reached the new value, although the service got calls; repeat the change when its readers get calls`;

export const describeBlindness = (groups: readonly GroupName[]): string =>
  `nothing counts the answers of ${nameGroups(groups)} to the requests that come in, so a trial cannot show whether the value does harm. ` +
  'Give the program metrics (a Prometheus counter of requests by status), or let its health decide with `trial: health` in the service ' +
  '(--trial health for musterd run), or skip the trial with --now';

export const describeBlindTrial = (groups: readonly GroupName[]): string =>
  `${describeBlindness(groups)}. If it has metrics already, it has answered no call with the new value`;

export const describeHopelessDemand = (minCalls: number): string =>
  `the change demands ${count(minCalls, 'call')}, but no instance of a service is there to try it`;

export const describeShortfall = (calls: number, minCalls: number): string =>
  `the trial got ${calls} of the ${count(minCalls, 'call')} that the change demands; give it more time with --every, or more instances with --steps`;

/** Says what the end of a change rests on, so that it completes "It was". */
export function describeEvidence({ plan, trial }: ChangeProgress): string {
  if (plan.steps.length === 0) return 'not tried, because the trial was skipped';
  if (trial.length === 0) return 'not tried, because no running reader took another value';

  const called = trial.filter(({ calls }) => calls);
  const idle = trial.filter(({ calls }) => !calls);
  if (called.length === 0)
    return `on trial at ${describeShare(idle)}, but no instance got a call that could be counted, so no call has tried the value`;

  const figures = `${count(addUp(called, 'calls'), 'call')} and ${count(addUp(called, 'errors'), 'error')}`;
  const gaps = idle.length > 0 ? `, but no call has tried the value at ${nameGroups(idle)}` : '';
  return `tried by ${describeShare(called)}, with ${figures}${gaps}`;
}

function addUp(groups: readonly TrialGroup[], figure: 'tried' | 'instances' | 'calls' | 'errors'): number {
  return groups.reduce((sum, group) => sum + (group[figure] ?? 0), 0);
}

function describeShare(groups: readonly TrialGroup[]): string {
  const noun = groups.every(({ service }) => service !== undefined) ? 'instance' : 'reader';
  return `${addUp(groups, 'tried')} of ${count(addUp(groups, 'instances'), noun)}`;
}

export function describeEndByHand(
  state: 'promoted' | 'rolled-back',
  user: string | undefined,
  reason: string | undefined,
): string {
  const who = user === undefined ? '' : ` (${user})`;
  return `${state === 'promoted' ? 'promoted' : 'rolled back'} by hand${who}${reason ? `: ${reason}` : ''}`;
}

export const UNWATCHED =
  'waiting for a server that can watch the trial and store its result, while all readers use the promoted value: see `musterd ctl endpoint health`';

/** Says what a change that is not done waits for. */
export function describeWaits({ state, step, plan }: ChangeProgress, waits: Waits): string | undefined {
  const listReaders = (kind: ReaderWait['kind']) =>
    waits.readers.filter((wait) => wait.kind === kind).map(({ reader }) => reader);
  const busy = listReaders('busy');
  const slow = listReaders('slow');
  const silent = listReaders('silent');

  if (busy.length > 0) return `waiting for another change that ${nameReaders(busy)} must deal with first`;
  if (slow.length > 0) return `waiting for ${nameReaders(slow)} to check or take the value`;
  if (state === 'trial') {
    const demand = plan.minCalls ? `, and the trial needs ${count(plan.minCalls, 'call')}` : '';
    return `trying the value on up to ${plan.steps[step - 1]} % for ${plan.every} s${demand}`;
  }
  if (silent.length > 0) return `waiting for ${nameReaders(silent)} to answer`;
  return waits.gaps.length > 0 ? `waiting for ${waits.gaps.join(', ')}` : undefined;
}
