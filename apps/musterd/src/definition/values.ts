/** Turns the texts of a service in `muster.yaml` into checked values. */
import { checkValue, type InstanceField, isMap, parseFieldTexts } from '@muster/services';
import { expand, type VariableScope } from '../supervisor/references.ts';
import { FIELD_ADVICE } from './compose-advice.ts';
import { readConfigs } from './configs.ts';
import { areTexts, SERVICE_FIELDS, type ServiceValues } from './fields.ts';
import { checkEach, refuse, spellBoolean, suggest } from './mistakes.ts';

/** Throws for all unknown fields and bad values together. */
export function readValues(fields: unknown, scope: VariableScope): ServiceValues {
  if (!isMap(fields)) refuse('', 'expected the fields of a service, such as command');

  const values: Record<string, unknown> = {};
  const names = Object.keys(fields).filter((name) => !name.startsWith('x-'));
  checkEach([...new Set([...names, 'command'])], (name) => {
    if (!Object.hasOwn(fields, name)) refuse(name, 'expected the command that starts the program');

    const field = findField(name);
    const value = convertValue(name, field, fields[name], scope);
    const isHealthPath = name === 'health' && String(value).startsWith('/');
    if (!isHealthPath) checkValue(name, field, value);
    values[name] = value;
  });
  values.configs = readConfigs((values.configs ?? []) as unknown[], scope);
  return values as ServiceValues;
}

function findField(name: string): InstanceField {
  if (Object.hasOwn(SERVICE_FIELDS, name)) return SERVICE_FIELDS[name] as InstanceField;
  const advice = FIELD_ADVICE.get(name) ?? suggest(name, Object.keys(SERVICE_FIELDS));
  refuse(name, `there is no such field: ${advice}`);
}

/** Converts a value as the flag of its field would. A text also stands for a list with that one item. */
function convertValue(name: string, field: InstanceField, value: unknown, scope: VariableScope): unknown {
  // These are expanded for each instance, because they may name its port.
  if (name === 'command') return value;
  if (name === 'configs') return typeof value === 'string' ? [value] : value;
  if (name === 'environment') return convertEnvironment(value, scope);
  if (name === 'healthcheck') return isMap(value) ? convertHealthcheck(value, scope) : value;

  const expanded = mapTexts(value, (text) => expand(name, text, scope));
  if (typeof expanded === 'string') return parseFieldTexts(field, [spellWord(name, field, expanded)]);
  return field.type === 'check' && isMap(expanded) ? convertCheck(field, expanded) : expanded;
}

/** A switch, and a word of which there are only a few, may be written in any case. */
function spellWord(name: string, field: InstanceField, text: string): string {
  if (name === 'register' || field.type === 'boolean') return spellBoolean(text.toLowerCase());
  return ['restart', 'update_order', 'scheme', 'trial'].includes(name) ? text.toLowerCase() : text;
}

/** A name without a value gets `null`. The mistakes are told here, because `checkValue` would show the values. */
function convertEnvironment(value: unknown, scope: VariableScope): unknown {
  if (areTexts(value)) return Object.fromEntries(value.map((item) => splitPair(item, scope)));

  const field = findField('environment');
  if (!field.accepts(value)) refuse('environment', `expected ${field.expected}`);
  return value;
}

/** Splits `NAME=VALUE`. In this form, Compose expands the name too. */
function splitPair(item: string, scope: VariableScope): [string, string | null] {
  const [written = '', text = null] = item.split(/=(.*)/s);
  const name = expand('environment', written, scope);
  if (!/^[^=]+$/.test(name))
    refuse('environment', 'expected each item to begin with the name of one variable');
  return [name, text];
}

function convertHealthcheck({ test, ...others }: Record<string, unknown>, scope: VariableScope): unknown {
  const expanded = mapTexts(others, (text) => expand('healthcheck', text, scope));
  return Object.assign({ test }, expanded);
}

/** The members of a check may be numbers and booleans, but its headers stay texts. */
function convertCheck(field: InstanceField, { headers, ...others }: Record<string, unknown>): unknown {
  const converted = mapTexts(others, (text) =>
    parseFieldTexts({ ...field, type: 'number' }, [spellBoolean(text)]),
  );
  return Object.assign({}, converted, headers && { headers });
}

/** Converts each text in a value, at any depth. */
function mapTexts(value: unknown, convert: (text: string) => unknown): unknown {
  if (value === null) return convert('');
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, convert));
  if (!isMap(value)) return typeof value === 'string' ? convert(value) : value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapTexts(item, convert)]));
}
