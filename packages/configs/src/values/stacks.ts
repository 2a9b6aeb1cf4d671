/** Finds the layers that would not do what their authors mean, once they lie on top of each other. */
import { extendPath } from '@muster/contract';
import { type DeliveryFormat, hasDocuments, type LayerSource } from './deliver.ts';
import { openText } from './formats/formats.ts';
import { findListName } from './syntax/flat.ts';
import { ConfigTextError, describeField } from './syntax/mistake.ts';
import { isNull, type PathStep, type SyntaxNode } from './syntax/syntax.ts';
import { readTree, type Tree } from './syntax/tree.ts';

export type StackedLayer = LayerSource & {
  /** What a message calls it. */
  readonly label: string;
  /** Whether it is being published. Two layers that are both in use stay as they are. */
  readonly isNew: boolean;
};

/** How a layer spells one value. */
type Spelling = {
  readonly path: string;
  /** The path without the indexes of a flat list. */
  readonly stem: string;
  readonly kind: 'list' | 'flat list' | 'other';
};

/** What the checks need of a layer. */
type Outline = {
  readonly label: string;
  readonly tree: Tree;
  /** By the name that each value has in a `.properties`. */
  readonly spellings: ReadonlyMap<string, Spelling>;
  /** The paths in YAML at which nothing follows the colon. */
  readonly blanks: readonly (readonly string[])[];
};

/**
 * Each stack begins with its lowest layer, and stacks may share layers. In a flat `target`, a path has one name however it is spelled.
 * Rejects with a `ConfigTextError`.
 */
export async function checkStacks(
  stacks: readonly (readonly StackedLayer[])[],
  target?: DeliveryFormat,
): Promise<void> {
  const isFlat = target === 'variables' || target === 'env' || target === 'properties';
  const outlines = new Map<StackedLayer, Outline>();
  const getOutline = async (layer: StackedLayer) => {
    if (!outlines.has(layer)) outlines.set(layer, await outline(layer));
    return outlines.get(layer) as Outline;
  };

  for (const stack of stacks.filter((layers) => !layers.some(hasDocuments))) {
    for (const [at, upper] of stack.entries()) {
      for (const lower of stack.slice(0, at).filter(({ isNew }) => isNew || upper.isNew)) {
        const pair = [await getOutline(lower), await getOutline(upper)] as const;
        if (!isFlat) checkSpellings(...pair);
        checkBlanks(...pair);
      }
    }
  }
}

async function outline({ label, format, source, json }: StackedLayer): Promise<Outline> {
  const tree = readTree(json);
  const mayHaveBlanks = format === 'yaml' && tree instanceof Map && json.includes(':null');
  const root = mayHaveBlanks ? (await openText(format, source, 0)).documents[0].node : undefined;
  return { label, tree, spellings: listSpellings(tree), blanks: root ? listBlanks(root, []) : [] };
}

function listSpellings(root: Tree): Map<string, Spelling> {
  const spellings = new Map<string, Spelling>();
  const visit = (prefix: string, parent: string, members: Map<string, Tree>): void => {
    for (const [name, member] of members) {
      const path = extendPath(parent, name);
      const list = findListName(name);
      if (list !== name)
        spellings.set(prefix + list, { path, stem: extendPath(parent, list), kind: 'flat list' });
      else if (member instanceof Map) visit(`${prefix}${name}.`, path, member);
      else spellings.set(prefix + name, { path, stem: path, kind: Array.isArray(member) ? 'list' : 'other' });
    }
  };

  if (root instanceof Map) visit('', '', root);
  return spellings;
}

function listBlanks(node: SyntaxNode, steps: readonly PathStep[]): string[][] {
  if (node.kind === 'scalar') return isNull(node) && node.text === '' ? [steps.map(String)] : [];
  if (node.kind === 'list') return [];
  return [...node.fields].flatMap(([name, field]) => listBlanks(field.node, [...steps, name]));
}

function checkSpellings(lower: Outline, upper: Outline): void {
  const fewer = lower.spellings.size < upper.spellings.size ? lower : upper;
  for (const name of fewer.spellings.keys()) {
    const [under, over] = [lower.spellings.get(name), upper.spellings.get(name)];
    if (!under || !over) continue;

    const areUnlikeLists = under.kind !== over.kind && under.kind !== 'other' && over.kind !== 'other';
    if (under.stem === over.stem && !areUnlikeLists) continue;
    throw new ConfigTextError(
      `${describeField(over.path)} of ${upper.label} would not replace ${describeField(under.path)} of ${lower.label}, because one name is flat and the other is nested: spell them alike`,
    );
  }
}

function checkBlanks(lower: Outline, upper: Outline): void {
  for (const names of upper.blanks) {
    const under = names.reduce<Tree | undefined>(
      (tree, name) => (tree instanceof Map ? tree.get(name) : undefined),
      lower.tree,
    );
    const size = under instanceof Map ? under.size : Array.isArray(under) ? under.length : 0;
    if (size === 0) continue;

    throw new ConfigTextError(
      `${describeField(names.reduce(extendPath, ''))} of ${upper.label} has no value, which would erase all that ${lower.label} has there: remove its line, or write null`,
    );
  }
}
