import { extendPath } from '@muster/contract';
import { isPlainObject } from '../../config/check-value.ts';
import { CONFIG_IGNORED } from '../../core/limits.ts';

/**
 * Lists the fields of `written` that the schema has left out of `kept`. A list counts as one value, as it does in differences.
 * The result fits into an answer, whose frame would end the socket if it were too large.
 */
export function listIgnoredPaths(written: unknown, kept: unknown): string[] {
  const paths: string[] = [];
  const visit = (path: string, from: unknown, to: unknown): void => {
    if (from === to || !isPlainObject(from) || !isPlainObject(to)) return;
    for (const name of Object.keys(from)) {
      if (paths.length === CONFIG_IGNORED.countMax) return;
      const inner = extendPath(path, name);
      if (inner.length > CONFIG_IGNORED.charsMax) continue;
      if (Object.hasOwn(to, name)) visit(inner, from[name], to[name]);
      else paths.push(inner);
    }
  };
  visit('', written, kept);
  return paths;
}
