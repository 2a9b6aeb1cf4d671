/** Programs agree on the structure of YAML, but not on what a scalar such as `no` or `1.10` means. */

export type YamlScalar = {
  /** The content, without quotes and escapes. */
  readonly text: string;
  /** Whether the text may mean null, a boolean or a number, because it has no quotes or has the tag of such a type. */
  readonly isImplicit: boolean;
  /** Whether it is an item of a list. */
  readonly isItem: boolean;
  /** The type that a standard tag names, such as `int` for `!!int`. */
  readonly type: string | undefined;
  /** The version that the document names with `%YAML`. */
  readonly version: string | undefined;
};

/** Throws a `TextMistake` for the line of the scalar. */
type Refuse = (problem: string) => never;

export type Dialect<T> = {
  /** Returns the value of a scalar that is no key. A key is always its text. */
  resolve(scalar: YamlScalar, refuse: Refuse): T;
  /**
   * Whether the text is read as Go's programs read theirs, such as etcd and kubectl. A later entry then replaces an earlier one, also
   * if it comes from a merge key, and only the first document counts.
   */
  readonly isLenient?: boolean;
};

const NULL = /^(?:|~|null|Null|NULL)$/;
const BOOLEAN = /^(?:true|True|TRUE|false|False|FALSE)$/;
const NUMBER =
  /^(?:0o[0-7]+|0x[\da-fA-F]+|[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?|[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;

/** The types whose tags make a scalar implicit, with their texts in the core schema. */
export const IMPLICIT_TYPES: ReadonlyMap<string | undefined, RegExp> = new Map([
  ['null', NULL],
  ['bool', BOOLEAN],
  ['int', NUMBER],
  ['float', NUMBER],
]);

export function isNull({ text, isImplicit }: YamlScalar): boolean {
  return isImplicit && NULL.test(text);
}

/** Resolves a scalar by the core schema of YAML 1.2. `toNumber` gets a number as it is written. */
export function resolveCore<N>(
  { text, isImplicit, type }: YamlScalar,
  refuse: Refuse,
  toNumber: (written: string, refuse: Refuse) => N,
): null | boolean | string | N {
  if (!isImplicit) return text;
  if (IMPLICIT_TYPES.get(type)?.test(text) === false) refuse(`the value does not fit its tag !!${type}`);

  if (NULL.test(text)) return null;
  if (BOOLEAN.test(text)) return text.toLowerCase() === 'true';
  return NUMBER.test(text) ? toNumber(text, refuse) : text;
}

/** YAML 1.2, with the numbers of JavaScript. */
export const CORE_DIALECT: Dialect<null | boolean | string | number> = {
  resolve: (scalar, refuse) =>
    resolveCore(scalar, refuse, (written) => Number(written.replace(/\.inf/i, 'Infinity'))),
};
