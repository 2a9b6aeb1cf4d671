/** What a program sees of a configuration, in Node and in pages. */
import { type ConfigLayer, isConfigName } from '@muster/contract';
import { findRoundedNumbers } from '@muster/contract/client';
import { MusterError } from '../core/errors.ts';
import { Listeners, type Logger, type Off } from '../core/events.ts';
import { CONFIG_NAMES_MAX } from '../core/limits.ts';
import { checkEvent } from '../core/options.ts';
import type { StandardSchema } from '../kv/codec.ts';
import type { ConfigValue } from './config-feed.ts';

export type ConfigChange<T> = {
  readonly value: T;
  readonly before: T;
  readonly revision: number;
};

/** A stored configuration that is not in use. */
export type InvalidConfig = {
  /** The revision at which the registry had that value. */
  readonly revision: number;
  /** Says which field is invalid and why. It quotes no value. */
  readonly message: string;
};

/** The listener of each event of a configuration. */
type ConfigEvents<T> = {
  readonly change: (change: ConfigChange<T>) => void;
  readonly invalid: (invalid: InvalidConfig) => void;
};

/** The value of one or several configurations, which follows their changes and ignores invalid ones. */
export interface LiveConfig<T> extends AsyncDisposable {
  /** The latest valid value. Its objects and arrays are frozen because the whole program shares them. */
  readonly value: T;
  /** The version of the topmost layer of `value`. It is `undefined` if no layer exists. */
  readonly version: number | undefined;
  /** The layers that `value` was merged from, each with its version, and with the lowest first. */
  readonly layers: readonly ConfigLayer[];
  /** Describes the stored value while that is invalid. */
  readonly invalid: InvalidConfig | undefined;
  /**
   * Calls `listener` at each event, until the returned function is called.
   *
   * - `change`: there is a new valid value. The listener gets it together with the value before. In Node, a listener that throws or
   *   rejects tells the registry that the value has failed, which rolls a trial back.
   * - `invalid`: an invalid value was stored, and `value` stays as it is. The listener gets the reason.
   */
  on<Name extends 'change' | 'invalid'>(event: Name, listener: ConfigEvents<T>[Name]): Off;
  /** Stops following the configuration. `value` stays as it is. */
  close(): Promise<void>;
}

/** Returns the names as a list. Throws `BAD_REQUEST` unless the arguments are those of `config()`. */
export function parseConfigArguments(
  given: string | readonly string[],
  schema?: StandardSchema<unknown>,
): string[] {
  const names = [given].flat();
  if (names.length === 0 || names.length > CONFIG_NAMES_MAX || !names.every(isConfigName)) {
    const expected = `a name such as orders, or up to ${CONFIG_NAMES_MAX} of them`;
    throw new MusterError('BAD_REQUEST', `config: expected ${expected}, got ${String(given)}`);
  }
  if (schema !== undefined && !schema?.['~standard']?.validate)
    throw new MusterError(
      'BAD_REQUEST',
      `config ${names}: expected a schema of zod or another Standard Schema`,
    );
  return names;
}

/** Says that `source` is of no use to the program. */
export function describeInvalid(names: readonly string[], source: ConfigValue, reason: string): string {
  return `config/${names} ${source.text === undefined ? 'does not exist' : 'does not match its schema'} (${reason})`;
}

export function warnOfRounding(names: readonly string[], { text = '' }: ConfigValue, logger: Logger): void {
  if (findRoundedNumbers(text).length > 0)
    logger.warn(`Muster: config/${names} has a number that JavaScript rounds: write it in quotes`);
}

/** Holds the value in use, and tells the listeners. Whoever follows the configuration decides which value that is. */
export class ConfigInUse<T> implements LiveConfig<T> {
  readonly #names: readonly string[];
  readonly #logger: Logger;
  readonly #stop: () => void;
  readonly #listeners = { change: new Listeners<ConfigChange<T>>(), invalid: new Listeners<InvalidConfig>() };
  #value!: T;
  #source: ConfigValue | undefined;
  #invalid: InvalidConfig | undefined;
  /** The tag of the value that `#invalid` is about. */
  #invalidTag: string | undefined;

  constructor(names: readonly string[], logger: Logger, stop: () => void) {
    this.#names = names;
    this.#logger = logger;
    this.#stop = stop;
  }

  get value(): T {
    return this.#value;
  }

  /** What `value` was made from. It is `undefined` until there is a value. */
  get source(): ConfigValue | undefined {
    return this.#source;
  }

  get version(): number | undefined {
    return this.#source?.version;
  }

  get layers(): readonly ConfigLayer[] {
    return this.#source?.layers ?? [];
  }

  get invalid(): InvalidConfig | undefined {
    return this.#invalid;
  }

  on(event: 'change' | 'invalid', listener: (value: never) => void): Off {
    checkEvent('a config', event, 'change', 'invalid');
    return this.#listeners[event].add(listener as (value: unknown) => void);
  }

  async close(): Promise<void> {
    this.#stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Puts a valid value to use. If the text is the same as before, only the versions change. */
  set(source: ConfigValue, value: T): void {
    const isNew = !this.#source || this.#source.text !== source.text;
    this.#source = source;
    if (!isNew) return;

    const before = this.#value;
    this.#value = value;
    this.#invalid = undefined;
    warnOfRounding(this.#names, source, this.#logger);
    this.#listeners.change.emit({ value, before, revision: source.revision });
  }

  /** Says why the stored value is not in use, or without a `message` that it is. A reconnection does not report it again. */
  setInvalid({ tag, revision }: ConfigValue, message: string | undefined): void {
    if (tag === this.#invalidTag && message === this.#invalid?.message) return;
    this.#invalidTag = tag;
    this.#invalid = message === undefined ? undefined : { revision, message };
    if (!this.#invalid) return;

    const key = `config/${this.#names}`;
    const text = `Muster: ${key} is invalid at revision ${revision}; keeping the last valid value: ${message}`;
    this.#logger.warn(text, { key, revision });
    this.#listeners.invalid.emit(this.#invalid);
  }
}
