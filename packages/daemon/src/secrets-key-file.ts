/** Follows `--secrets-key-file`. A file that is missing or broken stops only the secrets, and never the server. */
import { existsSync, readFileSync } from 'node:fs';
import type { Clock, Log } from '@muster/base';
import { type KeyFile, type KeyFileContent, Keyring } from '@muster/registry';

/** A change of the file counts after this time. */
const FRESH_MS = 1000;

type KeyFileOptions = Pick<KeyFile, 'server'> & {
  /** It is absent at a gateway without the flag. */
  readonly path: string | undefined;
  /** For a member's default file: whether the member is alone, and how it writes that file durably. */
  readonly own?: { mayCreate(): boolean; write(text: string): Promise<void> } | undefined;
};

export function openKeyFile({ server, path, own }: KeyFileOptions, clock: Clock, log: Log): KeyFile {
  let latest: { readonly content: KeyFileContent; readonly atMs: number } | undefined;
  let creating: Promise<void> | undefined;

  const load = (): KeyFileContent => {
    const isUnset = path === undefined || (own && !existsSync(path));
    const content = isUnset ? withoutKeys('it has no --secrets-key-file') : readKeys(path);
    if (!isUnset && content.problem && content.problem !== latest?.content.problem)
      log.warn({ error: content.problem }, 'this server cannot read or write secrets');
    latest = { content, atMs: clock.nowMs() };
    return content;
  };

  const writeFirstKey = async (): Promise<void> => {
    if (path === undefined || !own?.mayCreate() || existsSync(path)) return;
    await own.write(new Keyring().withNewKey().format());
    log.warn(
      { file: path },
      'made the key of the secrets: keep a copy of this file, because no backup has it',
    );
    load();
  };

  load();
  return {
    server,
    read: () => (latest && clock.nowMs() - latest.atMs < FRESH_MS ? latest.content : load()),
    create: own && (() => (creating ??= writeFirstKey().finally(() => (creating = undefined)))),
  };
}

const withoutKeys = (problem: string): KeyFileContent => ({ keyring: new Keyring(), problem });

function readKeys(path: string): KeyFileContent {
  try {
    return { keyring: Keyring.parse(readFileSync(path, 'utf8')) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return withoutKeys(`${path}: ${code ? `the file cannot be read, ${code}` : message}`);
  }
}
