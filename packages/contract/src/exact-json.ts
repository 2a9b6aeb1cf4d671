/** Node has `JSON.rawJSON`, but TypeScript has no type for it yet. */
type ExactJson = { rawJSON(text: string): unknown };

/**
 * Parses JSON that will be written back. A number that JavaScript would alter becomes an object, which `JSON.stringify`
 * writes with the original digits. Use it in Node only: some browsers lack `JSON.rawJSON`.
 */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, exact);
}

function exact(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  const source = context?.source;
  const isChanged = typeof value === 'number' && source !== undefined && String(value) !== source;
  return isChanged ? (JSON as unknown as ExactJson).rawJSON(source) : value;
}
