/** `musterd ctl snapshot restore` writes a data directory for `musterd server`, which plain `musterd` would pass over. */
import { globSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import { readJson } from '../client/project.ts';

/** Throws a `CommandFailure` if the working directory has a restored backup that no member has served yet. */
export function refuseRestoredData(ownData: string): void {
  const identityFile = findRestoredIdentity('.');
  if (identityFile === undefined) return;

  const restored = dirname(identityFile);
  const name = readJson<{ readonly name: string }>(identityFile)?.name;
  throw new CommandFailure(
    `${restored} holds a restored backup, but musterd keeps its data in ${ownData}: ` +
      `serve the backup with musterd --data-dir ${restored} --name ${name}, or move that folder away`,
  );
}

/** Returns the path of the identity in a folder's data directory, if that was restored and has not been served. */
export function findRestoredIdentity(folder: string): string | undefined {
  return globSync('*.muster/member.json', { cwd: folder })
    .map((file) => join(folder, file))
    .find(isWrittenLast);
}

/** A restore writes the member's identity last, and a member writes to its log and its data whenever it starts. */
function isWrittenLast(identityFile: string): boolean {
  const writtenMs = statSync(identityFile).mtimeMs;
  return readdirSync(dirname(identityFile), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== 'LOCK')
    .every(({ parentPath, name }) => statSync(join(parentPath, name)).mtimeMs <= writtenMs);
}
