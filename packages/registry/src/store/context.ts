import type { Clock, Log, Prng } from '@muster/base';
import type { CallOptions, EtcdApi, KeyValue } from '@muster/kv';

/** What the registry needs from the program that it runs in. */
export type RegistryContext = {
  readonly api: EtcdApi;
  readonly clock: Clock;
  /** The source of lease ids. */
  readonly prng: Prng;
  readonly log: Log<'debug' | 'warn'>;
  /** Awaited after a value was read, so that a server can charge its client for it. It may throw to refuse the call. */
  yieldToDecode?(kv: KeyValue | undefined, call: CallOptions): Promise<void> | undefined;
  /** Awaited before a value is parsed, so that a server can serve other clients first. */
  yieldToParse?(kv: KeyValue | undefined, call: CallOptions): Promise<void> | undefined;
};
