export { headerCharge, keyCharge } from './charges.ts';
export {
  abortedWhen,
  type ClientId,
  clientAddress,
  getClientAddress,
  identifyClient,
  inClass,
} from './client-id.ts';
export { isWithinQuota, LARGE_PART, RESERVED_PART, UNDIVIDED_RESERVE } from './client-quota.ts';
export { FairQueue } from './fair-queue.ts';
export { type Limit, Limiter, limiterStats } from './limiter.ts';
export { LIMITS } from './limits.ts';
export { type BudgetShare, MemoryBudget } from './memory-budget.ts';
export { type Ledger, RateLimiter, type RateVerdict } from './rate-limiter.ts';
export { type RefusalReason, Refusals } from './refusals.ts';
export type { RunQueue } from './run-queue.ts';
export { getScheduler, Scheduler, type SchedulingPriority, whileWanted } from './scheduler.ts';
export type { Release } from './semaphore.ts';
export { WaitQueue } from './wait-queue.ts';
