import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const ASIDE = 'removed';

/** Moves the data into a subdirectory, so that the next start is fresh. It replaces data that was set aside earlier. */
export function setAside(dataDir: string): void {
  const aside = join(dataDir, ASIDE);
  if (!existsSync(dataDir)) return;
  rmSync(aside, { recursive: true, force: true });
  const names = readdirSync(dataDir).filter((name) => name !== 'lost+found');
  mkdirSync(aside, { mode: 0o700 });
  for (const name of names) renameSync(join(dataDir, name), join(aside, name));
}
