import './check-node-version.ts';

export type { Explanation } from '@muster/calls';
export { MusterError } from '../core/errors.ts';
export { bytesCodec, jsonCodec, rawCodec, textCodec } from '../kv/codec.ts';
export type { Lock } from '../locks/lock-attempt.ts';
export type { Holder, LeaderOptions, LockOptions, SemaphoreOptions } from '../locks/locks.ts';
export type * from '../public-types.ts';
export type { InstanceTls } from './calls/instance-tls.ts';
export type {
  Affinity,
  Client,
  Fetch,
  LowLevelClient,
  LowLevelView,
  Services,
  ServiceView,
  ViewEvents,
} from './client-types.ts';
export { type ConnectOptions, connect } from './connect.ts';
export type { Agent, Dispatcher, DispatcherResponse } from './platform-types.ts';
export type { Tls } from './process/environment.ts';
export type { NodeServer } from './registration/app-server.ts';
export type { DrainOptions, ShutdownOptions } from './registration/graceful-shutdown.ts';
export type { Check } from './registration/health-check.ts';
export type { DrainReport } from './registration/observers.ts';
export type { RegisterOptions, Registration } from './registration/register.ts';
