/** Runs one service in the user's terminal, with its signals and its exit status. */
import { constants } from 'node:os';
import {
  DEADLINES,
  type ExitStatus,
  type LoneService,
  type MainLoop,
  type Signal,
  type Stop,
} from '@muster/supervisor';
import { onStop, watchTerminal } from '../process/stop-signals.ts';
import type { SharedClient } from './agent.ts';

export const say = (text: string) => void process.stderr.write(`musterd: ${text}\n`);

/** Resolves with the program's ending once the service is gone, and the agent is closed. A stop that has cut a connection is no success. */
export async function awaitEnding(
  loop: MainLoop,
  service: LoneService,
  agent: SharedClient,
): Promise<ExitStatus> {
  await loop.waitUntil(() => service.hasEnded || service.isOverdue);
  if (service.isOverdue) say(`${service.spec.name} has not run, because it has got no usable values in time`);
  service.stop({ cause: 'command' });
  await loop.waitUntil(() => service.isGone);
  const isWhole = (await agent.close()) && !service.instances.some(({ wasCut }) => wasCut);

  const { instance } = service;
  // A job that was stopped before its start has not done its work.
  const ending = instance.ending ?? { status: instance.program || service.spec.kind === 'job' ? 1 : 0 };
  return ending.status === 0 && !isWhole ? { status: 1 } : ending;
}

/** Stops the service at a stop signal, and passes all other signals on to its program. During a replacement, both programs get them. */
export function passSignals(
  service: LoneService,
  agent: SharedClient,
  how: Pick<Stop, 'hasSuccessor'> = {},
): void {
  // A closed terminal must not crash this process.
  process.stderr.on('error', () => {});

  const listPrograms = () => service.instances.flatMap(({ program }) => program ?? []);
  const signalPrograms = (signal: Signal) => {
    for (const program of listPrograms()) program.signal(signal);
  };
  const signalGroups = (signal: Signal) => {
    for (const program of listPrograms()) program.signalGroup(signal);
  };

  // SIGHUP is a stop signal only if the terminal has closed, because many programs take it as a request to reload.
  const isHungUp = watchTerminal();
  process.on('SIGHUP', () => {
    if (!isHungUp()) signalPrograms('SIGHUP');
  });
  onStop(
    (signal) =>
      stop(service, { ...how, signal, cause: signal === 'SIGINT' ? 'interrupt' : 'forwardedSignal' }),
    (signal) => hurry(service, agent, signal),
    (signal) => signal !== 'SIGHUP' || isHungUp(),
  );

  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const)
    process.on(signal, () => signalPrograms(signal));
  for (const signal of ['SIGQUIT', 'SIGWINCH', 'SIGCONT'] as const)
    process.on(signal, () => signalGroups(signal));

  // Ctrl-Z. `fg` sends SIGCONT.
  process.on('SIGTSTP', () => {
    signalGroups('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  });
}

function stop(service: LoneService, how: Stop): void {
  service.stop({ ...how, stopsContainer: process.pid === 1 });
  if (how.cause !== 'interrupt') return;

  const { noticeMs, hurriedGraceMs } = DEADLINES.stop;
  setTimeout(() => {
    if (!service.hasEnded)
      say(`${service.spec.name} still runs. Ctrl-C again ends it within ${hurriedGraceMs / 1000} s`);
  }, noticeMs);
}

function hurry(service: LoneService, agent: SharedClient, signal: Signal): void {
  service.hurry(signal);
  if (signal !== 'SIGINT') return;

  agent.hurry();
  say(`${service.spec.name} is killed if it does not end within ${DEADLINES.stop.hurriedGraceMs / 1000} s`);
}

/** Exits with the program's status, or by the signal that ended it. */
export function exitLike({ status, signal, error }: ExitStatus): never {
  if (error) say(error);
  if (signal === undefined) process.exit(status);

  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  // Node ignores some signals, such as SIGPIPE. This is how a shell would report them.
  process.exit(128 + constants.signals[signal as NodeJS.Signals]);
}
