import { escapeAsUtf16, extendPath } from '@muster/contract';
import { ConfigMistake, describeField } from './mistake.ts';
import { type Members, type Tree, writeTree } from './tree.ts';

/** Returns the lines, with names as Spring reads them: `limits.rate` and `hosts[0]`. A member that is `null` is left out. */
export function writeProperties(root: Members): string[] {
  const lines: string[] = [];
  const pathsByKey = new Map<string, string>();

  const add = (key: string, path: string, value: string): void => {
    const other = pathsByKey.get(key);
    if (other)
      throw new ConfigMistake(
        `${describeField(path)} and ${describeField(other)} would be the same property`,
      );

    pathsByKey.set(key, path);
    lines.push(`${escapeText(key, /[\\ =:#!]/g)}=${escapeText(value, /\\|^ /g)}`);
  };

  const visit = (key: string, path: string, tree: Tree): void => {
    if (tree instanceof Map) {
      for (const [name, member] of tree) visit(`${key}.${name}`, extendPath(path, name), member);
    } else if (Array.isArray(tree)) {
      if (tree.length === 0) add(key, path, '');
      for (const [i, item] of tree.entries()) visit(`${key}[${i}]`, extendPath(path, i), item ?? '');
    } else if (tree !== null) {
      add(key, path, typeof tree === 'string' ? tree : writeTree(tree));
    }
  };

  for (const [name, member] of root) visit(name, extendPath('', name), member);
  return lines;
}

/** The result is ASCII, so it does not matter whether a program reads it as UTF-8 or as ISO 8859-1. */
function escapeText(text: string, special: RegExp): string {
  return text.replace(special, '\\$&').replace(/[^ -~]/g, escapeAsUtf16);
}
