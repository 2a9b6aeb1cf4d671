/** The commands that act on a running `musterd up`. */
import {
  bool,
  CommandFailure,
  duration,
  type FlagValues,
  resolveLane,
  START_FLAGS,
  string,
} from '@muster/cli/command-line';
import { describeCut } from '@muster/supervisor';
import type { CommandBody } from '../process/command.ts';
import { ask, listRunning, type RunningUp } from './control.ts';
import { formatTable } from './rows.ts';

export const LANE_FLAG = string('Means the copy in this lane, if several `musterd up` run the service.');

async function requireRunning(): Promise<RunningUp[]> {
  const running = await listRunning();
  if (running.length > 0) return running;
  throw new CommandFailure(
    'you run no `musterd up` in this project. Only the user who has started one can command it, from its folder',
  );
}

/** Returns the socket of the `up` that runs a service. Without a lane, the copy outside any lane comes first. */
export async function findUp(key: string, laneFlag: string): Promise<string> {
  const running = await requireRunning();
  const lane = resolveLane(laneFlag) || '';
  const exact = running.find(({ rows }) => rows.some((row) => row.service === key && row.lane === lane));
  if (exact) return exact.path;
  if (lane)
    throw new CommandFailure(`${key} does not run in the lane ${laneFlag}: \`musterd ps\` lists what runs`);

  // A service that is new in the file goes to the first `up`.
  const inAnyLane = running.find(({ rows }) => rows.some((row) => row.service === key));
  return (inAnyLane ?? (running[0] as RunningUp)).path;
}

export const PS: CommandBody = {
  arity: [0, 0],
  async run() {
    const running = await requireRunning();
    console.log(formatTable(running.flatMap(({ rows }) => rows)) || 'No service has a replica.');
  },
};

const RESTART_FLAGS = {
  timeout: duration(
    'How long a new instance may take until it serves. With 0s it has a minute, and a job has no limit.',
    '0s',
  ),
  lane: LANE_FLAG,
  canary: bool("Move the calls to the file's new version in steps, and back if that does worse."),
  steps: START_FLAGS.steps,
  every: START_FLAGS.every,
  deadline: START_FLAGS.deadline,
  accept: START_FLAGS.accept,
};

export const RESTART: CommandBody = {
  usage: 'SERVICE ...',
  arity: [1, Number.POSITIVE_INFINITY],
  description: `It reads the service from the file as that is now. For each replica it starts a new instance, waits until that serves, and
then drains an old one. If a new instance fails, or answers / with a server error where an old one does not, the old ones
stay, and the command fails with the program's last lines. It also fails if a connection outlasts the service's finish.
A job runs again, and the command exits with the job's status. A stopped service is started.`,
  examples: ['musterd restart cart', 'musterd restart cart --canary --steps 25,50 --every 30s'],
  flags: RESTART_FLAGS,
  async run({ args, flags }) {
    const { timeout, lane, canary, steps, every, deadline, accept } = flags as FlagValues<
      typeof RESTART_FLAGS
    >;
    const options = { timeoutMs: timeout.ms || undefined };
    const keys = await ask(await findUp(args[0] as string, lane), 'orderRestarts', args);
    const rollout = {
      steps: steps.map(Number),
      every,
      deadline,
      ...(accept.length > 0 && { accept: [...accept] }),
    };
    const restart = async (path: string, key: string) => {
      if (!canary) return ask(path, 'restart', { key, from: process.cwd(), options });
      const { restartAsCanary } = await import('./canary.ts');
      return restartAsCanary(path, key, options, rollout);
    };

    await actOnEach(keys, lane, 'the restart is done', restart);
  },
};

/** Acts on one service after the other, and fails afterwards if that has cut connections. */
async function actOnEach(
  keys: readonly string[],
  lane: string,
  outcome: string,
  act: (path: string, key: string) => Promise<string[]>,
): Promise<void> {
  const cut: string[] = [];
  for (const key of keys) cut.push(...(await act(await findUp(key, lane), key)));
  if (cut.length > 0) throw new CommandFailure(`${outcome}, but ${describeCut(cut)}`);
}

export const STOP: CommandBody = {
  usage: 'SERVICE ...',
  arity: [1, Number.POSITIVE_INFINITY],
  description: 'It drains the instances and ends their programs. `musterd restart` starts the service again.',
  examples: ['musterd stop worker'],
  flags: { lane: LANE_FLAG },
  async run({ args, flags }) {
    await actOnEach(args, flags.lane as string, 'the stop is done', (path, key) =>
      ask(path, 'stop', { key }),
    );
  },
};

export const LOGS: CommandBody = {
  usage: 'SERVICE',
  arity: [1, 1],
  description:
    "`up` keeps the last 256 KB of each service's output in memory, including that of instances that have ended.",
  examples: ['musterd logs api', 'musterd logs worker --follow'],
  flags: {
    follow: bool('Keeps printing new lines, until Ctrl-C or the end of `up`.', false, { short: 'f' }),
    lane: LANE_FLAG,
  },
  async run({ args: [key = ''], flags }) {
    // A reader such as `head` leaves when it has had enough.
    process.stdout.on('error', ({ code }: NodeJS.ErrnoException) => process.exit(code === 'EPIPE' ? 0 : 1));
    await ask(await findUp(key, flags.lane as string), 'printLogs', {
      key,
      follows: flags.follow as boolean,
    });
  },
};
