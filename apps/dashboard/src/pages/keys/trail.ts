import { label } from '../../api/raw-names.ts';
import { prefixHref } from '../../store/links.ts';

const FOLDERS_MAX = 12;

/** Links to the nearest folders above a key or prefix. */
export function buildTrail(path: string): (readonly [string, string])[] {
  const names = path.slice(0, -1).split('/').slice(0, -1);
  const from = Math.max(0, names.length - FOLDERS_MAX);
  const folders = names.slice(from).map((name, i) => {
    const prefix = `${names.slice(0, from + i + 1).join('/')}/`;
    return [name.trim() === '' ? `“${label(name)}”` : label(name), prefixHref(prefix)] as const;
  });
  return [['Keys', prefixHref('')], ...folders];
}
