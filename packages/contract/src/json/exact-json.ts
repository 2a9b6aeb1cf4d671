import { createObject } from '@muster/base';

/** Node has `JSON.rawJSON`, but TypeScript has no type for it yet. */
type ExactJson = { rawJSON(text: string): unknown };

/**
 * Parses JSON that will be written back. A number that JavaScript would alter becomes an object, which `JSON.stringify`
 * writes with the original digits. Use it in Node only: some browsers lack `JSON.rawJSON`.
 */
export function parseExactJson(text: string): unknown {
  return parseAnyNames(text, exact);
}

/** In valid JSON this matches every string, with the colon that makes it a member name. */
const STRING = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g;

/**
 * Works like `JSON.parse`, which in Node 24 can take a member name with an escape for a name from an earlier text
 * (findings/node-json-parse-escaped-name.sh). Such texts are parsed with numbers for names, which is up to about
 * twenty times slower, so bound their parts first. Throws `SyntaxError`. `revive` must leave objects and arrays as they are.
 */
export function parseAnyNames(text: string, revive?: typeof exact): unknown {
  const parsed = JSON.parse(text, revive);
  if (!text.includes('\\')) return parsed;
  const names: string[] = [];
  const numbered = text.replace(STRING, (whole, name: string, colon?: string) =>
    colon ? `"${names.push(name) - 1}":` : whole,
  );
  if (!names.some((name) => name.includes('\\'))) return parsed;
  return JSON.parse(numbered, (name, value, context?: Parameters<typeof exact>[2]) => {
    if (typeof value !== 'object' || value === null) return revive ? revive(name, value, context) : value;
    if (Array.isArray(value)) return value;
    return createObject(
      Object.entries(value).map(([i, member]) => [JSON.parse(names[+i] as string), member]),
    );
  });
}

function exact(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  const source = context?.source;
  const isChanged = typeof value === 'number' && source !== undefined && String(value) !== source;
  return isChanged ? (JSON as unknown as ExactJson).rawJSON(source) : value;
}
