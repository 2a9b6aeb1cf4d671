export type { RegistryContext } from './context.ts';
export {
  type InstanceFilter,
  type InstanceId,
  instanceKey,
  instanceName,
  instanceOf,
  isSameOverride,
  matchesFilter,
  matchesVersion,
  overrideKey,
  overrideName,
  serviceSpan,
} from './instances.ts';
export { forgetOverride } from './overrides.ts';
export { leaseNear, revokeFormer, underOwnLease } from './own-leases.ts';
export {
  noSuchInstance,
  type Precondition,
  type Registered,
  type Registration,
  RegistryWriter,
} from './writer.ts';
