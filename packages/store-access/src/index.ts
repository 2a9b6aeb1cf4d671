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
export { type LeaseTxnStore, performLeaseTxn } from './lease-txn.ts';
export { SCAN_LIMITS, type ScanLimits, type ScanSlice, type ScanTotals, scan, startingOver } from './scan.ts';
export { StoreContext, type StoreOptions } from './store-context.ts';
