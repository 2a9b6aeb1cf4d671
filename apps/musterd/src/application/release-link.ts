/**
 * A deploy often points a link such as `current` at the newest release. A process's working folder is that release and not the
 * link, so `up` has to recover the link's path, or it would restart the old release for ever.
 */
import { lstatSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { orElse } from '@muster/base';

/** Capistrano and the tools that followed it give the link this name. */
const USUAL_LINK = 'current';

export const resolveLinks = (path: string): string | undefined => orElse(() => realpathSync(path), undefined);

/** Returns the working folder by the path that the user has taken to it. A shell has that in `PWD`, but systemd does not. */
export function findLogicalFolder(): string {
  const folder = process.cwd();
  const { PWD = '' } = process.env;
  if (isAbsolute(PWD) && PWD !== folder && resolveLinks(PWD) === folder) return PWD;

  const ancestors = listAncestors(folder);
  for (const link of ancestors.slice(1).map((ancestor) => join(ancestor, USUAL_LINK))) {
    const release = resolveLinks(link) ?? '';
    if (ancestors.includes(release) && isTrusted(link, release)) return join(link, relative(release, folder));
  }
  return folder;
}

/** Any user can make a link in a folder such as /tmp, and could later point it at programs of their own. */
function isTrusted(link: string, release: string): boolean {
  return [0, process.getuid?.(), lstatSync(release).uid].includes(lstatSync(link).uid);
}

/** Returns the folder that holds the last link on an absolute path. That folder stays when the link is changed. */
export function findFolderOfLink(path: string): string | undefined {
  const link = listAncestors(path).find((ancestor) =>
    orElse(() => lstatSync(ancestor).isSymbolicLink(), false),
  );
  const folder = link && dirname(link);
  // A link such as /home belongs to the system.
  return folder === '/' ? undefined : folder;
}

/** Lists an absolute path, and then each folder above it. */
export function listAncestors(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [path] : [path, ...listAncestors(parent)];
}
