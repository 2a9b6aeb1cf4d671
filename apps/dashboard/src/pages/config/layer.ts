/** Reads one layer of a configuration, and says what the user may do with it. */
import { rawText } from '@muster/base';
import type { LayerId } from '@muster/contract';
import {
  type ConfigChangedLayer,
  type ConfigFormat,
  type ConfigRollout,
  type ConfigSummary,
  DEFAULT_NAMESPACE,
  toConfigLayerKey,
  toConfigSecretKey,
  toLaneNamespace,
} from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { getErrorStatus } from '../../api/errors.ts';
import { may } from '../../api/permissions.ts';
import { label } from '../../api/raw-names.ts';
import { call, json } from '../../api/session.ts';

/** The text of one version. */
type VersionText = {
  /** The text as it was written, or the `rawText` of a binary file. */
  readonly text: string;
  /** The format in which it is written. */
  readonly format: ConfigFormat;
  /** The number of the version. */
  readonly version: number;
  /** The value for `If-Match` by which a write replaces only this version. */
  readonly etag: string;
};

/** `hidden` is a text that the user may not read, and `missing` one that does not exist. */
export type SourceState = VersionText | 'hidden' | 'missing';

export const getText = (source: SourceState | undefined): string | undefined =>
  typeof source === 'object' ? source.text : undefined;

export const isSameLayer = (a: LayerId, b: LayerId): boolean => a.ns === b.ns && a.lane === b.lane;

export const isOpen = ({ state }: { readonly state: string }): boolean =>
  state === 'offered' || state === 'trial';

/** Returns what a change does to this layer. */
export const findChangedLayer = ({ layers }: ConfigRollout, layer: LayerId): ConfigChangedLayer | undefined =>
  layers.find((other) => other.name === layer.name && isSameLayer(other, layer));

/** Returns `bob`, or `bob for alice` if the login has acted for somebody. */
export function nameAuthor(author: { readonly by?: string | undefined; readonly for?: string | undefined }) {
  const names = [author.by, author.for].filter((name) => name !== undefined);
  return names.length > 0 ? names.map(label).join(' for ') : undefined;
}

/** Returns `prod`, or `prod, lane alice`. */
export const namePlace = ({ ns, lane }: LayerId): string => (lane === undefined ? ns : `${ns}, lane ${lane}`);

/** Returns `orders`, or `orders in prod`. */
export function nameLayer(layer: LayerId): string {
  const isDefault = layer.ns === DEFAULT_NAMESPACE && layer.lane === undefined;
  return isDefault ? layer.name : `${layer.name} in ${namePlace(layer)}`;
}

export const mayPublish = ({ name, ns, lane }: LayerId): boolean =>
  may('write', { key: toConfigLayerKey(name, toLaneNamespace(ns, lane)) });

/** Lists the layers that the user may read, in all namespaces and also the deleted ones. It resolves with `null` if there is none. */
export async function loadSummary(name: string, signal: AbortSignal): Promise<ConfigSummary | null> {
  const list = await json(configs.list({ all: true, deleted: true, prefix: name, limit: 1 }), signal);
  return list.configs.find((config) => config.name === name) ?? null;
}

/** Asking for a secret without the permission is an event that alerts people, and merely opening a page must not cause it. */
async function isForbiddenSecret({ name, ns, lane }: LayerId, signal: AbortSignal): Promise<boolean> {
  if (may('read', { key: toConfigSecretKey(name, toLaneNamespace(ns, lane)) })) return false;

  const summary = await loadSummary(name, signal);
  return summary?.secret === true && summary.layers.some((other) => isSameLayer(other, { name, ns, lane }));
}

/** Without `version`, it reads the current one. */
export async function loadSource(
  layer: LayerId,
  signal: AbortSignal,
  version?: number,
): Promise<SourceState> {
  try {
    if (await isForbiddenSecret(layer, signal)) return 'hidden';

    const { body, header } = await call(configs.bytes(layer, { version }), signal);
    return {
      text: rawText(body),
      format: header('muster-config-format') as ConfigFormat,
      version: Number(header('muster-config-version')),
      etag: header('etag') as string,
    };
  } catch (error) {
    return getErrorStatus(error) === 403 ? 'hidden' : (ifMissing(error) ?? 'missing');
  }
}

/** Turns the answer 404 into `null`, and throws any other error again. */
export function ifMissing(error: unknown): null {
  if (getErrorStatus(error) === 404) return null;
  throw error;
}
