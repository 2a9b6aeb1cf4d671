/**
 * Decides which words of a secret's reader everybody may see. That depends on the public layers alone. A comparison with the secret
 * would let a publisher find it out piece by piece, from what is hidden and what is not.
 */
import type { MergedValue } from './source.ts';

/** A step of a path is a plain name or a JSON string. */
const STEP = /"(?:[^"\\]|\\.)*"|[^.[\]"]+/g;

/** A reader that lists no `fields` has not said that its reason quotes no value. */
export function isReasonPublic(
  fields: readonly string[] | undefined,
  values: readonly MergedValue[],
): boolean {
  return fields?.every((name) => isPublic(JSON.stringify(name), values)) === true;
}

export function isPathPublic(path: string, values: readonly MergedValue[]): boolean {
  const steps = path.match(STEP) ?? [];
  return steps.every((step) => isPublic(step.startsWith('"') ? step : `"${step}"`, values));
}

/** The answers for each value, because all readers of a service ask the same. */
const known = new WeakMap<MergedValue, Map<string, boolean>>();
const KNOWN_MAX = 1000;

function isPublic(jsonString: string, values: readonly MergedValue[]): boolean {
  return values.some((value) => {
    const answers = known.getOrInsertComputed(value, () => new Map());
    if (answers.size === KNOWN_MAX) answers.clear();
    return answers.getOrInsertComputed(jsonString, () =>
      listJsons(value).some((json) => json.includes(jsonString)),
    );
  });
}

function listJsons({ isSecret, json, publicJsons = [] }: MergedValue): readonly string[] {
  return isSecret || json === undefined ? publicJsons : [json];
}
