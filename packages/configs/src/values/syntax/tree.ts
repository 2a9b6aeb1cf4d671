/** A JSON value in memory. Unlike the result of `JSON.parse`, it keeps the digits of numbers, the order of members, and any name. */
import { JsonText } from '@muster/contract';

/** A `JsonText` is a number. */
export type Tree = null | boolean | string | JsonText | Tree[] | TreeMembers;
export type TreeMembers = Map<string, Tree>;

const STRING = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;
const TOKEN = String.raw`[\s,:]*(${STRING}|[[\]{}]|[^\s,\]}]+)`;

/** Reads JSON that is known to be valid, such as a result of `parseConfig`. */
export function readTree(json: string): Tree {
  const tokens = new RegExp(TOKEN, 'y');
  const next = () => (tokens.exec(json) as RegExpExecArray)[1] as string;

  const read = (token: string): Tree => {
    if (token === '{') {
      const members: TreeMembers = new Map();
      for (let name = next(); name !== '}'; name = next()) members.set(readString(name), read(next()));
      return members;
    }
    if (token === '[') {
      const items: Tree[] = [];
      for (let item = next(); item !== ']'; item = next()) items.push(read(item));
      return items;
    }
    if (token.startsWith('"')) return readString(token);
    if (token === 'null') return null;
    return token === 'true' || token === 'false' ? token === 'true' : new JsonText(token);
  };
  return read(next());
}

function readString(token: string): string {
  return token.includes('\\') ? JSON.parse(token) : token.slice(1, -1);
}

/** Writes JSON without white space. */
export function writeTree(tree: Tree): string {
  if (tree instanceof JsonText) return tree.text;
  if (Array.isArray(tree)) return `[${tree.map(writeTree).join(',')}]`;
  if (!(tree instanceof Map)) return JSON.stringify(tree);

  const members = [...tree].map(([name, member]) => `${JSON.stringify(name)}:${writeTree(member)}`);
  return `{${members.join(',')}}`;
}
