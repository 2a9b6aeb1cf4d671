/** The SDK's own registration of an instance that is slow to start. The fleet models leases by itself. */
import { type Clock, type Prng, utf8 } from '@muster/base';
import type { Instance } from '@muster/contract';
import { SILENT_LOGGER } from '../../../../packages/sdk/src/core/events.ts';
import { Reconciler, type RegistrarOptions } from '../../../../packages/sdk/src/services/reconciler.ts';

export type Declared = Pick<Instance, 'status' | 'health'>;

const RESPONSE = { status: 200, body: utf8('{"modRevision":1,"ttl":15}'), header: () => undefined };
const ignore = () => {};

/** Checks `isReady` until that has been declared, and passes on what the SDK declares. It needs promises to run. */
export function registerStarter(
  { clock, prng }: { readonly clock: Clock; readonly prng: Prng },
  isReady: () => boolean,
  declare: (declared: Declared) => void,
): void {
  const call = async ({ body }: { readonly body?: string }) => {
    if (body === undefined) return RESPONSE;
    const { status, health } = JSON.parse(body) as Declared;
    declare({ status, health });
    if (health === 'passing') clock.defer(() => void reconciler.leave());
    return RESPONSE;
  };
  const stubs = {
    restClient: { call },
    pickConnection: () => ({ attach: () => ({ close: ignore }) }),
    keepAlive: { add: ignore, confirm: ignore, remove: ignore },
  } as unknown as RegistrarOptions;
  const health = () => (isReady() ? 'passing' : 'critical');
  const reconciler: Reconciler = new Reconciler(
    { name: 'orders', id: 'starter', ttlSeconds: 15, document: { status: 'up' }, health },
    { ...stubs, clock, prng, logger: SILENT_LOGGER, randomId: () => 1n },
  );
}
