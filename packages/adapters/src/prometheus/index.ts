export { countsText, type NamespaceState } from './counts.ts';
export { targetGroups } from './targets.ts';
