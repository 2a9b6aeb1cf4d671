/** Finds the keys under `config/` that programs may take for configurations, although nobody has published them. */

import { orElse, toSpan, utf8Text } from '@muster/base';
import {
  CONFIG_HEADS_PREFIX,
  CONFIG_PREFIX,
  type ConfigSummary,
  DEFAULT_NAMESPACE,
  describePublishing,
  isConfigName,
  isOnlyAdopted,
  permitted,
} from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { SCAN_LIMITS, scan } from '@muster/store-access';
import type { EtcdClient } from '../../client/connect.ts';
import type { Remark, Survey } from './survey.ts';

/** The search for plain keys ends after this many keys, or when it has found this many. */
const SEARCH_MAX = { keys: 100_000, found: 100 };
const DEFAULT_HEADS = `${CONFIG_HEADS_PREFIX}${DEFAULT_NAMESPACE}/`;
/** Matches the beginning of what is JSON, or was meant to be. */
const JSON_START = /^\s*([[{"]|(-?\d+(\.\d+)?([eE][-+]?\d+)?|true|false|null)\s*$)/;

type ReadKeys = (prefix: string) => AsyncIterable<KeyValue>;

export async function checkPlainKeys(
  { call }: Survey,
  { api, options }: EtcdClient,
  summaries: readonly ConfigSummary[],
): Promise<Remark[]> {
  async function* readKeys(prefix: string) {
    for await (const { kvs } of scan(api, { span: toSpan(prefix) }, SCAN_LIMITS, options(call.signal)))
      yield* kvs;
  }
  return [...(await checkAdopted(readKeys, summaries)), ...(await noteJsonKeys(readKeys, summaries))];
}

/** Servers of 1.0.0-rc.3 list these names as configurations. Only their records tell them from published ones. */
async function checkAdopted(readKeys: ReadKeys, summaries: readonly ConfigSummary[]): Promise<Remark[]> {
  const suspects = summaries.filter(({ layers, rollout }) => layers.length === 1 && !rollout);
  if (suspects.length === 0) return [];

  const adopted = await permitted(listAdopted(readKeys));
  if (!adopted)
    return [{ reason: 'Only an administrator can check that all configurations were published.' }];

  const names = suspects.map(({ name }) => name).filter((name) => adopted.has(name));
  if (names[0] === undefined) return [];

  const consequence =
    'so later servers than 1.0.0-rc.3 keep them as plain keys, which muster.config and --config refuse';
  return [
    {
      problem: `These names were only ever written directly, ${consequence}: ${names.join(', ')}.`,
      remedy: `For each that a program reads as a configuration, such as ${names[0]}, ${describePublishing(names[0])}`,
    },
  ];
}

async function listAdopted(readKeys: ReadKeys): Promise<Set<string>> {
  const names = new Set<string>();
  for await (const { key, value } of readKeys(DEFAULT_HEADS)) {
    const head = orElse(() => JSON.parse(utf8Text(value)), undefined);
    if (isOnlyAdopted(head?.current, head)) names.add(utf8Text(key).slice(DEFAULT_HEADS.length));
  }
  return names;
}

/** Other programs use `config/` as they would any prefix, so these keys are no finding. */
async function noteJsonKeys(readKeys: ReadKeys, summaries: readonly ConfigSummary[]): Promise<Remark[]> {
  const hasCopy = ({ layers }: ConfigSummary) =>
    layers.some(({ ns, lane }) => ns === DEFAULT_NAMESPACE && !lane);
  const copies = new Set(summaries.filter(hasCopy).map(({ name }) => name));
  const names: string[] = [];
  let seen = 0;
  let more = '';
  for await (const { key, value } of readKeys(CONFIG_PREFIX)) {
    if (++seen > SEARCH_MAX.keys || names.length === SEARCH_MAX.found) {
      more = ' and perhaps more';
      break;
    }
    const name = utf8Text(key).slice(CONFIG_PREFIX.length);
    if (isConfigName(name) && !copies.has(name) && JSON_START.test(utf8Text(value.subarray(0, 100))))
      names.push(name);
  }
  if (names[0] === undefined) return [];

  const found = `These names are plain keys under ${CONFIG_PREFIX} with JSON, and no configurations: ${names.join(', ')}${more}`;
  return [
    { note: `${found}. If a program reads ${names[0]} as a configuration, ${describePublishing(names[0])}` },
  ];
}
