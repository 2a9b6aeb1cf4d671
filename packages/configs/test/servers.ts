/** Servers with configurations, on simulated members and simulated time. */
import { toSpan, utf8, utf8Text } from '@muster/base';
import type { ConfigFormat } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import { Registry, type RegistryOptions } from '@muster/registry';
import type { LocalApi } from '../../member/src/index.ts';
import { SimCluster, type SimMember } from '../../member/test/sim-cluster.ts';
import { Configs, guardCopies, type LayerId, type WriteOptions } from '../src/index.ts';
import { inlineWorker } from './inline-worker.ts';

export const OWN = { internal: true };

/** Reads `orders`, `orders@prod` or `orders@prod@lane`. */
export function toId(path: string): LayerId {
  const [name = '', ns = 'default', lane] = path.split('@');
  return { name, ns, ...(lane !== undefined && { lane }) };
}

type SetOptions = WriteOptions & { format?: ConfigFormat; secret?: boolean; call?: EtcdCallOptions };

/** Builds the configurations on a member as the daemon does. They work until `stop`, or until the member crashes. */
export function startServer(
  cluster: SimCluster,
  m: SimMember,
  wrap = (api: EtcdApi): Partial<EtcdApi> => api,
  worker = inlineWorker,
  options: Pick<RegistryOptions, 'keyFile' | 'queryPeers' | 'publicKey'> = {},
) {
  const store = m.api as LocalApi;
  const lines: object[] = [];
  const note = (fields: object, message: string) => void lines.push({ ...fields, message });
  const inner: EtcdApi = { ...store, ...wrap(store) };
  const api: EtcdApi = { ...inner, ...guardCopies(inner, () => configs.table) };
  const registry = new Registry({
    api,
    clock: m.clock,
    prng: cluster.prng,
    log: { debug() {}, info: note, warn: note },
    ...options,
  });
  const configs: Configs = new Configs({
    registry,
    worker,
    identify: (call) => store.asUser(call, (name) => name),
  });

  const left = new AbortController();
  const isElected = () => m.member?.isLeader ?? false;
  registry.events.record(isElected);
  configs.follow(isElected, left.signal);

  const wait = <T>(work: Promise<T>) => cluster.wait(work, 120_000);
  const list = async (prefix: string) => (await wait(store.range(toSpan(prefix), OWN))).kvs;
  return {
    ...{ cluster, member: m, api, registry, configs, lines, wait },
    stop: () => left.abort(),
    set: (path: string, text: string, { format = 'json', secret, call = OWN, ...options }: SetOptions = {}) =>
      wait(configs.set({ ...toId(path), format, text, secret }, options, call)),
    /** `path` may have several names, as in `shared,orders@prod`. */
    async get(path: string, call: EtcdCallOptions = OWN) {
      const { name, ...place } = toId(path);
      return (await wait(configs.read({ names: name.split(','), ...place }, call))).value.json;
    },
    versions: async (path: string, call: EtcdCallOptions = OWN) =>
      (await wait(configs.listVersions(toId(path), call))).versions,
    /** Writes a key as a client does. Without a value it deletes the key. */
    put: (key: string, value: string | undefined, call: EtcdCallOptions = {}) =>
      wait<{ revision: number }>(
        value === undefined
          ? api.deleteRange({ key: utf8(key) }, call)
          : api.put({ key: utf8(key), value: utf8(value) }, call),
      ),
    keys: async (prefix: string) =>
      Object.fromEntries((await list(prefix)).map(({ key, value }) => [utf8Text(key), utf8Text(value)])),
    async compact() {
      const { revision } = await wait(store.range({ key: utf8('-') }, OWN));
      await wait(store.compact({ revision, physical: true }, OWN));
    },
  };
}

export type Server = ReturnType<typeof startServer>;

/** One member. `prepare` fills its store before the server starts. */
export async function startAlone(
  prepare?: (cluster: SimCluster, api: EtcdApi) => Promise<unknown>,
): Promise<Server> {
  const cluster = new SimCluster(1, 1);
  const member = await cluster.elect();
  await prepare?.(cluster, member.api);
  return startServer(cluster, member);
}
