/** Pure comparisons of the values of a service's `configs`. */
import type { ConfigValues, EntryValue, Fault } from '../core/host.ts';

/** Stands for the value of an entry while none is known. */
export const NO_VALUE: EntryValue = { text: undefined, versions: '', isTrial: false, isSecret: false };

export const isComplete = (values: ConfigValues): boolean => values.every(({ text }) => text !== undefined);

export const hasTrial = (values: ConfigValues): boolean => values.some(({ isTrial }) => isTrial);

/** Returns the values whose text differs from that of the same entry in `before`. */
export function listChanged(values: ConfigValues, before: ConfigValues): EntryValue[] {
  return values.filter(({ text }, index) => text !== before[index]?.text);
}

export const haveSameTexts = (values: ConfigValues, others: ConfigValues): boolean =>
  listChanged(values, others).length === 0;

/** A version is another attempt than an earlier one with the same text. */
export function areSameVersions(values: ConfigValues, others: ConfigValues): boolean {
  const isSame = ({ versions }: EntryValue, index: number) => versions === others[index]?.versions;
  return haveSameTexts(values, others) && values.every(isSame);
}

export function describeVersions(values: ConfigValues): string {
  return [...new Set(values.map(({ versions }) => versions))].join(' and ');
}

/** A command may print any of the values that it has seen. */
export function describeFault({ reason, output }: Fault, values: ConfigValues): string {
  const mayShow = output && !values.some(({ isSecret }) => isSecret);
  return mayShow ? `${reason}: ${output}` : reason;
}
