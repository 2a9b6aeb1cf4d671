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

/** Returns the member's longest iteration since the previous call, in ms of CPU time. Rejects if the member has ended. */
export async function takeLongestTurn(pid: number): Promise<number> {
  return JSON.parse(await text(connect(`\0muster-turns-${pid}`))) as number;
}
