/** Reads and writes a configuration key and its stored versions. */

import { prefixEnd, rawBytes, rawText } from '@muster/base';
import {
  type Config,
  type ConfigChange,
  type ConfigEntry,
  type ConfigKeyReader as ConfigReader,
  type CopiedVersion as ConfigVersion,
  configKey,
  ifModRevision,
  planConfigWrite,
  readConfig,
  unless,
} from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import type { Call } from '../../parser/command.ts';
import { Failure } from '../../process/failure.ts';

/** A write is retried if another writer got in first. */
const WRITE_TRIES = 10;

function toConfigEntry({ key, value, modRevision }: KeyValue): ConfigEntry {
  return { key: rawText(key), text: rawText(value), modRevision };
}

export async function loadConfig(call: Call, name: string): Promise<Config> {
  const { api, options } = await call.connect();
  const reader: ConfigReader = {
    async read(key, prefix) {
      const success: RequestOp[] = [
        { type: 'range', range: { key: rawBytes(key) } },
        { type: 'range', range: { key: rawBytes(prefix), rangeEnd: prefixEnd(rawBytes(prefix)) } },
      ];
      const { responses } = await api.txn({ compare: [], success, failure: [] }, options(call.signal));
      const [found, records] = responses.map((response) =>
        response.type === 'range' ? response.range.kvs.map(toConfigEntry) : [],
      );
      return [found?.[0], records ?? []];
    },
    async readAt(key, revision) {
      const read = await unless(
        'COMPACTED',
        api.range({ key: rawBytes(key), revision }, options(call.signal)),
      );
      return read?.kvs.map(toConfigEntry)[0];
    },
  };
  return readConfig(reader, name);
}

/** Writes the change that `choose` returns as a new version. Returns `undefined` if the value stays the same. */
export async function writeConfig(
  call: Call,
  name: string,
  choose: (config: Config) => ConfigChange | Promise<ConfigChange>,
): Promise<ConfigVersion | undefined> {
  const { api, options } = await call.connect();
  for (let attempt = 0; attempt < WRITE_TRIES; attempt++) {
    const config = await loadConfig(call, name);
    const write = planConfigWrite(config, await choose(config), new Date().toISOString());
    if (!write) return undefined;
    const compare = [ifModRevision(rawBytes(configKey(name)), config.modRevision)];
    const success = [
      ...write.puts.map(
        ({ key, text }): RequestOp => ({ type: 'put', put: { key: rawBytes(key), value: rawBytes(text) } }),
      ),
      ...write.deletes.map(
        (key): RequestOp => ({ type: 'deleteRange', deleteRange: { key: rawBytes(key) } }),
      ),
    ];
    const { succeeded } = await api.txn({ compare, success, failure: [] }, options(call.signal));
    if (!succeeded) continue;
    if (write.tooLarge.length > 0)
      call.io.err(`warning: too large to keep in the history: version ${write.tooLarge.join(', ')}\n`);
    return write.written;
  }
  throw new Failure(`${configKey(name)} changes too often: tried ${WRITE_TRIES} times`);
}
