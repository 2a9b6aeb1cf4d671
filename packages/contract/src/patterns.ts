/** A pattern is a name, or the beginning of names followed by a star. So `*` alone matches every name. */

/** Returns what the names of a pattern begin with, or `undefined` if the pattern is a single name. */
export const parsePrefix = (pattern: string): string | undefined =>
  pattern.endsWith('*') ? pattern.slice(0, -1) : undefined;

export const isPrefixPattern = (pattern: string): boolean => pattern.endsWith('*');

/** `name` may be a pattern too, which matches if all of its names do. */
export function matchesPattern(pattern: string, name: string): boolean {
  const prefix = parsePrefix(pattern);
  return prefix === undefined ? name === pattern : name.startsWith(prefix);
}

/** Lists every pattern that matches a name, so that a map by pattern is searched at a cost that does not depend on its size. */
export function listPatterns(name: string): string[] {
  const patterns = [name];
  for (let length = name.length; length >= 0; length--) patterns.push(`${name.slice(0, length)}*`);
  return patterns;
}
