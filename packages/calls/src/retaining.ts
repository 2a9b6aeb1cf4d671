/** The rule for expired instances, without the rest of a call, and so without undici. Servers apply it for the clients of their adapters. */
export { getErrorCode } from './attempt/failure.ts';
export {
  createProbe,
  type Dial,
  type DialResult,
  INSTANCE_CONNECT_TIMEOUT_MS,
  type Probe,
} from './source/probe.ts';
export { PROBE_INTERVAL_MS, RetainingSource } from './source/retaining-source.ts';
export type { Change, Instance } from './source/source.ts';
export type { Confirm } from './source/standing.ts';
export { isSuccessor } from './source/successors.ts';
