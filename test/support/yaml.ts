/** A reader of YAML that shares no code with Muster's. */
import { parse } from 'yaml';

/** Reads YAML 1.1. A map is an object, and any key or scalar is a string that tells its type too. */
export function readTypedYaml(text: string): unknown {
  return describeTypes(
    parse(text, { version: '1.1', mapAsMap: true, intAsBigInt: true, maxAliasCount: -1, logLevel: 'error' }),
  );
}

function describeTypes(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(describeTypes);
  if (!(value instanceof Map))
    return `${value?.constructor.name} ${value instanceof Date ? value.getTime() : value}`;
  return Object.fromEntries(Array.from(value, (entry) => entry.map(describeTypes)));
}
