/** Measures the event-loop iterations of a member. `iterations.preload.ts` is the part that runs in the member. */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { musterProgram, type Program } from '../bench/servers.ts';

/** With this flag, a process of Node answers `takeLongestTurn`. */
export const MEASURED = `--import=${new URL('./iterations.preload.ts', import.meta.url).href}`;

/** Returns Muster as a program whose members answer `takeLongestTurn`. */
export function measuredMuster(): Program {
  const program = musterProgram();
  return { ...program, args: [MEASURED, ...program.args] };
}

/** The longest iteration of an event loop, by two measures of its thread's CPU time. */
export type LongestTurn = {
  /** All CPU time, which is what other clients wait for. */
  readonly cpuMs: number;
  /** The CPU time without page faults, and without all that runs between the start and the end of a full garbage collection. */
  readonly workMs: number;
};

/** Returns the member's longest iteration since the previous call. Rejects if the member has ended. */
export async function takeLongestTurn(pid: number): Promise<LongestTurn> {
  return JSON.parse(await text(connect(`\0muster-turns-${pid}`))) as LongestTurn;
}
