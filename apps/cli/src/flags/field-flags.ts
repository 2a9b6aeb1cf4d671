/** Makes flags of the contract's fields and filters, for `service` and for the commands of `musterd`. */
import { checkValues, type Fields, formatVariable, parseFieldTexts } from '@muster/services';
import type { Flag, Flags } from './flag.ts';

/** The flags keep their texts, and are `undefined` unless they are given. Filters have no variables. */
export function createFieldFlags(fields: Fields, { hasVariables = true } = {}): Flags {
  const flags: Record<string, Flag> = {};
  for (const [name, field] of Object.entries(fields)) {
    flags[field.flag ?? name] = {
      kind:
        field.type === 'boolean'
          ? 'bool'
          : field.type === 'text' || field.type === 'number'
            ? 'string'
            : 'strings',
      fallback: undefined,
      ...(field.type === 'number' && { placeholder: 'N' }),
      help: hasVariables ? `${field.help} (${formatVariable(name, field)})` : `${field.help}`,
      parse: (text) => [text],
    };
  }
  return flags;
}

/** Returns the values of the flags that were given, by the names of their fields. Throws a `FieldError`. */
export function readFieldFlags(
  fields: Fields,
  flags: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(fields)) {
    const given = flags[field.flag ?? name];
    if (given !== undefined) values[name] = Array.isArray(given) ? parseFieldTexts(field, given) : given;
  }
  checkValues(fields, values);
  return values;
}
