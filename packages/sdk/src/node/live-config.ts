import { sleep } from '@muster/base';
import {
  configKey,
  configVersionsPrefix,
  decodeConfigVersion,
  isConfigName,
  parseAnyNames,
} from '@muster/contract';
import type { Client } from '../client.ts';
import { closedError, MusterError, toMusterError } from '../core/errors.ts';
import { Listeners, type Logger, type Off } from '../core/events.ts';
import { CACHE_FALLBACK_MS, CONFIG_RETRY_MS } from '../core/limits.ts';
import { checkEvent } from '../core/options.ts';
import { type RawValue, rawCodec, type StandardIssue, type StandardSchema } from '../kv/codec.ts';
import type { Endpoints } from '../transport/endpoints.ts';
import { parseCursor } from '../watch/cursor.ts';
import type { CacheFile, Origin } from './discovery/cache-file.ts';
import { isSameCluster, isSameStore } from './discovery/cached-view.ts';
import { nodeClock } from './process/node-clock.ts';

export type ConfigChange<T> = {
  readonly value: T;
  readonly before: T;
  readonly revision: number;
};

/** A stored configuration that was rejected. */
export type InvalidConfig = {
  /** The revision at which the key was written or deleted. */
  readonly revision: number;
  /** Says which field is invalid and why. */
  readonly message: string;
};

/** The listener of each event of a configuration. */
type ConfigEvents<T> = {
  readonly change: (change: ConfigChange<T>) => void;
  readonly invalid: (invalid: InvalidConfig) => void;
};

/** A configuration that follows its key and ignores invalid values. */
export interface LiveConfig<T> extends AsyncDisposable {
  /** The latest valid value. Its objects and arrays are frozen because the whole program shares them. */
  readonly value: T;
  /** Describes the stored value while that is invalid. */
  readonly invalid: InvalidConfig | undefined;
  /**
   * Calls `listener` at each event, until the returned function is called.
   *
   * - `change`: a new valid value was written. The listener gets it together with the value before.
   * - `invalid`: an invalid value was written, and `value` stays as it is. The listener gets the reason.
   */
  on<Name extends 'change' | 'invalid'>(event: Name, listener: ConfigEvents<T>[Name]): Off;
  /** Stops following the key. `value` stays as it is. */
  close(): Promise<void>;
}

type Registry = Pick<Client, 'watch' | 'kv'>;
type Options = {
  readonly logger: Logger;
  readonly cache: CacheFile | undefined;
  readonly endpoints: Endpoints;
};
type Written = { readonly raw: RawValue | undefined; readonly origin: Origin };
/** A valid value, and the text that it was parsed from. */
type Valid<T> = { readonly value: T; readonly raw: string | undefined; readonly origin: Origin };
type Checked<T> = Valid<T> | { readonly message: string };

const LOST = 'it is missing since the registry was wiped or restored: write it again';

/** Resolves with the first valid value. Rejects with `INVALID_CONFIG` if there is none. */
export async function liveConfig<T>(
  registry: Registry,
  name: string,
  schema: StandardSchema<T>,
  options: Options,
): Promise<LiveConfig<T>> {
  if (!isConfigName(name)) {
    throw new MusterError('BAD_REQUEST', `config: expected a name such as orders, got ${String(name)}`);
  }
  if (typeof schema?.['~standard']?.validate !== 'function') {
    const expected = 'expected a schema of zod, valibot, arktype or another that follows standardschema.dev';
    throw new MusterError('BAD_REQUEST', `config ${name}: ${expected}`);
  }
  const config = new FollowedConfig(registry, name, schema, options);
  try {
    await config.begin();
  } catch (error) {
    await config.close();
    throw error;
  }
  return config;
}

class FollowedConfig<T> implements LiveConfig<T> {
  readonly #registry: Registry;
  readonly #key: string;
  readonly #name: string;
  readonly #schema: StandardSchema<T>;
  readonly #options: Options;
  readonly #changes = new Listeners<ConfigChange<T>>();
  readonly #refusals = new Listeners<InvalidConfig>();
  readonly #closed = new AbortController();
  /** The latest valid value. */
  #used!: Valid<T>;
  #invalid: InvalidConfig | undefined;

  constructor(registry: Registry, name: string, schema: StandardSchema<T>, options: Options) {
    this.#registry = registry;
    this.#name = name;
    this.#key = configKey(name);
    this.#schema = schema;
    this.#options = options;
  }

  get value(): T {
    return this.#used.value;
  }

  get invalid(): InvalidConfig | undefined {
    return this.#invalid;
  }

  on(event: 'change' | 'invalid', listener: (value: never) => void): Off {
    checkEvent('a config', event, 'change', 'invalid');
    return (event === 'change' ? this.#changes : this.#refusals).add(listener as (value: unknown) => void);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#changes.clear();
    this.#refusals.clear();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Loads the first value: the stored one, or the saved one if the registry does not answer soon. */
  async begin(): Promise<void> {
    const states = this.#watchKey();
    const first = states.next();
    const answered = new AbortController();
    const stopWaiting = () => answered.abort();
    first.then(stopWaiting, stopWaiting);
    const saved = await this.#loadSaved();
    if (saved) await sleep(nodeClock, CACHE_FALLBACK_MS, answered.signal);
    if (saved && !answered.signal.aborted) {
      this.#used = saved;
      const { cache, logger } = this.#options;
      const at = new Date(saved.origin.savedAt).toISOString();
      logger.warn(
        `Muster: the registry has not sent ${this.#key} yet, so the value saved at ${at} in ${cache?.path} is used`,
      );
      return void this.#follow(states, first);
    }
    const { done, value: written } = await first;
    if (done) throw closedError('the client');
    const checked = await this.#checkWritten(written, saved);
    if ('value' in checked) this.#use(checked);
    else await this.#fallBack(written, checked.message, saved);
    void this.#follow(states);
  }

  /** A saved value that this program's schema refuses counts as none. */
  async #loadSaved(): Promise<Valid<T> | undefined> {
    const saved = await this.#options.cache?.loadConfig(this.#key);
    if (!saved) return undefined;
    const { text, ...origin } = saved;
    const checked = await this.#check(text ?? undefined, origin);
    return 'value' in checked ? checked : undefined;
  }

  /** Uses the latest valid version in the history, or else the value that was saved from this cluster. */
  async #fallBack(written: Written, message: string, saved: Valid<T> | undefined): Promise<void> {
    for (const raw of await this.#readHistory()) {
      const checked = await this.#check(raw, written.origin);
      if ('message' in checked) continue;
      this.#use(checked);
      return this.#refuse(written, message);
    }
    if (saved && isSameCluster(this.#options.endpoints, saved.origin)) {
      this.#used = saved;
      return this.#keep(written, message);
    }
    const remedy = `write a valid value, for example with: npx --no-install musterd ctl config set ${this.#name} '{…}'`;
    const what = written.raw === undefined ? 'does not exist' : 'does not match its schema';
    throw new MusterError('INVALID_CONFIG', `${this.#key} ${what} (${message}); ${remedy}`);
  }

  /** Returns the texts of the stored versions, newest first. */
  async #readHistory(): Promise<string[]> {
    const texts = new Map<number, string>();
    try {
      const prefix = configVersionsPrefix(this.#name);
      for await (const { key, value } of this.#registry.kv.list(prefix, { codec: rawCodec })) {
        const version = decodeConfigVersion(key, String(value));
        if (version) texts.set(version.number, version.text);
      }
    } catch {
      // The user may have permission to read the configuration but not its history.
    }
    return [...texts].sort(([a], [b]) => b - a).map(([, text]) => text);
  }

  /** `first` is a state that has been asked for already. */
  async #follow(states: AsyncGenerator<Written>, first?: Promise<IteratorResult<Written>>): Promise<void> {
    for (let current = states; !this.#closed.signal.aborted; current = this.#watchKey()) {
      try {
        const pending = current === states ? await first : undefined;
        if (pending?.done === false) await this.#take(pending.value);
        for await (const written of current) await this.#take(written);
        return;
      } catch (thrown) {
        const error = toMusterError(thrown);
        if (error.code === 'CLOSED' || this.#closed.signal.aborted) return;
        this.#options.logger.warn(
          `Muster: ${this.#key} cannot be watched; keeping its last value: ${error.message}`,
        );
        await sleep(nodeClock, CONFIG_RETRY_MS, this.#closed.signal);
      }
    }
  }

  async *#watchKey(): AsyncGenerator<Written> {
    const watch = this.#registry.watch({ key: this.#key }, { codec: rawCodec, signal: this.#closed.signal });
    let raw: RawValue | undefined;
    for await (const { changes, revision, cursor } of watch.batches()) {
      for (const change of changes) {
        if (change.type === 'put') raw = change.entry.value;
        else if (change.type === 'delete') raw = undefined;
      }
      const { epoch } = parseCursor(cursor);
      yield {
        raw,
        origin: { savedAt: Date.now(), endpoints: this.#options.endpoints.urls, epoch, revision },
      };
    }
  }

  async #take(written: Written): Promise<void> {
    const used = this.#used;
    const { raw, origin } = written;
    if (raw === used.raw) return this.#use({ ...used, origin });
    const checked = await this.#checkWritten(written, used);
    if (this.#closed.signal.aborted) return;
    if ('message' in checked) return this.#keep(written, checked.message);
    this.#use(checked);
    this.#changes.emit({ value: checked.value, before: used.value, revision: origin.revision });
  }

  #use(valid: Valid<T>): void {
    this.#used = valid;
    this.#invalid = undefined;
    this.#options.cache?.saveConfig(this.#key, { ...valid.origin, text: valid.raw ?? null });
  }

  /** Goes on with the value in use. If it was lost, it belongs to no store, even when a wiped etcd reaches its revision again. */
  #keep(written: Written, message: string): void {
    if (message === LOST) this.#use({ ...this.#used, origin: { ...this.#used.origin, epoch: '' } });
    this.#refuse(written, message);
  }

  #refuse({ origin: { revision } }: Written, message: string): void {
    if (this.#invalid?.message === message && this.#invalid.revision === revision) return;
    this.#invalid = { revision, message };
    const fields = { key: this.#key, revision };
    this.#options.logger.warn(
      `Muster: ${this.#key} is invalid at revision ${revision}; keeping the last valid value: ${message}`,
      fields,
    );
    this.#refusals.emit(this.#invalid);
  }

  /** Nobody has deleted a key that a wipe has taken, so the schema's default does not replace its `last` value. */
  async #checkWritten({ raw, origin }: Written, last: Valid<T> | undefined): Promise<Checked<T>> {
    const isGone = raw === undefined && last?.raw !== undefined;
    const isLost =
      isGone && isSameCluster(this.#options.endpoints, last.origin) && !isSameStore(origin, last.origin);
    return isLost ? { message: LOST } : this.#check(raw, origin);
  }

  /** A missing key is validated as `undefined`, so that the schema can supply a default. */
  async #check(raw: RawValue | undefined, origin: Origin): Promise<Checked<T>> {
    if (raw instanceof Uint8Array) return { message: 'it is not UTF-8 text' };
    let parsed: unknown;
    try {
      if (raw !== undefined) parsed = parseAnyNames(raw);
    } catch (error) {
      return { message: `it is not JSON: ${(error as Error).message}` };
    }
    try {
      const result = await this.#schema['~standard'].validate(parsed);
      if (result.issues) return { message: result.issues.map(describeIssue).join('; ') };
      freeze(result.value);
      return { value: result.value, raw, origin };
    } catch (error) {
      return { message: `the schema failed: ${String(error)}` };
    }
  }
}

/** Freezes plain objects and arrays recursively. Class instances, such as a `Map`, are left alone. */
function freeze(value: unknown, seen = new Set<unknown>()): void {
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  const prototype = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) return;
  seen.add(value);
  for (const part of Object.values(value)) freeze(part, seen);
  Object.freeze(value);
}

function describeIssue({ message, path = [] }: StandardIssue): string {
  const where = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return where === '' ? message : `${where}: ${message}`;
}
