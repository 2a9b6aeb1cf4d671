/** The tags by which readers name their values. A tag holds all that a server needs to know about a reader that is new to it. */
import { crc32c, utf8 } from '@muster/base';
import type { ConfigLayer } from '@muster/contract';
import { type LayerSelection, listLayers, toLayerId } from '../store/layer-id.ts';
import type { MergedValue, Stamp } from './source.ts';

/** Names a value that a reader is to take. */
export type Tag = {
  /** The tag as clients see it. */
  readonly text: string;
  /** The hash of the value. */
  readonly hash: string;
  readonly isTrial: boolean;
  /** The layers of the value. */
  readonly layers: readonly ConfigLayer[];
  /** The promoted versions at that time. Those of a trial are left out, because they may never be promoted. */
  readonly stamps: readonly Stamp[];
};

/** Names an offer. An HTTP reader sends only its last tag, so this also says where the reader stood before. */
type OfferTag = {
  /** Identifies the change and the value. */
  readonly offer: string;
  /** The last value that the reader was to take. */
  readonly before: Tag;
  /** The reader has refused that value. */
  readonly hasRefused: boolean;
};

/** The parts of a tag are its kind, the hash of its selection, the hash of its value, its versions and its stamps. */
const TAG = /^([pt])\.(\w+)\.([\w-]*)\.([\w~]*)\.([\w~]*)$/;
const OFFER_TAG = /^([ox])\.([\w-]+)\.(.*)$/;

export function identifySelection({ names, ns, lane, format }: LayerSelection): string {
  const layers = `${ns} ${lane ?? ''} ${names.join(' ')}`;
  return format === undefined ? layers : `${layers} @${format}`;
}

const hashText = (text: string) => crc32c(utf8(text)).toString(36);
const formatNumber = (number: number) => (number === 0 ? '' : number.toString(36));
const parseNumber = (text = '') => Number.parseInt(text, 36) || 0;

/** Makes the tag of a promoted value, or of one that is on trial in its place. */
export function createTag(
  selection: LayerSelection,
  promoted: Pick<MergedValue, 'hash' | 'layers' | 'stamps'>,
  trial?: MergedValue,
): Tag {
  const { hash, layers } = trial ?? promoted;
  const { stamps } = promoted;
  const versions = listLayers(selection).map(
    ({ name, ns, lane }) =>
      layers.find((layer) => layer.name === name && layer.ns === ns && layer.lane === lane)?.version ?? 0,
  );
  const parts = [
    trial ? 't' : 'p',
    hashText(identifySelection(selection)),
    hash,
    versions.map(formatNumber).join('~'),
    stamps
      .map(({ version, atMs }) => (version ? `${formatNumber(version)}_${formatNumber(atMs)}` : ''))
      .join('~'),
  ];
  return { text: parts.join('.'), hash, isTrial: trial !== undefined, layers, stamps };
}

/** Returns `undefined` for a text that is no tag of this selection. */
export function parseTag(selection: LayerSelection, text: string): Tag | undefined {
  const [, kind, scope, hash = '', versionsText = '', stampsText = ''] = TAG.exec(text) ?? [];
  if (scope !== hashText(identifySelection(selection))) return undefined;

  const names = listLayers(selection);
  const versions = versionsText.split('~');
  const layers = names
    .map((layer, i) => ({ ...toLayerId(layer), version: parseNumber(versions[i]) }))
    .filter(({ version }) => version > 0);

  const stampTexts = stampsText.split('~');
  const stamps = names.map((_, i) => parseStamp(stampTexts[i]));
  return { text, hash, isTrial: kind === 't', layers, stamps };
}

function parseStamp(text = ''): Stamp {
  const [version, atMs] = text.split('_');
  return { version: parseNumber(version), atMs: parseNumber(atMs) };
}

/** A value that is offered again in a later change is a new question, since a reader's check may have changed. */
export const identifyOffer = (changeId: string, value: MergedValue) => `${hashText(changeId)}-${value.hash}`;

export function formatOfferTag({ offer, before, hasRefused }: OfferTag): string {
  return `${hasRefused ? 'x' : 'o'}.${offer}.${before.text}`;
}

/** Returns `undefined` for a text that is no tag of an offer for this selection. */
export function parseOfferTag(selection: LayerSelection, text: string): OfferTag | undefined {
  const [, kind, offer, beforeText = ''] = OFFER_TAG.exec(text) ?? [];
  if (offer === undefined) return undefined;

  const before = parseTag(selection, beforeText);
  return before && { offer, before, hasRefused: kind === 'x' };
}

/**
 * Returns whether a reader's value is newer than the store's, as after a restore or a wipe. Within one history versions only rise.
 * After a wipe they begin again, and only the time shows that an operator has written the layer since.
 */
export function isAhead(used: Tag | undefined, value: MergedValue): boolean {
  if (used === undefined || used.hash === value.hash) return false;
  return value.stamps.some((stored, i) => isNewer(used.stamps[i] as Stamp, stored));
}

export const isNewer = (own: Stamp, stored: Stamp) => own.version > stored.version && own.atMs > stored.atMs;
