/** ETags and conditional requests (RFC 9110 sections 8.8.3 and 13.1). */
import { createHash } from 'node:crypto';
import { binaryString, type Steps } from '@muster/base';
import type { KeyValue } from '@muster/kv';
import { badRequest } from '../../http/problem-details.ts';

/** A key's strong ETag includes the epoch, because another store reuses the same revisions. */
export function keyEtag(epoch: string, modRevision: number): string {
  return `"${modRevision}-${epoch}"`;
}

/** The ETag of a key that does not exist. No precondition of a write matches it. */
export const absenceEtag = (epoch: string): string => `"absent-${epoch}"`;

/** The JSON representation has its own ETag, so that caches do not confuse it with the raw value. */
export function jsonEtag(etag: string): string {
  return etag.replace(/"$/, '-json"');
}

const FORM = /-json$/;
const KEY_TAG = /^([1-9][0-9]{0,15})(?:-([A-Za-z0-9_-]{1,64}))?$/;

/** One step hashes this many keys, or ends with one that is longer than this. */
const HASHED_KEYS = 128;
const HASHED_KEY_BYTES = 1024;

/** Hashes the (key, modRevision) pairs of a selection. The ETag is weak, because the response's encoding may vary. */
export function* hashSelection(pairs: Pick<KeyValue, 'key' | 'modRevision'>[], epoch: string): Steps<string> {
  const hash = createHash('sha1');
  for (const [i, { key, modRevision }] of pairs.entries()) {
    // The number of `update` calls dominates the cost, so each pair gets only one.
    hash.update(`${binaryString(key)}\0${modRevision}\n`, 'latin1');
    // A sorted page is limited by its number of keys only, and each may be very long.
    if (key.length > HASHED_KEY_BYTES || (i + 1) % HASHED_KEYS === 0) yield;
  }
  return `W/"${hash.update(epoch).digest('base64url').slice(0, 20)}"`;
}

/** A parsed If-Match or If-None-Match header. */
export type EtagList = '*' | readonly { readonly tag: string; readonly weak: boolean }[];

/** Apache and Caddy append this suffix when they compress a response; nginx makes the ETag weak instead. */
const CODING = /-(?:gzip|br|zstd|deflate)$/;

const TAG = /^\s*(W\/)?"([\x21\x23-\x7e\x80-\xff]*)"\s*(?:,|$)/;

/** Throws BAD_REQUEST if the header is malformed. */
export function parseEtags(header: string | undefined, name: string): EtagList | undefined {
  if (header === undefined) return undefined;
  if (header.trim() === '*') return '*';
  const tags: { tag: string; weak: boolean }[] = [];
  for (let rest = header; rest.trim() !== '';) {
    const match = TAG.exec(rest);
    if (!match) {
      throw badRequest(
        `${name}: ${JSON.stringify(header)} is not a list of ETags; "42" in quotes, or * expected`,
        [{ in: 'header', pointer: `/${name}`, expected: 'ETags in quotes, or *' }],
      );
    }
    tags.push({ tag: match[2] as string, weak: match[1] !== undefined });
    rest = rest.slice(match[0].length);
  }
  return tags;
}

/**
 * Evaluates If-None-Match by weak comparison. `etag` is `undefined` if the resource does not exist. A tag without an
 * epoch matches that revision in any store.
 */
export function matchesNone(list: EtagList, etag: string | undefined): boolean {
  if (list === '*') return etag === undefined;
  const bare = etag?.replace(/^W\//, '');
  return !list.some(
    ({ tag }) =>
      `"${tag}"` === bare ||
      `"${tag.replace(CODING, '')}"` === bare ||
      (/^[0-9]+$/.test(tag) && bare?.startsWith(`"${tag}-`)),
  );
}

/** Lists the tags as the server sent them, before a proxy marked them as compressed. */
export function listTags(list: EtagList | undefined): string[] {
  return list === undefined || list === '*' ? [] : list.map(({ tag }) => tag.replace(CODING, ''));
}

/** Whether any tag includes an epoch. */
export function namesStore(list: EtagList | undefined): boolean {
  return list !== undefined && list !== '*' && list.some(({ tag }) => KEY_TAG.exec(tag)?.[2] !== undefined);
}

/**
 * Returns the revisions of the tags that have this `epoch` (even if a proxy made them weak) or no epoch. A weak tag
 * without an epoch counts only with `weakly`, which is how If-None-Match compares.
 */
export function matchRevisions(
  list: Exclude<EtagList, '*'>,
  epoch: string | undefined,
  weakly = false,
): number[] {
  return list.flatMap(({ tag, weak }) => {
    const [, revision, store] = KEY_TAG.exec(tag.replace(CODING, '').replace(FORM, '')) ?? [];
    const isOwn = store === undefined ? weakly || !weak : store === epoch;
    return isOwn && Number.isSafeInteger(Number(revision)) ? [Number(revision)] : [];
  });
}

/** Parses `Prefer` (RFC 7240) and ignores unknown preferences. */
export function parsePrefer(header: string | undefined): {
  readonly waitSeconds?: number;
  readonly minimal: boolean;
  /** The client prefers `wait`, and names no duration. */
  readonly hasWait?: true;
  /** The client prefers `respond-async`. */
  readonly isAsync?: true;
} {
  if (header === undefined) return { minimal: false };
  let waitSeconds: number | undefined;
  let minimal = false;
  const names = new Set<string | undefined>();
  for (const part of header.split(/[,;]/)) {
    const [name, value] = part.split('=', 2).map((s) => s.trim().toLowerCase());
    names.add(name);
    if (name === 'wait' && value !== undefined && /^"?[0-9]{1,9}"?$/.test(value)) {
      waitSeconds = Number(value.replaceAll('"', ''));
    }
    if (name === 'return' && value === 'minimal') minimal = true;
  }
  if (waitSeconds !== undefined) return { waitSeconds, minimal };
  return {
    minimal,
    ...(names.has('wait') && { hasWait: true }),
    ...(names.has('respond-async') && { isAsync: true }),
  };
}
