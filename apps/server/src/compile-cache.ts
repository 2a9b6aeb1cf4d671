import { mkdirSync, readdirSync, statSync } from 'node:fs';
import nodeModule from 'node:module';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

const WRITABLE_BY_OTHERS = 0o022;

/**
 * Returns the directory of the compile cache, or `undefined` if there is none that only the user can write. Write access to it allows running
 * code as this user, so it is never inside a data directory or a project, which may come from elsewhere.
 */
export function codeCache({ NODE_COMPILE_CACHE: named, ...env } = process.env): string | undefined {
  if (env.NODE_DISABLE_COMPILE_CACHE) return undefined;
  if (named) return named;
  // Prefer systemd's directory, because a service may have no home.
  const [ofService = ''] = (env.CACHE_DIRECTORY ?? '').split(':');
  const candidates = [ofService, join(env.XDG_CACHE_HOME || join(home(), '.cache'), 'muster')];
  const directory = candidates.find((candidate) => isAbsolute(candidate) && isPrivate(candidate));
  return directory && join(directory, 'code');
}

/** Enables the compile cache, which speeds up the next start. Deno, on which `musterd ctl` runs too, has no such cache. */
export function useCompileCache(): void {
  const directory = codeCache();
  if (directory !== undefined) nodeModule.enableCompileCache?.(directory);
}

/** An empty home counts as none. That of a member's user is the data directory, which must stay empty for a restore. */
function home(): string {
  try {
    return readdirSync(homedir()).some((name) => name !== 'lost+found') ? homedir() : '';
  } catch {
    return '';
  }
}

/** Creates the directory first, so that nobody else can do so after the check. In a read-only home, that fails. */
function isPrivate(path: string): boolean {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const { uid, mode } = statSync(path);
    return process.getuid === undefined || (uid === process.getuid() && (mode & WRITABLE_BY_OTHERS) === 0);
  } catch {
    return false;
  }
}
