/** `musterd run NAME -- COMMAND`: registers any unmodified program as an instance of a service. */
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { deferred } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { formatClientName, openRegistry } from '../client/registry-client.ts';
import type { CommandBody, Invocation } from '../process/command.ts';
import { onStop, watchTerminal } from '../process/stop-signals.ts';
import { Agent } from './agent.ts';
import { checkPortFree, SupervisedInstance } from './instance.ts';
import { parseRunOptions, RUN_DEFINITION } from './run-options.ts';

/** How long deregistering may delay the exit after a second Ctrl-C, and closing the client at any time. */
const HURRIED_LEAVE_MS = 300;
/** The delay from the first Ctrl-C to a hint about the second, and from the second to SIGKILL. */
const STILL_RUNS_MS = 2_000;
const KILL_MS = 2_000;

const say = (text: string) => void process.stderr.write(`musterd: ${text}\n`);

export const RUN: CommandBody = { ...RUN_DEFINITION, run };

async function run(invocation: Invocation): Promise<void> {
  const options = parseRunOptions(invocation);
  const { name, cacheFile } = options;
  const client = { clientName: formatClientName(name), ...(cacheFile && { cacheFile }) };
  const agent = new Agent(await openRegistry(invocation.flags, client), say);
  let instance: SupervisedInstance;
  try {
    const service = await agent.prepare(options);
    await checkPortFree(service);
    instance = new SupervisedInstance(service, say);
  } catch (error) {
    await agent.close();
    throw error;
  }
  // A closed terminal must not crash this process.
  process.stderr.on('error', () => {});
  const hurried = passSignals(instance);
  await instance.start();
  const how = await instance.ended;
  await Promise.race([instance.left, hurried.then(() => pause(HURRIED_LEAVE_MS))]);
  await Promise.race([agent.close(), pause(HURRIED_LEAVE_MS)]);
  if (how instanceof Failure) say(how.message);
  leaveAs(how instanceof Failure ? how.exitCode : how);
}

/**
 * Stops the instance at a signal. A second Ctrl-C is forwarded at once and followed by SIGKILL, and resolves the result. SIGHUP is a
 * stop signal only if the terminal has closed, because many programs take it as a request to reload.
 */
function passSignals(instance: SupervisedInstance): Promise<void> {
  const [{ name }, hurried, isHungUp] = [instance.service, deferred<void>(), watchTerminal()];
  process.on('SIGHUP', () => isHungUp() || instance.program?.signal('SIGHUP'));
  onStop(
    (signal) => {
      const ended = instance.stop({ signal, isCtrlC: signal === 'SIGINT' });
      if (signal !== 'SIGINT') return;
      const again = `Ctrl-C again ends it within ${KILL_MS / 1000} s`;
      const timer = setTimeout(() => say(`${name} still runs. ${again}`), STILL_RUNS_MS);
      void ended.then(() => clearTimeout(timer));
    },
    (signal) => {
      instance.tell(signal);
      if (signal !== 'SIGINT') return;
      hurried.resolve();
      say(`${name} is killed if it does not end within ${KILL_MS / 1000} s`);
      setTimeout(() => instance.program?.signalAll('SIGKILL'), KILL_MS);
    },
    (signal) => signal !== 'SIGHUP' || isHungUp(),
  );
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const)
    process.on(signal, () => instance.program?.signal(signal));
  for (const signal of ['SIGQUIT', 'SIGWINCH', 'SIGCONT'] as const)
    process.on(signal, () => instance.program?.signalAll(signal));
  // Ctrl-Z. `fg` sends SIGCONT.
  process.on('SIGTSTP', () => {
    instance.program?.signalAll('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  });
  return hurried.promise;
}

/** Exits with the program's status, or by the signal that ended it. */
function leaveAs(how: number | NodeJS.Signals): void {
  if (typeof how === 'number') process.exit(how);
  process.removeAllListeners(how);
  process.kill(process.pid, how);
  // Node ignores some signals, such as SIGPIPE. This is how a shell would report them.
  process.exit(128 + constants.signals[how]);
}
