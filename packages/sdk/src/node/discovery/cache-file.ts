import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { sleep } from '@muster/base';
import { DEFAULT_NAMESPACE, matchesPattern, type Routing } from '@muster/contract';
import { INSTANCE_FILTERS, type KnownInstance, parseRules } from '@muster/services';
import type { ConfigValue } from '../../config/config-feed.ts';
import { MusterError } from '../../core/errors.ts';
import type { Logger } from '../../core/events.ts';
import { CACHE_WRITE_MS, CONFIGS_MAX, TRACKED_SERVICES_MAX } from '../../core/limits.ts';
import type { InstanceFilter } from '../../services/service-view.ts';
import { nodeClock } from '../process/node-clock.ts';

/** When and from which store something was saved. `savedAt` is in milliseconds since 1970. */
export type CacheOrigin = {
  readonly savedAt: number;
  /** The members that the client was configured with. */
  readonly endpoints: readonly string[];
  readonly epoch: string;
  readonly revision: number;
};

export type SavedInstance = KnownInstance & { readonly leaseEndsAt?: number };

/** What a view held. */
export type Saved = CacheOrigin & {
  /** A suspect that a wipe has removed has the time at which its lease ends, in milliseconds since 1970. */
  readonly instances: readonly SavedInstance[];
  readonly routing?: readonly Routing[];
};
/** The last valid text of a configuration, or `null` if it did not exist. Entries of earlier releases have only the text. */
type SavedConfig = CacheOrigin &
  Partial<Pick<ConfigValue, 'tag' | 'cluster' | 'version' | 'layers' | 'secret'>> & {
    readonly text: string | null;
  };
type CacheRecord = Saved | SavedConfig;

const FORMAT = 'muster-cache-1';
/** A view without instances is not kept, so this removes any entry. */
const NOTHING: Saved = { savedAt: 0, endpoints: [], epoch: '', revision: 0, instances: [] };
/** The writer rests longer after a larger file, so that a large service costs no more each second than a small one. */
const CHARS_PER_MS = 500;

/**
 * Keeps the last known instances of each view, and the last valid text of each configuration, in one JSON file. The file is replaced atomically, and processes may share
 * it. No method rejects: a file that cannot be read or written causes a warning.
 */
export class CacheFile {
  readonly path: string;
  readonly #namespace: string;
  readonly #logger: Logger;
  /** The entries that have changed since the last write. */
  readonly #changed = new Map<string, () => CacheRecord>();
  readonly #closed = new AbortController();
  #reading: Promise<Map<string, CacheRecord>> | undefined;
  /** Configurations share a recent read, because a program may open thousands of them, one after the other. */
  #lately: Promise<(key: string) => CacheRecord | undefined> | undefined;
  #writing: Promise<void> | undefined;
  /** Ends the writer's pause. */
  #rest: AbortController | undefined;
  /** Those who wait for the next write. */
  readonly #urgent: (() => void)[] = [];
  readonly #warned = new Set<string>();

  constructor(path: string | URL, namespace: string | undefined, logger: Logger) {
    if (!(path instanceof URL) && (typeof path !== 'string' || path === '')) {
      throw new MusterError(
        'BAD_REQUEST',
        `cacheFile: expected the path of a file, got ${JSON.stringify(path)}`,
      );
    }
    this.path = path instanceof URL ? fileURLToPath(path) : resolve(path);
    this.#namespace = namespace ?? DEFAULT_NAMESPACE;
    this.#logger = logger;
  }

  /** Resolves with what was last saved for this view, if that has any instance. */
  async load(name: string, filter: InstanceFilter): Promise<Saved | undefined> {
    const find = await this.#open();
    const saved = find(this.#toKey(name, filter));
    if (saved && 'instances' in saved) return saved.instances.length > 0 ? saved : undefined;
    // Which names share the view of all services depends on the order of the first calls.
    const all = find(this.#toKey('*', filter));
    if (!all || !('instances' in all)) return undefined;
    const instances = all.instances.filter(({ service }) => matchesPattern(name, service));
    return instances.length > 0 ? { ...all, instances } : undefined;
  }

  /** Resolves with what was last saved for the configuration at this key. */
  async loadConfig(key: string): Promise<SavedConfig | undefined> {
    if (!this.#lately) {
      this.#lately = this.#open();
      void this.#lately.then(() => setTimeout(() => (this.#lately = undefined), CACHE_WRITE_MS).unref());
    }
    const saved = (await this.#lately)(key);
    return saved && 'text' in saved ? saved : undefined;
  }

  /** Notes that a view has changed. `current` is called when the file is next written. */
  save(name: string, filter: InstanceFilter, current: () => Saved): void {
    this.#note(this.#toKey(name, filter), current);
  }

  saveConfig(key: string, saved: SavedConfig): void {
    this.#note(key, () => saved);
  }

  /** Resolves when the file no longer has these configurations. The writer does not rest before that. */
  async removeConfigs(keys: readonly string[]): Promise<void> {
    if (this.#closed.signal.aborted) return;
    for (const key of keys) this.#note(key, () => NOTHING);

    const written = new Promise<void>((resolve) => this.#urgent.push(resolve));
    this.#rest?.abort();
    await written;
    this.#lately = undefined;
  }

  /** Writes what is pending, and ignores later changes. */
  async close(): Promise<void> {
    this.#closed.abort();
    this.#rest?.abort();
    await this.#writing;
  }

  /** Resolves with a function that finds an entry, also one that is not written yet. */
  async #open(): Promise<(key: string) => CacheRecord | undefined> {
    this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
    const entries = await this.#reading;
    return (key) => this.#changed.get(key)?.() ?? entries.get(key);
  }

  #note(key: string, current: () => CacheRecord): void {
    if (this.#closed.signal.aborted) return;
    this.#changed.set(key, current);
    this.#writing ??= this.#writeAll();
  }

  #toKey(name: string, filter: InstanceFilter): string {
    const filters = Object.keys(INSTANCE_FILTERS).map((field) => [
      field,
      filter[field as keyof InstanceFilter],
    ]);
    return JSON.stringify({ namespace: this.#namespace, name, ...Object.fromEntries(filters) });
  }

  async #writeAll(): Promise<void> {
    let views = await this.#read();
    while (this.#changed.size > 0) {
      for (const [key, current] of this.#changed) {
        const saved = current();
        views.delete(key);
        if ('text' in saved || saved.instances.length > 0) views.set(key, saved);
      }
      const written = [...this.#changed].filter(([key]) => views.has(key));
      this.#changed.clear();
      const text = JSON.stringify({ format: FORMAT, views: keepNewest([...views]) });
      const restMs = Math.max(CACHE_WRITE_MS, text.length / CHARS_PER_MS);
      const waiting = this.#urgent.splice(0);
      this.#rest = new AbortController();
      if (this.#closed.signal.aborted) this.#rest.abort();
      await this.#replace(text);
      for (const resolve of waiting) resolve();

      // The pause differs between processes that started together, and may just have overwritten each other's views.
      await sleep(nodeClock, restMs * (1 + Math.random() / 2), this.#rest.signal);
      if (this.#closed.signal.aborted && this.#changed.size === 0) break;
      views = await this.#read();
      for (const [key, current] of this.#closed.signal.aborted ? [] : written)
        if (views.size > 0 && views.size < TRACKED_SERVICES_MAX && !views.has(key) && !this.#changed.has(key))
          this.#changed.set(key, current);
    }
    this.#writing = undefined;
  }

  async #replace(text: string): Promise<void> {
    const temporary = `${this.path}.${randomUUID()}.tmp`;
    try {
      await mkdir(dirname(this.path), { recursive: true });
      await writeFile(temporary, text, { mode: 0o600, flag: 'wx', flush: true });
      await rename(temporary, this.path);
    } catch (error) {
      this.#warn('cannot be written, so it will not help at the next start', error);
      await rm(temporary, { force: true }).catch(() => {});
    }
  }

  async #read(): Promise<Map<string, CacheRecord>> {
    try {
      const { format, views } = JSON.parse(await readFile(this.path, 'utf8'));
      if (format !== FORMAT || !views.every(isEntry)) throw new Error(`expected the format ${FORMAT}`);
      return new Map(views);
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ENOENT')
        this.#warn('is damaged or unreadable, so it is ignored until the registry has replaced it', error);
      return new Map();
    }
  }

  #warn(problem: string, error: unknown): void {
    if (this.#warned.has(problem)) return;
    this.#warned.add(problem);
    this.#logger.warn(`Muster: the cacheFile ${this.path} ${problem}: ${(error as Error).message}`);
  }
}

/** Views and configurations each have their own limit, so that neither drives the other out. */
function keepNewest(entries: readonly [string, CacheRecord][]): readonly [string, CacheRecord][] {
  const views = entries.filter(([, entry]) => !('text' in entry));
  const configs = entries.filter(([, entry]) => 'text' in entry);
  return [...views.slice(-TRACKED_SERVICES_MAX), ...configs.slice(-CONFIGS_MAX)];
}

function isEntry([key, entry]: [string, CacheRecord]): boolean {
  const { savedAt, endpoints, epoch, revision } = entry;
  return (
    areAll('string', key, epoch, ...endpoints) &&
    areAll('number', savedAt, revision) &&
    ('text' in entry
      ? areAll('string', entry.text ?? '', entry.tag ?? '') && Array.isArray(entry.layers ?? [])
      : entry.instances.every(isInstance) && (entry.routing ?? []).every(isRouting))
  );
}

/** It throws for routes that are not valid. */
const isRouting = ({ routes, affinity, lanes, revoked }: Routing): boolean =>
  parseRules({ routes, affinity }) &&
  lanes.every(isInstance) &&
  (!revoked || areAll('string', ...revoked.logins, ...revoked.instances));

function isInstance({
  service,
  id,
  status,
  health,
  url = '',
  weight,
  tags,
  metadata,
}: KnownInstance): boolean {
  const hasLists = Array.isArray(tags) && metadata instanceof Object;
  return areAll('string', service, id, status, health, url) && areAll('number', weight) && hasLists;
}

const areAll = (type: string, ...values: readonly unknown[]) =>
  values.every((value) => typeof value === type);
