/** What `.properties`, `.env` and variables share: they have only names with texts. */
import { ConfigTextError, describeField } from './mistake.ts';
import type { SyntaxField } from './syntax.ts';

/** A field under its flat name. */
export type Leaf = { readonly path: string; readonly field: SyntaxField };

/** Returns `hosts` for `hosts[0]`, for `hosts[1].port` and for `hosts`. */
export function findListName(name: string): string {
  const index = name.search(/\[\d+\]/);
  return index > 0 ? name.slice(0, index) : name;
}

/** If two fields have one name, that of the higher layer wins. Within one layer it is a mistake, which `clash` describes. */
export function putLeaf(leaves: Map<string, Leaf>, name: string, leaf: Leaf, clash: string): void {
  const other = leaves.get(name);
  const lead = other ? leaf.field.node.origin.rank - other.field.node.origin.rank : 1;
  if (other && lead === 0)
    throw new ConfigTextError(`${describeField(leaf.path)} and ${describeField(other.path)} ${clash}`);
  if (lead > 0) leaves.set(name, leaf);
}
