import type { MemoryBudget, Refusals } from '@muster/admission';
import type { Clock, Log, Prng } from '@muster/base';
import type { ConnectionLimiter, TlsIdentity } from '@muster/http-server';
import type { Registry } from '@muster/registry';

/** What an adapter shares with the rest of the server that it runs in. */
export type AdapterContext = {
  readonly registry: Registry;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly log: Log<'debug' | 'info' | 'warn' | 'error'>;
  readonly budget: MemoryBudget;
  readonly refusals: Refusals;
  readonly connectionLimiter: ConnectionLimiter;
  readonly limits: { readonly headerBytes: number; readonly headersTimeoutMs: number };
  /** The client port's certificate, for URLs with https. */
  readonly tls: TlsIdentity | undefined;
};

/** An adapter that listens. */
export type AdapterListener = {
  /** The bound addresses, as `host:port`. */
  readonly addresses: readonly string[];
  /** Stops listening, sends waiting clients elsewhere, and cuts off what is left after `graceMs`. */
  close(graceMs: number): Promise<void>;
};
