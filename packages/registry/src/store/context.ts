import type { Clock, Log, Prng } from '@muster/base';
import type { EtcdApi } from '@muster/kv';

/** What the parts need that only read and follow the store. */
export type RegistryContext = {
  readonly api: EtcdApi;
  readonly clock: Clock;
  /** The source of lease ids. */
  readonly prng: Prng;
  readonly log: Log<'debug' | 'warn'>;
};
