import type { Prng } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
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
  const writes = auditWrites(store, {
    clock,
    log,
    identify: (call) => store.asUser(call, (name) => name),
  });
  const api: EtcdApi = Object.setPrototypeOf(writes, store);
  const registry = new Registry({ api, clock, prng, log, ...options });
  registry.events.record(() => member?.isLeader ?? false);
  return { api, registry, lines };
}
