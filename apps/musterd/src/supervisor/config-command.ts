/** Runs the `check` or the `reload` command of an entry of `configs`. */

import type { Environment } from '@muster/base';
import { abridged, printableLines } from '@muster/base';
import type { Fault, RunningCommand } from '@muster/supervisor';
import type { LaunchPlan } from './launch.ts';
import { maskVariables } from './masking.ts';
import { ProcessGroup, type Streams } from './program.ts';
import { openPipedStreams } from './program-streams.ts';

/** The output must fit into a reader's answer. */
const OUTPUT_CHARS_MAX = 400;

type Surroundings = {
  /** The command's working folder. */
  readonly cwd: string | undefined;
  /** The folder with the files. Its path means nothing to a publisher, so it is cut from the output. */
  readonly folder: string | undefined;
  /** The variables whose values no publisher and no viewer may read in the output. */
  readonly masked: Environment;
};

/** No process of the command outlives it, and nothing that it prints is shown by itself. */
export function runConfigCommand(
  name: string,
  plan: LaunchPlan,
  { cwd, folder, masked }: Surroundings,
): RunningCommand {
  let streams: Streams;
  try {
    streams = openPipedStreams('ignore', () => {});
  } catch (error) {
    const reason = `its ${name} cannot run: ${(error as Error).message}`;
    return { fault: Promise.resolve({ reason }), cancel() {} };
  }

  const group = new ProcessGroup(plan.command, plan.env, cwd, streams);
  const kill = () => group.signalGroup('SIGKILL');

  const awaitFault = async (): Promise<Fault | undefined> => {
    const { status, signal, error } = await group.exited;
    kill();
    group.release();
    if (status === 0) return undefined;
    if (error) return { reason: `its ${name} ${error}` };

    await streams.flush?.();
    const tail = folder ? group.readTail().replaceAll(`${folder}/`, '') : group.readTail();
    const output = abridge(maskVariables(tail, masked));
    return { reason: `its ${name} ended with ${signal ?? `exit status ${status}`}`, output };
  };
  return { fault: awaitFault(), cancel: kill };
}

/** Some checks begin with the cause, and a traceback ends with it. */
function abridge(output: string): string {
  return abridged(printableLines(output.replace(/\r$/gm, '').replaceAll('\t', ' ').trim()), OUTPUT_CHARS_MAX);
}
