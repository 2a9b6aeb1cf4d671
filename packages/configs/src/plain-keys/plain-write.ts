import { utf8Text, utf8TextOrUndefined } from '@muster/base';
import { CONFIG_PREFIX, decodeConfigVersion, isConfigName } from '@muster/contract';
import type { KeyValue } from '@muster/kv';

/** A longer name cannot be asked for, so its key is no configuration. */
const NAME_CHARS_MAX = 512;

/** One write of the key `config/NAME`. */
export type PlainWrite = {
  readonly name: string;
  readonly revision: number;
  /** It is absent for a deletion. */
  readonly value: Uint8Array | undefined;
  /** The key `config/NAME@N` in which an earlier release has described the write. */
  readonly copy?: KeyValue | undefined;
  /** The write was made before a server looked after the name. */
  readonly isImported?: boolean | undefined;
};

/** Tells `config/NAME` and `config/NAME@N` from all other keys. */
export function parsePlainKey(
  key: Uint8Array,
): { readonly name: string; readonly isCopy: boolean } | undefined {
  const text = key.length <= 4 * NAME_CHARS_MAX ? utf8TextOrUndefined(key) : undefined;
  if (!text?.startsWith(CONFIG_PREFIX)) return undefined;

  const [, name = '', suffix] = /^([^@]*)(@[1-9]\d{0,14})?$/.exec(text.slice(CONFIG_PREFIX.length)) ?? [];
  return isConfigName(name) && name.length <= NAME_CHARS_MAX
    ? { name, isCopy: suffix !== undefined }
    : undefined;
}

export const decodeCopy = ({ key, value }: KeyValue) => decodeConfigVersion(utf8Text(key), utf8Text(value));

export const measureWrite = ({ name, value, copy }: PlainWrite): number =>
  200 + name.length + (value?.length ?? 0) + (copy?.value.length ?? 0);
