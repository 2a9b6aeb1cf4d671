import { randomUUID } from 'node:crypto';
import { Prng } from '@muster/base';
import { KvError } from '@muster/contract';
import { NodeClock } from '@muster/http-server/clock';
import type { CallOptions } from '@muster/kv';
import { Registry } from '@muster/registry';
import type { EtcdClient } from '../../client/connect.ts';
import { nameUser } from '../../flags/globals.ts';
import type { Call } from '../../parser/command.ts';
import { Failure } from '../../process/failure.ts';

/** Runs `work` with a registry on the remote cluster, and puts its conflicts into words. */
export async function withRegistry<T>(
  { signal, globals }: Call,
  { api, options }: EtcdClient,
  work: (registry: Registry, options: CallOptions) => Promise<T>,
): Promise<T> {
  const log = { debug() {}, info() {}, warn() {} };
  const registry = new Registry({
    api,
    clock: new NodeClock(),
    prng: new Prng(randomUUID()),
    log,
    user: nameUser(globals),
  });
  try {
    return await work(registry, options(signal));
  } catch (error) {
    const { code, detail } = KvError.from(error);
    throw code === 'CONFLICT' && detail !== undefined ? new Failure(detail) : error;
  } finally {
    registry.close();
  }
}
