/** Runs one instance in the user's terminal, with its signals and its exit status. */
import { constants } from 'node:os';
import {
  DEADLINES,
  type Ending,
  type Instance,
  type MainLoop,
  type Signal,
  type Stop,
} from '@muster/supervisor';
import { onStop, watchTerminal } from '../process/stop-signals.ts';
import type { Agent } from './agent.ts';

export const say = (text: string) => void process.stderr.write(`musterd: ${text}\n`);

/** Resolves with the program's ending once the instance is gone, and the agent is closed. A stop that has cut a connection is no success. */
export async function awaitEnding(loop: MainLoop, instance: Instance, agent: Agent): Promise<Ending> {
  await loop.waitUntil(() => instance.hasEnded);
  instance.stop({ cause: 'command' });
  await loop.waitUntil(() => instance.state === 'gone');
  const isWhole = (await agent.close()) && !instance.wasCut;

  const ending = instance.ending ?? { status: instance.program ? 1 : 0 };
  return ending.status === 0 && !isWhole ? { status: 1 } : ending;
}

/** Stops the instance at a stop signal, and passes all other signals on to its program. */
export function passSignals(instance: Instance, agent: Agent, how: Pick<Stop, 'hasSuccessor'> = {}): void {
  // A closed terminal must not crash this process.
  process.stderr.on('error', () => {});

  // SIGHUP is a stop signal only if the terminal has closed, because many programs take it as a request to reload.
  const isHungUp = watchTerminal();
  process.on('SIGHUP', () => {
    if (!isHungUp()) instance.program?.signal('SIGHUP');
  });
  onStop(
    (signal) =>
      stop(instance, { ...how, signal, cause: signal === 'SIGINT' ? 'interrupt' : 'forwardedSignal' }),
    (signal) => hurry(instance, agent, signal),
    (signal) => signal !== 'SIGHUP' || isHungUp(),
  );

  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const)
    process.on(signal, () => instance.program?.signal(signal));
  for (const signal of ['SIGQUIT', 'SIGWINCH', 'SIGCONT'] as const)
    process.on(signal, () => instance.program?.signalGroup(signal));

  // Ctrl-Z. `fg` sends SIGCONT.
  process.on('SIGTSTP', () => {
    instance.program?.signalGroup('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  });
}

function stop(instance: Instance, how: Stop): void {
  instance.stop({ ...how, stopsContainer: process.pid === 1 });
  if (how.cause !== 'interrupt') return;

  const { noticeMs, hurriedGraceMs } = DEADLINES.stop;
  setTimeout(() => {
    if (!instance.hasEnded)
      say(`${instance.spec.name} still runs. Ctrl-C again ends it within ${hurriedGraceMs / 1000} s`);
  }, noticeMs);
}

function hurry(instance: Instance, agent: Agent, signal: Signal): void {
  instance.hurry(signal);
  if (signal !== 'SIGINT') return;

  agent.hurry();
  say(`${instance.spec.name} is killed if it does not end within ${DEADLINES.stop.hurriedGraceMs / 1000} s`);
}

/** Exits with the program's status, or by the signal that ended it. */
export function exitLike({ status, signal, error }: Ending): never {
  if (error) say(error);
  if (signal === undefined) process.exit(status);

  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  // Node ignores some signals, such as SIGPIPE. This is how a shell would report them.
  process.exit(128 + constants.signals[signal as NodeJS.Signals]);
}
