import { type ConfigSelection, configKey, DEFAULT_NAMESPACE } from '@muster/contract';
import type { ConfigValue } from '../../config/config-feed.ts';
import type { Endpoints } from '../../transport/endpoints.ts';
import type { CacheFile } from '../discovery/cache-file.ts';
import { isSameCluster } from '../discovery/cached-view.ts';

export type SavedValue = ConfigValue & {
  /** When it was saved, in milliseconds since 1970. */
  readonly savedAt: number;
  /** It was saved from other members, such as those of staging. It serves only while the registry does not answer. */
  readonly isForeign: boolean;
};

/** The place of one selection of configurations in the `cacheFile`. */
export class SavedConfig {
  readonly path: string;
  readonly #cache: CacheFile;
  readonly #endpoints: Endpoints;
  readonly #key: string;
  /** Before there were layers, a name had this key in every namespace. */
  readonly #plainKey: string;
  #hasLoadedPlainKey = false;

  constructor(
    cache: CacheFile,
    endpoints: Endpoints,
    { names, ns = DEFAULT_NAMESPACE, lane }: ConfigSelection,
  ) {
    this.path = cache.path;
    this.#cache = cache;
    this.#endpoints = endpoints;
    this.#plainKey = configKey(names.join(' '));
    this.#key = ns === DEFAULT_NAMESPACE && !lane ? this.#plainKey : `${this.#plainKey}@${ns}/${lane ?? ''}`;
  }

  async load(): Promise<SavedValue | undefined> {
    const own = await this.#cache.loadConfig(this.#key);
    const saved = own ?? (await this.#cache.loadConfig(this.#plainKey));
    // An entry with a tag belongs to the namespace of its key.
    if (!saved || (!own && saved.tag)) return undefined;
    this.#hasLoadedPlainKey = !own;

    const { text, tag, epoch, cluster, revision, version, layers = [], secret, savedAt } = saved;
    const isForeign = !isSameCluster(this.#endpoints, saved);
    const claim = isForeign ? undefined : tag;
    const origin = { epoch, cluster, revision, savedAt, isForeign };
    return { text: text ?? undefined, tag: claim, version, layers, secret, ...origin };
  }

  save({ text, tag, epoch, cluster, revision, version, layers, secret }: ConfigValue): void {
    const origin = { savedAt: Date.now(), endpoints: this.#endpoints.urls, epoch, cluster, revision };
    this.#cache.saveConfig(this.#key, { ...origin, text: text ?? null, tag, version, layers, secret });
  }

  /** Resolves when the file no longer has the value. */
  remove(): Promise<void> {
    return this.#cache.removeConfigs(this.#hasLoadedPlainKey ? [this.#key, this.#plainKey] : [this.#key]);
  }
}
