/**
 * All that a server does with the contents of configurations. A task is a pure function, whose arguments and result can be cloned.
 * The main thread pays for receiving the result, so that is a few strings or a bounded list.
 */
import { orElse, runSteps } from '@muster/base';
import { type ConfigFormat, parseJsonBody } from '@muster/contract';
import {
  checkStacks,
  type DeliveryFormat,
  deliver,
  parseConfig,
  type StackedLayer,
} from '../values/index.ts';
import { parseBinary } from './binary.ts';
import { changesNoField, compare, findOrigins, sampleOverrides, summarize } from './comparisons.ts';
import { hashSource, hashValue } from './hashes.ts';
import { patch } from './patch.ts';
import { readStoredValue } from './stored-value.ts';

export const TASKS = {
  parseBody: (bytes: Uint8Array) => runSteps(parseJsonBody(bytes)),
  isJson: (text: string) => orElse(() => JSON.parse(text), undefined) !== undefined,
  parse,
  parseBinary,
  hashValue,
  patch,
  merge,
  checkStacks,
  compare,
  changesNoField,
  summarize,
  findOrigins,
  sampleOverrides,
  readStoredValue,
};

async function parse(format: ConfigFormat, source: string) {
  const json = await parseConfig(format, source);
  return { json, hash: hashValue(json), sourceHash: hashSource(format, source) };
}

/** With a `target`, the value is a string with a file's content, or a list of variables. */
async function merge(layers: readonly StackedLayer[], target: DeliveryFormat | undefined) {
  await checkStacks([layers], target);
  const json = await deliver(layers, target);
  return { json, hash: hashValue(json) };
}
