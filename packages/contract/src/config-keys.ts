/**
 * The keys of live configuration. `config/<name>` holds the JSON exactly as it was written. `config/<name>@<number>`
 * holds one of the recent versions, with its author and time.
 */

/** A name consists of segments separated by `/`, without `@` or white space. */
const NAME = /^[^/@\s]+(\/[^/@\s]+)*$/;

/** The history is limited in versions and in total characters. The oldest versions are dropped first. */
export const CONFIG_VERSIONS_MAX = 100;
export const CONFIG_VERSIONS_CHARS_MAX = 4_000_000;

export type ConfigVersion = {
  readonly number: number;
  /** The JSON exactly as it was written. */
  readonly text: string;
  /** The author, if one was recorded. */
  readonly by?: string;
  /** An ISO 8601 timestamp. */
  readonly at?: string;
  readonly note?: string;
  /** For a rollback, the number of the version that it restored. */
  readonly restores?: number;
};

export function isConfigName(name: unknown): name is string {
  return typeof name === 'string' && NAME.test(name);
}

export const CONFIG_PREFIX = 'config/';
export const configKey = (name: string): string => CONFIG_PREFIX + name;
export const configVersionsPrefix = (name: string): string => `${configKey(name)}@`;

export function encodeConfigVersion({ number: _, ...version }: ConfigVersion): string {
  return JSON.stringify(version);
}

/** Returns `undefined` if the key or value is not in this format: any client may write there. */
export function decodeConfigVersion(key: string, value: string): ConfigVersion | undefined {
  const number = /@([1-9]\d{0,14})$/.exec(key)?.[1];
  if (number === undefined) return undefined;
  try {
    const { text, by, at, note, restores } = JSON.parse(value) as Record<string, unknown>;
    if (typeof text !== 'string') return undefined;
    const texts = Object.entries({ by, at, note }).filter(([, said]) => typeof said === 'string');
    const former = Number.isSafeInteger(restores) && { restores: restores as number };
    return { number: Number(number), text, ...Object.fromEntries(texts), ...former };
  } catch {
    return undefined;
  }
}
