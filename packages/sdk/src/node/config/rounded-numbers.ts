/** Finds the numbers of an offered configuration that would reach the program with other digits. */
import { extendPath, JsonText, parseExactJson } from '@muster/contract';
import { findRoundedNumbers } from '@muster/contract/client';
import type { ValueRefusal } from './refusals.ts';

type WrittenNumber = { readonly path: readonly (string | number)[]; readonly digits: string };

const PROBLEM = 'JavaScript would round this number, so write it as a string';

/**
 * Returns the reason to refuse the text `offered`, of which the schema has made `output`. The reason quotes no value.
 * A number that the text `inUse` has too is no reason, because it would hold up every later change.
 */
export function describeNewRounding(
  offered: string,
  inUse: string,
  output: unknown,
): ValueRefusal | undefined {
  const added = new Set(findRoundedNumbers(offered));
  for (const digits of findRoundedNumbers(inUse)) added.delete(digits);
  if (added.size === 0) return undefined;

  const kept = collectScalars(output);
  const paths = listInexactNumbers(parseExactJson(offered), [])
    .filter(({ digits }) => added.has(digits) && kept.has(String(Number(digits))))
    .map(({ path }) => path);
  if (paths.length === 0) return undefined;

  const reasons = paths.map((path) =>
    path.length > 0 ? `${path.reduce(extendPath, '')}: ${PROBLEM}` : PROBLEM,
  );
  return { reason: reasons.join('; '), fields: paths.flat().filter((step) => typeof step === 'string') };
}

function listInexactNumbers(value: unknown, path: WrittenNumber['path']): WrittenNumber[] {
  if (value instanceof JsonText) return [{ path, digits: value.text }];
  if (typeof value !== 'object' || value === null) return [];

  const members = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
  return members.flatMap(([step, member]) => listInexactNumbers(member, [...path, step]));
}

/** Returns the texts of all numbers and strings in `output`. A schema may move a number, or turn it into a string or a bigint after it was rounded. */
function collectScalars(output: unknown): Set<string> {
  const scalars = new Set<string>();
  // The loop also visits what it adds to the set, and each part only once.
  const parts = new Set([output]);
  for (const part of parts) {
    if (typeof part === 'string') scalars.add(part);
    if (typeof part === 'number' || typeof part === 'bigint') scalars.add(String(Number(part)));
    for (const inner of listParts(part)) parts.add(inner);
  }
  return scalars;
}

function listParts(value: unknown): Iterable<unknown> {
  if (value instanceof Map || value instanceof Set) return value;
  return typeof value === 'object' && value !== null ? Object.values(value) : [];
}
