/**
 * All that a server does with the contents of configurations. A task is a pure function, whose arguments and result can be cloned.
 * The main thread pays for receiving the result, so that is a few strings or a bounded list.
 */
import { orElse, runSteps } from '@muster/base';
import { type ConfigFormat, parseJsonBody } from '@muster/contract';
import { mergeLayers, parseConfig, writeAsSpelled } from '../values/index.ts';
import { parseBinary } from './binary.ts';
import { compare, findOrigins, sampleOverrides, summarize } from './comparisons.ts';
import { hashSource, hashValue } from './hashes.ts';
import { readStoredValue } from './stored-value.ts';

export const TASKS = {
  parseBody: (bytes: Uint8Array) => runSteps(parseJsonBody(bytes)),
  isJson: (text: string) => orElse(() => JSON.parse(text), undefined) !== undefined,
  parse,
  parseBinary,
  merge,
  compare,
  summarize,
  findOrigins,
  sampleOverrides,
  readStoredValue,
};

async function parse(format: ConfigFormat, source: string) {
  const json = await parseConfig(format, source);
  return { json, hash: hashValue(json), sourceHash: hashSource(format, source) };
}

/** With a `format`, the value may be a string with a file's content. */
function merge(layers: Parameters<typeof writeAsSpelled>[1], format: ConfigFormat | undefined) {
  const file = format && writeAsSpelled(format, layers);
  const json = file === undefined ? mergeLayers(layers.map((layer) => layer.json)) : JSON.stringify(file);
  return { json, hash: hashValue(json) };
}
