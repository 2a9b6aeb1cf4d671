import { orElse } from '@muster/base';
import { type ConfigFormat, decodeVerbatim, isBinary, parseExactJson, writeJson } from '@muster/contract';
import { checkPlainJson } from '../values/index.ts';
import { toBinaryContent } from './binary.ts';
import { hashSource, hashValue } from './hashes.ts';

/** Makes a version's text of whatever a key has held. It is JSON if it can be read as that. */
export function readStoredValue(bytes: Uint8Array) {
  if (isBinary(bytes)) return toBinaryContent(bytes);

  const source = decodeVerbatim(bytes);
  const value =
    orElse(() => checkPlainJson(source), undefined) ?? orElse(() => dropRepeatedNames(source), undefined);

  const format: ConfigFormat = value === undefined ? 'text' : 'json';
  const json = value ?? JSON.stringify(source);
  return { format, source, json, hash: hashValue(json), sourceHash: hashSource(format, source) };
}

/** 1.0.0-rc.2 accepted a repeated name, and its programs used the last value. */
const dropRepeatedNames = (source: string): string => checkPlainJson(writeJson(parseExactJson(source)));
