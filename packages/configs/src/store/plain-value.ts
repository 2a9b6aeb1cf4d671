import { decodeVerbatim, EncodingError } from '@muster/contract';
import { ConfigMistake, checkPlainJson } from '../values/index.ts';
import type { Text } from './texts.ts';

/** What somebody has written to `config/NAME`. With a `reason` it is no JSON, and `json` is only the text again. */
export type PlainValue = Text & { readonly reason?: string };

const JSON_START = /^\s*([[{"]|(-?\d+(\.\d+)?([eE][-+]?\d+)?|true|false|null)?\s*$)/;

/** Tells quickly whether a value is JSON, or was meant to be. */
export const looksLikeJson = (value: Uint8Array): boolean =>
  value.length > 0 && JSON_START.test(Buffer.from(value.subarray(0, 100)).toString());

export function readPlainValue(value: Uint8Array | string): PlainValue {
  try {
    const source = typeof value === 'string' ? value : decodeVerbatim(value);
    return { source, json: checkPlainJson(source) };
  } catch (error) {
    if (!(error instanceof ConfigMistake || error instanceof EncodingError)) throw error;
    const source = typeof value === 'string' ? value : Buffer.from(value).toString();
    return { source, json: source, reason: error.message };
  }
}
