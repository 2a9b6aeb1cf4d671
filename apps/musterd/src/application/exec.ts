/** `musterd exec`: runs a command, or a service itself, in the user's terminal with what `up` gives that service. */
import { connect } from 'node:net';
import type { Environment } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { WatchedProgram } from '@muster/cli/watchdog';
import { foregroundClock } from '@muster/sdk/node-clock';
import { type ConfigValues, DEADLINES, type ExitStatus, LoneService, MainLoop } from '@muster/supervisor';
import { openRegistry } from '../client/open-registry.ts';
import { formatClientName } from '../client/registry-client.ts';
import { clearVariables } from '../definition/spec.ts';
import type { CommandBody } from '../process/command.ts';
import { type Access, SharedClient } from '../supervisor/agent.ts';
import { ConfigDelivery } from '../supervisor/config-delivery.ts';
import { awaitEnding, exitLike, passSignals, say } from '../supervisor/foreground.ts';
import { createHost } from '../supervisor/host.ts';
import { describeFailedStart } from '../supervisor/program.ts';
import type { ServiceContext } from './application.ts';
import { findUp, LANE_FLAG } from './commands.ts';
import { ask, askOn, isOwn } from './control.ts';

/** These variables describe the user's terminal, which may differ from that of `up`. */
const TERMINAL_VARIABLES = ['TERM', 'COLORTERM', 'COLUMNS', 'LINES', 'NO_COLOR', 'FORCE_COLOR'];

export const EXEC: CommandBody = {
  usage: 'SERVICE [-- COMMAND ...]',
  arity: [1, Number.POSITIVE_INFINITY],
  description: `The command gets the service's folder, variables and files of \`configs\`, and reaches other services as the service does. \`exec\` exits with
the command's status.

Without a command, the service itself runs in this terminal, where a debugger can read your input. \`up\` stops its own
instances of the service meanwhile, so that this one gets all calls, and starts them again afterwards.`,
  examples: ['musterd exec api -- python manage.py shell', 'musterd exec api'],
  flags: { lane: LANE_FLAG },
  async run({ args: [key = '', ...command], dashAt, flags }) {
    if (dashAt !== undefined && dashAt !== 1)
      throw new CommandFailure('expected one service before the dashes: musterd exec SERVICE -- COMMAND', 2);

    const path = await findUp(key, flags.lane as string);
    // Root would run whatever the other user's file and variables say, and leave files that this user cannot change.
    if (!isOwn(path))
      throw new CommandFailure(
        'another user runs this `musterd up`: run `musterd exec` as that user, with `sudo -u`',
      );
    const context = await ask(path, 'describe', { key });
    exitLike(
      await (command.length > 0
        ? runWithConfigs(context, await ask(path, 'readConfigs', { key }), command)
        : runService(context, path)),
    );
  },
};

/** The command gets files of its own, which do not change while it runs. */
async function runWithConfigs(
  context: ServiceContext,
  values: ConfigValues,
  command: readonly string[],
): Promise<ExitStatus> {
  const { spec, ports, port } = context;
  const findPort = (service: string) => ports[service] as number;
  const delivery = new ConfigDelivery(spec, { id: '', port, findPort, env: chooseEnvironment(context) });
  try {
    const fault = delivery.write(values);
    if (fault) throw new CommandFailure(`${spec.key} cannot use its configuration: ${fault.reason}`);
    return await runCommand(command, spec.directory, delivery.plan().env);
  } finally {
    delivery.remove();
  }
}

/** The command stays in this process group, so the terminal is its own and sends it Ctrl-C. It ends if `exec` is killed. */
function runCommand(
  [file = '', ...args]: readonly string[],
  cwd: string | undefined,
  env: Environment,
): Promise<ExitStatus> {
  const program = new WatchedProgram(DEADLINES.stop.watchdogGraceMs);
  const child = program.spawn(file, args, { cwd, env, stdio: 'inherit' });
  child.once('exit', () => program.release());

  for (const signal of ['SIGINT', 'SIGQUIT'] as const) process.on(signal, () => {});
  for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR1'] as const)
    process.on(signal, () => child.kill(signal));
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(describeFailedStart(file, error)));
    child.once('exit', (status, signal) => resolve(signal ? { signal } : { status: status ?? 1 }));
  });
}

async function runService(context: ServiceContext, path: string): Promise<ExitStatus> {
  const { mayRegister } = context;
  const spec = { ...context.spec, replicas: 1, restart: 'no' } as const;
  clearVariables();
  const registry = await openRegistry(
    {},
    { clientName: formatClientName(spec.name) },
    chooseEnvironment(context),
  );
  const agent = new SharedClient(registry, say);
  // The program calls others through the proxy of `up`, whose ports may be fixed.
  const ports = new Map(Object.entries(context.ports));
  const access: Access = { agent, mayRegister, ports, hasMetOtherRegistry: false };
  const host = createHost({ say, openAccess: async () => access, openStreams: () => ({ stdio: 'inherit' }) });
  await host.registry.prepare(spec);

  // The instance is listed before `up` stops its own, so that calls wait for it. A fixed id is free only afterwards.
  const loop = new MainLoop(foregroundClock);
  const announced = spec.id === undefined ? new LoneService(loop, host, spec) : undefined;
  await loop.waitUntil(() => announced?.instance.isAnnounced !== false);

  const connection = connect(path).on('error', () => {});
  const { resumes } = await askOn(connection, 'handOver', { key: spec.key }).catch(async (error) => {
    connection.destroy();
    await agent.close();
    throw error;
  });

  const service = announced ?? new LoneService(loop, host, spec);
  passSignals(service, agent, { hasSuccessor: resumes });
  connection.resume().once('close', () => service.stop({ cause: 'signal' }));
  service.start();

  const ending = await awaitEnding(loop, service, agent);
  await new Promise((resolve) => connection.write('ended\n', resolve));
  return ending;
}

function chooseEnvironment({ env }: ServiceContext): Environment {
  const terminal = TERMINAL_VARIABLES.map((name) => [name, process.env[name]]);
  return { ...env, ...Object.fromEntries(terminal) };
}
