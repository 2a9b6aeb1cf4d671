import { utf8TextOrUndefined } from '@muster/base';
import { CONFIG_PREFIX, isConfigName } from '@muster/contract';

/** A configuration cannot have a longer name. */
const NAME_CHARS_MAX = 512;

/** `isHistory` tells `config/NAME@N`, in which earlier releases kept a version, from `config/NAME`. */
type KeyName = { readonly name: string; readonly isHistory: boolean };

/** Returns `undefined` for a key that no configuration can have. */
export function parseKeyName(key: Uint8Array): KeyName | undefined {
  const text = key.length <= 4 * NAME_CHARS_MAX ? utf8TextOrUndefined(key) : undefined;
  if (!text?.startsWith(CONFIG_PREFIX)) return undefined;

  const [, name = '', suffix] = /^([^@]*)(@[1-9]\d{0,14})?$/.exec(text.slice(CONFIG_PREFIX.length)) ?? [];
  const isValid = isConfigName(name) && name.length <= NAME_CHARS_MAX;
  return isValid ? { name, isHistory: suffix !== undefined } : undefined;
}
