/** Finds instances by the words that a person types. */
import { hostAndPort, type Instance } from '@muster/contract';
import { isRunning, isServing } from '../instance/serving.ts';

type Test = (instance: Instance) => boolean;

/** A word ends at a space, unless that is within quotes. */
const WORD = /(?:"(?:[^"\\]|\\.)*"|\S)+/g;
const NAMED_WORD = /^([\w.-]+)(!=|==?)(.*)$/s;
const QUOTED = /^"(.*)"$/s;

/** The values that a word such as `zone=a` is compared with. */
const FIELDS = new Map<string, (instance: Instance) => readonly (string | undefined)[]>([
  ['service', ({ service }) => [service]],
  ['id', ({ id }) => [id]],
  ['version', ({ version }) => [version]],
  ['zone', ({ zone }) => [zone]],
  ['origin', ({ origin }) => [origin]],
  ['lane', ({ lane }) => [lane]],
  ['host', (instance) => [hostAndPort(instance)?.host.toLowerCase()]],
  ['tag', ({ tags }) => (tags.length > 0 ? tags : [undefined])],
  ['status', ({ malformed, status }) => [malformed ? 'malformed' : status]],
  ['health', ({ health }) => [health]],
]);

/**
 * Returns a test of whether an instance has all words. `zone=a` compares one field exactly, as the filters of a lookup do, `zone!=a`
 * finds the others, and `zone=` finds the instances without a zone. Any other word may occur anywhere, in any case.
 */
export function compileSearch(search: string): Test {
  const words = search.replace(/ (!=|==?) /g, '$1').match(WORD) ?? [];
  const named = words.flatMap((word) => compileNamedWord(word) ?? []);
  const plain = words.filter((word) => !NAMED_WORD.test(word)).map((word) => unquote(word).toLowerCase());
  return (instance) => {
    if (!named.every((test) => test(instance))) return false;
    const text = plain.length > 0 ? describeInstance(instance) : '';
    return plain.every((word) => text.includes(word));
  };
}

/** Returns the word that finds the instances whose field has this value. */
export function toSearchWord(field: string, value: string): string {
  return /[\s"]|^=/.test(value) ? `${field}="${value.replace(/["\\]/g, '\\$&')}"` : `${field}=${value}`;
}

const unquote = (text: string): string => QUOTED.exec(text)?.[1]?.replace(/\\(.)/g, '$1') ?? text;

function compileNamedWord(word: string): Test | undefined {
  const [, name, operator, typed = ''] = NAMED_WORD.exec(word) ?? [];
  if (name === undefined) return undefined;
  const isEqual = compileComparison(name, typed);
  return operator === '!=' ? (instance) => !isEqual(instance) : isEqual;
}

/** A name that is no field is that of metadata. `meta.zone` names the metadata `zone`. */
function compileComparison(name: string, typed: string): Test {
  const field = name.toLowerCase();
  const wanted = field === 'host' ? unquote(typed).toLowerCase() : unquote(typed);
  const read = FIELDS.get(field);
  if (read) return (instance) => read(instance).some((value = '') => value === wanted);

  const key = name.replace(/^meta\./i, '');
  return ({ metadata }) => Object.hasOwn(metadata, key) && metadata[key] === wanted;
}

/** Returns all that is known of an instance, in lower case. */
function describeInstance(instance: Instance): string {
  const { url, address, port, metadata } = instance;
  const parts = [
    ...[...FIELDS.values()].flatMap((read) => read(instance)),
    url,
    port && `${address}:${port}`,
    isServing(instance) ? 'serving' : '',
    isRunning(instance) ? 'running' : '',
    ...Object.entries(metadata).flat(),
  ];
  return parts.join('\n').toLowerCase();
}
