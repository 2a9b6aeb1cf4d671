/** As far as it is used here: the package has no types of its own. */
declare module '@bcoe/v8-coverage' {
  import type { Profiler } from 'node:inspector';
  export type ProcessCoverage = { readonly result: readonly Profiler.ScriptCoverage[] };
  export function mergeProcessCovs(processes: readonly ProcessCoverage[]): ProcessCoverage;
}
