export { ServiceCounts } from './service-counts.ts';
export { readConfirmed, targetGroups } from './targets.ts';
