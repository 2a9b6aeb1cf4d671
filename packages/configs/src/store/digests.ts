/**
 * A stored hash would confirm a guess of a secret. So a secret's versions have tokens in place of their hashes. A token says
 * nothing about the text, and a version that repeats the current one takes over its tokens, so they compare like hashes.
 */
import { unless } from '@muster/contract';
import { isToken, toToken } from './digest-token.ts';
import type { Edit } from './edits.ts';
import type { StoreParts } from './parts.ts';
import type { LayerVersion } from './records.ts';

/** Whether a version is a secret's, and was stored by a release that did not hide its hashes. */
export const showsDigests = ({ secret, hash }: LayerVersion): boolean =>
  secret === true && hash !== undefined && !isToken(hash);

/** Returns a version as it may be stored. */
export function hideDigests(version: LayerVersion): LayerVersion {
  const { secret, hash, sourceHash, textId = '' } = version;
  if (!secret || hash === undefined) return version;

  const hide = (digest: string | undefined) => (isToken(digest) ? digest : toToken(textId));
  return { ...version, hash: hide(hash), sourceHash: hide(sourceHash) };
}

/** Gives each edit the tokens of its layer's current version, as far as it has the same value or the same text. */
export async function inheritTokens(parts: StoreParts, edits: readonly Edit[]): Promise<Edit[]> {
  const inherited: Edit[] = [];
  for (const edit of edits) {
    const current = parts.table.getCurrent(edit);
    const hasTokens = current && isToken(current.hash);
    // What cannot be decrypted may still be replaced.
    inherited.push((hasTokens && (await unless('NOT_CAPABLE', inherit(parts, edit, current)))) || edit);
  }
  return inherited;
}

async function inherit({ texts, worker }: StoreParts, edit: Edit, current: LayerVersion): Promise<Edit> {
  const { content } = edit;
  if (!content) return edit;

  const [hash, sourceHash] = [current.hash as string, current.sourceHash as string];
  const { source, json } = await texts.load(current);
  if (source === content.source && current.format === content.format)
    return { ...edit, content: { ...content, hash, sourceHash } };

  const hashValue = (value: string) => worker.run({ readersOf: edit.name }, 'hashValue', value);
  const isSameValue = (await hashValue(json)) === (await hashValue(content.json));
  return isSameValue ? { ...edit, content: { ...content, hash } } : edit;
}
