import { onAbort, printable } from '@muster/base';
import type { CheckResult, ServiceSpec } from '@muster/supervisor';
import type { LaunchPlan } from './launch.ts';
import { ProcessGroup } from './program.ts';

/** This much of a check's latest output is kept, to explain a failure. */
const OUTPUT_CHARS_MAX = 200;

/** Runs the `healthcheck` of a service once, in its folder and with its variables. No process of the check outlives it. */
export async function runCheckCommand(
  spec: ServiceSpec,
  plan: LaunchPlan,
  cancelled: AbortSignal,
): Promise<CheckResult> {
  let output = '';
  const collect = (text: string) => {
    output = (output + text).slice(-OUTPUT_CHARS_MAX);
  };
  const group = new ProcessGroup(plan.test ?? [], plan.env, spec.directory, {
    stdio: ['ignore', 'pipe', 'pipe'],
    onStart(child) {
      child?.stdout?.setEncoding('utf8').on('data', collect);
      child?.stderr?.setEncoding('utf8').on('data', collect);
    },
  });

  const timeoutMs = spec.health.test?.timeoutMs ?? 0;
  const overdue = AbortSignal.timeout(timeoutMs);
  const kill = () => group.signalGroup('SIGKILL');
  const removeListeners = [onAbort(overdue, kill), onAbort(cancelled, kill)];
  const { status, signal, error } = await group.exited;
  for (const remove of removeListeners) remove();
  kill();
  group.release();

  if (status === 0) return { health: 'passing' };
  if (error) return { health: 'critical', reason: error };

  const ending = overdue.aborted
    ? `did not end within ${timeoutMs / 1000} s`
    : `ended with ${signal ?? `exit status ${status}`}`;
  const lastLine = printable(output.trim().split('\n').at(-1) ?? '');
  return { health: 'critical', reason: `its healthcheck ${ending}`, output: lastLine };
}
