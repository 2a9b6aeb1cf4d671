/** The words in which a change says what it waits for, and why it has ended. */
import { abridged, printable } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { Progress, TrialGroup } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import type { Wait, Waits } from './waits.ts';

const NAMED_MAX = 3;
const QUOTE_CHARS_MAX = 500;

export function nameGroup({ ns, lane, service }: Pick<TrialGroup, 'ns' | 'lane' | 'service'>): string {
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

function nameReaders(readers: readonly ReaderFacts[]): string {
  const names = [...new Set(readers.map(nameReader))].sort();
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

export const describeDisappearance = (group: TrialGroup) =>
  `${nameGroup(group)}: a reader that tried the new value is no longer connected to any server`;

export const describeExodus = (group: TrialGroup) =>
  `${nameGroup(group)}: the instances that tried the new value kept stopping; if a deployment stopped them, repeat the change after it`;

export function describeEndByHand(
  state: 'promoted' | 'rolled-back',
  user: string | undefined,
  reason: string | undefined,
): string {
  const who = user === undefined ? '' : ` (${user})`;
  return `${state === 'promoted' ? 'promoted' : 'rolled back'} by hand${who}${reason ? `: ${reason}` : ''}`;
}

/** Says what a change that is not done waits for. */
export function describeWaits({ state, step, plan }: Progress, waits: Waits): string | undefined {
  const listReaders = (kind: Wait['kind']) =>
    waits.readers.filter((wait) => wait.kind === kind).map(({ reader }) => reader);
  const busy = listReaders('busy');
  const slow = listReaders('slow');
  const silent = listReaders('silent');

  if (busy.length > 0) return `waiting for another change that ${nameReaders(busy)} must deal with first`;
  if (slow.length > 0) return `waiting for ${nameReaders(slow)} to check or take the value`;
  if (state === 'trial') return `trying the value on up to ${plan.steps[step - 1]} % for ${plan.every} s`;
  if (silent.length > 0) return `waiting for ${nameReaders(silent)} to answer`;
  return waits.gaps.length > 0 ? `waiting for ${waits.gaps.join(', ')}` : undefined;
}
