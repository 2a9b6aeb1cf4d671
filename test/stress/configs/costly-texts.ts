/** Generates texts that are as costly as their size allows, just within a limit of configurations or just past it. */
import type { Prng } from '@muster/base';
import type { ConfigFormat } from '@muster/contract';

/** The limits of docs/reference/config-formats.md. */
const LIMITS = { bytes: 2 ** 20, jsonBytes: 1.25 * 2 ** 20, values: 200_000, depth: 100, pathChars: 2 ** 25 };

type Shape = {
  readonly title: string;
  readonly format: ConfigFormat;
  /** `fill` is the share of the limit that the text takes. Each `salt` from 1 to 9 gives other values. */
  write(fill: number, salt: number): string;
};

const repeat = (count: number, write: (at: number) => string, separator = ''): string =>
  Array.from({ length: Math.ceil(count) }, (_, at) => write(at)).join(separator);

/** All names have the same length. */
const toName = (at: number): string => `k${at.toString(36).padStart(4, '0')}`;

/** Repeats an entry until the text has its share of `bytes`. */
function fillWith(bytes: number, write: (name: string) => string, separator = ''): string {
  const count = bytes / (write(toName(0)).length + separator.length);
  return repeat(count, (at) => write(toName(at)), separator);
}

const nest = (levels: number, open: string, inner: string, close: string): string =>
  open.repeat(Math.ceil(levels)) + inner + close.repeat(Math.ceil(levels));

export const SHAPES: readonly Shape[] = [
  {
    title: 'many fields of JSON',
    format: 'json',
    write: (fill, salt) => `{${fillWith(fill * LIMITS.bytes, (name) => `"${name}":${salt}`, ',')}}`,
  },
  {
    title: 'many objects of YAML',
    format: 'yaml',
    write: (fill, salt) => fillWith(fill * LIMITS.bytes, (name) => `${name}:\n  rate: ${salt}\n  on: true\n`),
  },
  {
    title: 'many tables of TOML',
    format: 'toml',
    write: (fill, salt) => fillWith(fill * LIMITS.bytes, (name) => `[${name}]\nlimit = ${salt}0\n`),
  },
  {
    title: 'many properties',
    format: 'properties',
    write: (fill, salt) => fillWith(fill * LIMITS.bytes, (name) => `tenants.${name}.rate=${salt}000\n`),
  },
  {
    title: 'many variables',
    format: 'env',
    write: (fill, salt) => fillWith(fill * LIMITS.bytes, (name) => `TENANT_${name}="rate ${salt}"\n`),
  },
  {
    title: 'a text that grows as JSON',
    format: 'text',
    write: (fill, salt) => `${salt}${'\n'.repeat((fill * LIMITS.jsonBytes) / 2)}`,
  },
  {
    title: 'a list of many values',
    format: 'yaml',
    write: (fill, salt) => `list: [${'{},'.repeat(fill * LIMITS.values)}${salt}]`,
  },
  {
    title: 'deep nesting',
    format: 'json',
    write(fill, salt) {
      const branch = nest(fill * LIMITS.depth, '{"a":', `${salt}`, '}');
      return `{${repeat(1500, (at) => `"${toName(at)}":${branch}`, ',')}}`;
    },
  },
  {
    title: 'long paths',
    format: 'json',
    write(fill, salt) {
      const parent = 'p'.repeat((fill * LIMITS.pathChars) / 10_000);
      return `{"${parent}":{${repeat(10_000, (at) => `"${toName(at)}":${salt}`, ',')}}}`;
    },
  },
  {
    title: 'aliases',
    format: 'yaml',
    write(fill, salt) {
      const copies = repeat((fill * LIMITS.values) / 1000 - 1, (at) => `${toName(at)}: *base\n`);
      return `base: &base [${repeat(999, () => `${salt}`, ',')}]\n${copies}`;
    },
  },
  {
    title: 'nested merge keys',
    format: 'yaml',
    write(fill, salt) {
      const merged = nest(fill > 1 ? 95 : 2, '{<<: ', '*base', '}');
      const base = repeat(5000, (at) => `${toName(at)}: ${salt}`, ', ');
      return `base: &base {${base}}\n${repeat(fill > 1 ? 40 : 20, (at) => `${toName(at)}: ${merged}\n`)}`;
    },
  },
];

/** Returns a share of a limit that a text may take, and one that it may not. */
export const chooseFills = (prng: Prng) => ({
  within: 0.9 + 0.08 * prng.float(),
  past: 1.01 + 0.6 * prng.float(),
});
