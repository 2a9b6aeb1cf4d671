export { ServiceCounts } from './service-counts.ts';
export { encodeTargetGroups, readConfirmed } from './targets.ts';
