export { noteAccepted } from './deferred-work.ts';
export { connectionsThatFit, descriptorLimit } from './descriptor-limit.ts';
export { FULL_HEAP_MIB, fitHeap, fitHeapEvenly, fitHeapSteeply, heapMib } from './heap-limits.ts';
export { NodeClock, nodeClock } from './node-clock.ts';
export { expectServerName } from './server-name.ts';
export { StartRefused } from './start-refused.ts';
