import type { MemoryBudget } from '@muster/admission';
import type { Clock } from '@muster/base';
import type { KvError } from '@muster/contract';
import type { GrpcObserver } from '@muster/etcd';
import type { ConcurrencyApi, EtcdApi } from '@muster/kv';
import type { GatewayLimits } from '../limits/gateway-limits.ts';

export type EtcdJsonDeps = {
  readonly api: EtcdApi;
  readonly concurrency: ConcurrencyApi;
  readonly clock: Clock;
  readonly limits: GatewayLimits;
  /** Accounts for the memory that is held for clients. */
  readonly budget: MemoryBudget;
  /** The `storageVersion` of a status response if the store reports none, such as `3.6.0`. */
  readonly storageVersion: string;
  /** JSON calls count in the gRPC metrics, as in etcd. */
  readonly observer: Required<GrpcObserver>;
  /** Receives failures of the server itself, as opposed to bad requests. */
  readonly onFault: (error: KvError) => void;
};
