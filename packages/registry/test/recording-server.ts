import { type Prng, utf8 } from '@muster/base';
import { CONFIG_RECORDS_PREFIX } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, RequestOp } from '@muster/kv';
import type { LocalApi } from '../../member/src/index.ts';
import type { SimMember } from '../../member/test/sim-cluster.ts';
import { auditWrites, Registry, type RegistryOptions } from '../src/index.ts';

export type RecordingServer = ReturnType<typeof startRecording>;

/** Builds a registry on a simulated member as the daemon does. It records events until the member crashes. */
export function startRecording(m: SimMember, prng: Prng, options: Partial<RegistryOptions> = {}) {
  const { clock, member } = m;
  const store = m.api as LocalApi;
  const lines: object[] = [];
  const note = (fields: object, message: string) => void lines.push({ ...fields, message });
  const log = { debug() {}, info: note, warn: note };
  const identify = (call: EtcdCallOptions) => store.asUser(call, (name) => name);
  const writes = auditWrites(store, { log, identify });
  const api: EtcdApi = Object.setPrototypeOf(writes, store);
  const registry = new Registry({
    api,
    writeApi: store,
    identifyAuthor: identify,
    clock,
    prng,
    log,
    ...options,
  });
  registry.events.record(() => member?.isLeader ?? false);
  return { api, registry, lines };
}

/** Returns the put with which a server records that a version of a configuration was promoted. */
export function putConfigRecord(name: string, version = 1, services?: readonly string[]): RequestOp {
  const record = { name, ns: 'default', version, state: 'promoted', services };
  const key = utf8(`${CONFIG_RECORDS_PREFIX}default/${name}@${version}`);
  return { type: 'put', put: { key, value: utf8(JSON.stringify(record)) } };
}
