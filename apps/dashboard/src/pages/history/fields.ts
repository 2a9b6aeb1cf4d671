import type { Instance } from '@muster/contract';

/** A side is `undefined` if the instance has no such field. */
type FieldChange = {
  readonly name: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
};

/** What decides about calls comes first. */
const FIRST = ['status', 'health', 'weight', 'version', 'url'];

/** Lists the fields that differ. The members of an object have names such as `metadata.team`. */
export function fieldChanges(from: Instance, to: Instance): FieldChange[] {
  const [before, after] = [listFields(from), listFields(to)];
  return [...new Set([...FIRST, ...before.keys(), ...after.keys()])]
    .map((name) => ({ name, before: before.get(name), after: after.get(name) }))
    .filter((one) => one.before !== one.after);
}

function listFields({ modRevision: _, tags, ...rest }: Instance): Map<string, string> {
  const fields = new Map(tags.length > 0 ? [['tags', tags.join(', ')]] : []);
  const toText = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
  for (const [name, value] of Object.entries(rest)) {
    if (typeof value !== 'object') fields.set(name, toText(value));
    else for (const [member, inner] of Object.entries(value)) fields.set(`${name}.${member}`, toText(inner));
  }
  return fields;
}
