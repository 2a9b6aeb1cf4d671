/** The variables of merged layers, and what each `${NAME}` in a `.env` among them refers to. */
import { extendPath } from '@muster/contract';
import { type Leaf, putLeaf } from '../syntax/flat.ts';
import { ConfigTextError, describeField, markName } from '../syntax/mistake.ts';
import { type CollectionNode, isNull, type SyntaxField, type SyntaxNode } from '../syntax/syntax.ts';
import type { EnvScalar } from './read-env.ts';

export type Assignment = Leaf & {
  readonly name: string;
  /** Whether the variable ends up with this value. Otherwise only references can see it. */
  readonly isFinal: boolean;
  /** What the names in its value refer to. */
  referents: ReadonlyMap<string, Assignment>;
};

const NAME_CHARS_MAX = 1000;

/** A name such as `TF_VAR_region` or `Logging__LogLevel` was written for a variable, and its letter case may matter. */
const VARIABLE_NAME = /^[A-Z][A-Za-z\d]*_\w*$/;

const NO_REFERENTS: Assignment['referents'] = new Map();

const REFERENCE = /\$\{?([A-Za-z_]\w*)/g;

/**
 * Lists the assignments in the order of their layers and lines. A reference means the merged value, but within one layer it means
 * the latest line before it. So `URL=${HOST}/a` follows a layer's `HOST`, and a layer's `FLAGS="${FLAGS} -v"` adds to the default.
 */
export function listAssignments(merged: SyntaxNode, layers: readonly SyntaxNode[]): Assignment[] {
  const finals = new Map<string, Assignment>();
  const leaves = listLeaves(merged);
  for (const [name, { path, field }] of leaves) {
    if (!isNull(field.node)) finals.set(name, { name, path, field, isFinal: true, referents: NO_REFERENTS });
  }

  const shadowed = layers.flatMap(listLines).flatMap(([name, field]): Assignment[] => {
    const isShadowed = finals.has(name) && finals.get(name)?.field.node !== field.node;
    return isShadowed
      ? [{ name, path: extendPath('', name), field, isFinal: false, referents: NO_REFERENTS }]
      : [];
  });
  const assignments = [...shadowed, ...finals.values()].sort(byPosition);

  const latest = new Map<string, Assignment>();
  for (const assignment of assignments) {
    const { template = '' } = assignment.field.node as EnvScalar;
    if (template.includes('$')) {
      const names = Array.from(template.matchAll(REFERENCE), ([, name]) => name as string);
      const pairs = names.flatMap((name) => {
        const referent = chooseReferent(assignment, latest.get(name), finals.get(name));
        return referent ? [[name, referent] as const] : [];
      });
      assignment.referents = new Map(pairs);
    }
    latest.set(assignment.name, assignment);
  }
  return assignments;
}

function chooseReferent(
  user: Assignment,
  earlier: Assignment | undefined,
  final: Assignment | undefined,
): Assignment | undefined {
  if (!final || final.name === user.name) return earlier;

  const isInSameLayer = ({ field }: Assignment) => field.node.origin.rank === user.field.node.origin.rank;
  return isInSameLayer(final) && (!earlier || isInSameLayer(earlier)) ? earlier : final;
}

function byPosition({ field: a }: Assignment, { field: b }: Assignment): number {
  const findOffset = ({ node, place }: SyntaxField) =>
    node.origin.format === 'env' ? (place?.start ?? Infinity) : 0;
  return a.node.origin.rank - b.node.origin.rank || findOffset(a) - findOffset(b) || 0;
}

/** Lists the assignments of a `.env`, also those of a repeated name. */
export function listLines(layer: SyntaxNode): [name: string, SyntaxField][] {
  if (layer.origin.format !== 'env') return [];
  return ((layer as CollectionNode).entries ?? []).map((field) => [
    (field.key as string).replace('export ', ''),
    field,
  ]);
}

/** `limits.rate` is `LIMITS_RATE`, and a list is one variable. A name from a `.env` stays as it is. */
function listLeaves(root: SyntaxNode): Map<string, Leaf> {
  if (root.kind !== 'map')
    throw new ConfigTextError('the value is not an object, so it has no fields to make variables of');

  const leaves = new Map<string, Leaf>();
  const visit = (name: string, path: string, field: SyntaxField): void => {
    if (field.node.kind !== 'map') {
      if (!isNull(field.node)) checkName(name, path);
      putLeaf(leaves, name, { path, field }, `would both set ${markName(name)}`);
      return;
    }
    for (const [step, inner] of field.node.fields)
      visit(`${name}_${toCapitals(String(step))}`, extendPath(path, step), inner);
  };

  for (const [step, field] of root.fields) {
    const name = String(step);
    const isKept = field.origin.format === 'env' || VARIABLE_NAME.test(name);
    const spelled = isKept && field.node.kind !== 'map' ? name : toCapitals(name);
    visit(spelled, extendPath('', name), field);
    // A `.env` has replaced a field that the program knows by its name in capitals.
    if (spelled !== name && field.node.origin.format === 'env') visit(name, extendPath('', name), field);
  }
  return leaves;
}

export function toCapitals(name: string): string {
  return name.replace(/\W/gu, '_').toUpperCase();
}

function checkName(name: string, path: string): void {
  const refuse = (rule: string): never => {
    throw new ConfigTextError(`${describeField(path)} cannot be a variable, whose name ${rule}`);
  };
  if (!/^[A-Za-z_]/.test(name)) refuse('must begin with a letter or _');
  if (name.length > NAME_CHARS_MAX) refuse(`may have ${NAME_CHARS_MAX} characters`);
}
