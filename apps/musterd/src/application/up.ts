/** `musterd up`: runs the services of `muster.yaml`, each as `musterd run` would. */
import { setTimeout as pause } from 'node:timers/promises';
import { deferred } from '@muster/base';
import { createFieldFlags, Failure, LANE_FIELD, resolveLane, string } from '@muster/cli/command-line';
import { checkValues } from '@muster/contract';
import { PROXY_PORT } from '@muster/proxy/port';
import { endpoints, Project } from '../client/project.ts';
import type { CommandBody, Invocation } from '../process/command.ts';
import { ignoreUserSignals, onStop, watchTerminal } from '../process/stop-signals.ts';
import { PROJECT_FLAGS } from '../supervisor/project-flags.ts';
import { openProjectProxy } from '../supervisor/project-proxy.ts';
import { setVariables } from '../supervisor/run-options.ts';
import { startRegistry } from '../supervisor/serve.ts';
import { Application } from './application.ts';
import { formatTable, listRunning, type Row, serveControl } from './control.ts';
import { type Entry, readApplication, speaksHttp } from './file.ts';
import { Output } from './output.ts';
import type { Replica } from './replica.ts';

/** The table is shown after this long even if a service does not serve yet. */
const SLOW_MS = 15_000;
const FLUSH_MS = 300;

export const UP: CommandBody = {
  usage: '[SERVICE ...] [FLAGS] [-- REGISTRY_FLAG ...]',
  description: `It uses the registry in MUSTER_ENDPOINTS, or else this project's, which it starts unless that runs. Each program must listen
on the port in PORT, and is started again if it crashes. A service takes the flags of \`musterd run\` as fields:

  services:
    frontend:
      command: ./server
      directory: src/frontend
      environment:
        CART_SERVICE_ADDR: \${cart.address}    # also .url, .host and .port
    cart:
      command: node server.js --port \${PORT}
      scheme: grpc
      replicas: 2`,
  examples: ['musterd up', 'musterd up frontend --lane alice'],
  flags: {
    file: string('The file with the services.', 'muster.yaml', { file: true, short: 'f' }),
    ...createFieldFlags({ lane: LANE_FIELD }),
    ...PROJECT_FLAGS,
  },
  run: ({ args, dashAt, flags }: Invocation) => {
    const own = Object.keys(PROJECT_FLAGS).flatMap((name) =>
      flags[name] === undefined ? [] : `--${name}=${flags[name]}`,
    );
    const lane = (flags.lane as string[] | undefined)?.at(-1);
    const registryFlags = [...own, ...args.slice(dashAt ?? args.length)];
    return up({ file: flags.file as string, keys: args.slice(0, dashAt), lane, registryFlags });
  },
};

type UpOptions = {
  readonly file: string;
  /** The services to run. The default is all. */
  readonly keys?: readonly string[];
  readonly lane?: string | undefined;
  /** The flags of plain `musterd`, for a registry that has to be started. */
  readonly registryFlags: readonly string[];
  /** Returns more text for the end of the startup message. */
  readonly formatHints?: () => string;
};

/** Runs an application until a stop signal, and then exits. Rejects with a `Failure` if it has started no program. */
export async function up({ file, keys = [], lane, registryFlags, formatHints }: UpOptions): Promise<void> {
  checkValues({ lane: LANE_FIELD }, { lane });
  // Python would keep its output in a buffer, because it writes to a pipe.
  const env = {
    PYTHONUNBUFFERED: '1',
    ...process.env,
    MUSTER_LANE: resolveLane(lane ?? process.env.MUSTER_LANE),
  };
  const source = { file, env, lane: lane && env.MUSTER_LANE };
  const entries = readApplication(source, keys);
  for (const { service, lane } of (await listRunning()).flatMap(({ rows }) => rows))
    if (entries.some(({ key, fields }) => key === service && (fields.lane ?? '') === lane))
      throw new Failure(
        `${service} runs under another \`musterd up\` already: \`musterd restart\` replaces it`,
      );
  setVariables({});
  const output = new Output();
  const application = new Application(output, env);
  const stopped = awaitStop(application, output);
  const { registry, proxy } = await openRegistryAndProxy(registryFlags, application, output);
  const listRows = () => [...application.replicas].map((replica) => toRow(replica, proxy?.port));
  let control: { close(): unknown } | undefined;
  const run = async () => {
    const banner = registry ? await registry.serving : `The console:    ${endpoints()[0]}/ui/`;
    if (banner === undefined) throw new Failure('no program was started, because the registry did not start');
    await application.start(entries);
    control = await serveControl(async ({ restart }, say) => {
      if (restart && keys.length > 0 && !keys.includes(restart.key))
        throw new Failure(
          `this \`musterd up\` runs only ${keys.join(', ')}: start ${restart.key} with another`,
          2,
        );
      if (restart)
        await application.restart(readApplication(source, [restart.key])[0] as Entry, restart, say);
      return listRows();
    }).catch(({ message }) => void output.say(`musterd: ps and restart will not work: ${message}`));
    const report = () => {
      const rows = listRows().map(({ service, state, address }) => ({ service, state, address }));
      const isUp = rows.every(({ state }) => /^(serving|running|completed)$/.test(state));
      output.say(`\n${isUp ? 'All' : 'Not all'} services are up:\n${formatTable(rows)}\n\n${banner}`);
    };
    const settled = Promise.all([...application.replicas].map((replica) => replica.settled));
    if (!(await Promise.race([settled, pause(SLOW_MS)]))) report();
    await settled;
    if (!application.isStopping) report();
    if (!application.isStopping && formatHints) output.say(formatHints());
    return stopped;
  };
  const ending = await Promise.race([run(), stopped]).catch((error: Error) => error);
  // Requests in flight go on, but no new ones come in.
  await proxy?.close();
  await application.stop({ isCtrlC: ending === 'SIGINT', isLast: registry !== undefined });
  registry?.stop();
  await registry?.over;
  control?.close();
  if (!(ending instanceof Error)) output.say('Everything has stopped.');
  // Node does not exit while one of its threads waits for a terminal.
  if (!(await output.flush(FLUSH_MS))) process.kill(process.pid, 'SIGKILL');
  if (!(ending instanceof Error)) process.exit(0);
  // Another service may still open a port of the proxy, which would keep this process alive.
  setTimeout(() => process.exit(), FLUSH_MS).unref();
  throw ending;
}

/** Resolves with the first stop signal. The second kills all programs. */
function awaitStop(application: Application, output: Output): Promise<NodeJS.Signals> {
  const [stopped, isHungUp] = [deferred<NodeJS.Signals>(), watchTerminal()];
  const stop = (signal: NodeJS.Signals) => {
    output.say('\nStopping. A second Ctrl-C kills the programs.');
    stopped.resolve(signal);
  };
  const kill = () => {
    for (const { instance } of application.replicas) instance.program?.signalAll('SIGKILL');
  };
  onStop(stop, kill, (signal) => signal !== 'SIGHUP' || isHungUp());
  ignoreUserSignals();
  return stopped.promise;
}

/** Starts the project's registry if there is no other, and opens the port for `NAME.localhost`. */
async function openRegistryAndProxy(flags: readonly string[], application: Application, { say }: Output) {
  const loadProxy = async () => {
    const proxy = await (await application.findAgent()).loadProxy();
    return { serve: (server: Parameters<typeof proxy.serve>[0]) => proxy.serve(server, undefined, '') };
  };
  const isShared = process.env.MUSTER_ENDPOINTS || (await new Project().running());
  const registry = isShared ? undefined : await startRegistry(flags, { say, loadProxy });
  if (registry) return { registry, proxy: registry.proxy };
  const ignored = flags.filter((flag) => !flag.startsWith('--local-proxy='));
  if (ignored.length > 0) say(`musterd: the registry runs already, so it does not get ${ignored.join(' ')}`);
  const port = Number(flags.findLast((flag) => !ignored.includes(flag))?.split('=')[1] ?? PROXY_PORT);
  return { proxy: port ? await openProjectProxy([], port, loadProxy) : undefined };
}

/** The address is the one at which a browser or curl reaches the service. */
function toRow({ service, instance, restarts, ending }: Replica, proxyPort: number | undefined): Row {
  const [{ key, name, register, fields }, { id, url = '', program }] = [service, instance];
  const { version = '', lane = '' } = fields;
  const isProxied = proxyPort && register && speaksHttp(service) && !/[A-Z]/.test(name);
  const address = isProxied ? `http://${name}${lane && `.${lane}`}.localhost:${proxyPort}/` : url;
  const pid = ending ? '' : String(program?.pid ?? '');
  const state =
    ending?.replace('the program ', '') ?? instance.state.replace('serving', url ? '$&' : 'running');
  return { service: key, instance: id, pid, state, restarts: String(restarts), version, lane, address };
}
