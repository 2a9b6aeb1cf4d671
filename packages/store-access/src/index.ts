export { type ActStore, performAct } from './acts.ts';
export { toCancelError, withAdvice } from './errors.ts';
export {
  implicitLeaseId,
  isImplicitLease,
  readLeaseLocally,
  revokeGranted,
  revokePrevious,
  revokeUnused,
  underImplicitLease,
} from './implicit-leases.ts';
export { SCAN_LIMITS, type ScanLimits, type ScanSlice, type ScanTotals, scan, startingOver } from './scan.ts';
export { StoreContext, type StoreOptions } from './store-context.ts';
