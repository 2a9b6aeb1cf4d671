import { lstatSync } from 'node:fs';
import nodeModule from 'node:module';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

/**
 * Returns the directory of the compile cache, or `undefined` if the user owns none. Write access to it allows running
 * code as this user, so it is never inside a data directory or a project, which may come from elsewhere.
 */
export function codeCache({ NODE_COMPILE_CACHE: named, ...env } = process.env): string | undefined {
  if (named) return named;
  // Prefer systemd's directory, because a service may have no home.
  const [ofService = ''] = (env.CACHE_DIRECTORY ?? '').split(':');
  const candidates = [ofService, join(env.XDG_CACHE_HOME || join(home(), '.cache'), 'muster')];
  const directory = candidates.find((candidate) => isAbsolute(candidate) && isOwn(candidate));
  return directory && join(directory, 'code');
}

/** Enables the compile cache, which speeds up the next start. Deno, on which `musterd ctl` runs too, has no such cache. */
export function useCompileCache(): void {
  const directory = codeCache();
  if (directory !== undefined) nodeModule.enableCompileCache?.(directory);
}

function home(): string {
  try {
    return homedir();
  } catch {
    return '';
  }
}

/** A path that does not exist yet counts as the user's own. */
function isOwn(path: string): boolean {
  try {
    return process.getuid === undefined || lstatSync(path).uid === process.getuid();
  } catch {
    return true;
  }
}
