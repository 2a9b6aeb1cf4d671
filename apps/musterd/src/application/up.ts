/** `musterd up`: runs the services of `muster.yaml`, each as `musterd run` would. */
import { resolve } from 'node:path';
import { nearest } from '@muster/base';
import {
  bool,
  CommandFailure,
  createFieldFlags,
  LANE_FIELD,
  resolveLane,
  string,
} from '@muster/cli/command-line';
import { PROXY_PORT } from '@muster/proxy/port';
import { findRegistry } from '@muster/sdk/project';
import { checkValues } from '@muster/services';
import { DEADLINES, type Replica, type Say, type ServiceSpec, type Stop } from '@muster/supervisor';
import { endpoints, Project } from '../client/project.ts';
import { readApplication, readFileOrigins } from '../definition/file.ts';
import { type ApplicationSource, LOGIN_VARIABLE } from '../definition/service.ts';
import { clearVariables } from '../definition/spec.ts';
import type { CommandBody, Invocation } from '../process/command.ts';
import { ignoreUserSignals, onStop, watchTerminal } from '../process/stop-signals.ts';
import { type Systemd, takeOverNotification } from '../process/systemd.ts';
import { PROJECT_FLAGS } from '../project/project-flags.ts';
import { type LoadProxy, openProjectProxy } from '../project/project-proxy.ts';
import { startRegistry } from '../project/serve.ts';
import { ORIGIN_FIELDS, readAllowedOrigins } from '../proxy/options.ts';
import { convertToFailure } from '../supervisor/failure.ts';
import { Application } from './application.ts';
import { ConfigPublisher } from './config-publisher.ts';
import { listRunning, serveControl } from './control.ts';
import { Output } from './output.ts';
import { findLogicalFolder } from './release-link.ts';
import { formatTable } from './rows.ts';

/** The table is shown after this long even if a service does not serve yet. */
const SLOW_MS = 15_000;
const FLUSH_MS = 300;

export const UP: CommandBody = {
  usage: '[SERVICE ...] [FLAGS] [-- REGISTRY_FLAG ...]',
  description: `It uses the registry in MUSTER_ENDPOINTS, or else this project's, which it starts unless that runs. A server must listen
on the port in PORT, and is started again if it crashes. A database has "scheme: tcp", a worker "worker: true", and a job "job: true".
A service takes Compose's depends_on and healthcheck, and the flags of \`musterd run\`, as fields:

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
    'no-deps': bool('Runs the named services without those that they depend on. --lane implies it.'),
    ...createFieldFlags({ lane: LANE_FIELD }),
    ...createFieldFlags(ORIGIN_FIELDS, { hasVariables: false }),
    ...PROJECT_FLAGS,
  },
  run: ({ args, dashAt, flags }: Invocation) => {
    const own = Object.keys(PROJECT_FLAGS).flatMap((name) =>
      flags[name] === undefined ? [] : `--${name}=${flags[name]}`,
    );
    const lane = (flags.lane as string[] | undefined)?.at(-1);
    const registryFlags = [...own, ...args.slice(dashAt ?? args.length)];
    const withDependencies = !flags['no-deps'] && !lane;
    return up({
      file: flags.file as string,
      keys: args.slice(0, dashAt),
      withDependencies,
      lane,
      origins: readAllowedOrigins(flags),
      registryFlags,
    });
  },
};

type UpOptions = {
  readonly file: string;
  /** The services to run. The default is all. */
  readonly keys?: readonly string[];
  /** Whether the services that `keys` depend on run too. */
  readonly withDependencies?: boolean;
  /** A lane that replaces those in the file. */
  readonly lane?: string | undefined;
  /** The origins whose pages may use the proxy, beside those in the file. */
  readonly origins?: readonly string[];
  /** The flags of plain `musterd`, for a registry that has to be started. */
  readonly registryFlags: readonly string[];
  /** Returns more text for the end of the startup message. */
  readonly formatHints?: () => string;
};

/** Why `up` ends. With an `error`, its exit status is not 0. */
type Outcome = { readonly cause: Stop['cause']; readonly error?: Error | undefined };

/** Runs an application until a stop signal, or until nothing is left to run, and then exits. Rejects with a `CommandFailure` if it has failed. */
export async function up(options: UpOptions): Promise<void> {
  const systemd = takeOverNotification();
  const source = describeSource(options);
  const specs = await chooseServices(source, options);
  clearVariables();

  const output = new Output();
  const keys = options.keys?.length ? specs.map(({ key }) => key) : [];
  const origins = [...readFileOrigins(source), ...(options.origins ?? [])];
  const application = new Application(source, keys, output, origins);
  const publisher = new ConfigPublisher(source, specs, application, output.say);
  const outcome = Promise.withResolvers<Outcome>();
  listenToSignals(application, output.say, outcome.resolve);

  const { registry, proxy } = await openRegistryAndProxy(
    options.registryFlags,
    specs,
    application,
    output.say,
  );
  application.proxyPort = proxy?.port;

  let closeControl = () => {};
  const run = async () => {
    const banner = registry ? await registry.serving : formatConsoleLine(specs);
    if (banner === undefined)
      throw new CommandFailure('no program was started, because the registry did not start');

    await publisher.start();
    await application.supervisor.start(specs);
    closeControl = await serveControl(application, (text) => output.say(`musterd: ${text}`));
    void reportStart(application, banner, options, output.say);
    if (systemd) await reportToSystemd(application, systemd);

    await application.loop.waitUntil(() => application.supervisor.hasNothingLeftToRun);
    outcome.resolve({
      cause: 'signal',
      error: findFailure('Nothing is left to run', application.supervisor.replicas),
    });
  };
  run().catch((error) => outcome.resolve({ cause: 'signal', error: convertToFailure(error) }));

  const { cause, error } = await outcome.promise;
  // Requests in flight go on, but no new ones come in.
  await proxy?.close();
  const stop = { cause, stopsRegistry: registry !== undefined, stopsContainer: process.pid === 1 };
  const cut = await application.shutDown(stop);
  registry?.stop();
  await registry?.over;
  closeControl();
  await exit(output, error ?? cut);
}

function describeSource({ file, lane }: UpOptions): ApplicationSource {
  checkValues({ lane: LANE_FIELD }, { lane });
  const env = {
    // Python would keep its output in a buffer, because it writes to a pipe.
    PYTHONUNBUFFERED: '1',
    ...process.env,
    MUSTER_LANE: resolveLane(lane ?? process.env.MUSTER_LANE),
  };
  const folder = findLogicalFolder();
  const path = folder === process.cwd() ? file : resolve(folder, file);
  return { file: path, env, lane: lane && env.MUSTER_LANE };
}

/** Reads the services that are to run. Another `up` may run a dependency, but none of the services that were asked for. */
async function chooseServices(
  source: ApplicationSource,
  { keys = [], withDependencies = false }: UpOptions,
): Promise<ServiceSpec[]> {
  const warn = (text: string) => process.stderr.write(`musterd: ${text}\n`);
  const specs = readApplication({ ...source, warn }, keys, { withDependencies });
  const rows = (await listRunning()).flatMap((running) => running.rows);
  const runsElsewhere = ({ key, fields }: ServiceSpec) =>
    rows.some(({ service, lane }) => service === key && lane === (fields.lane ?? ''));

  const taken = specs.filter(runsElsewhere).find(({ key }) => keys.length === 0 || keys.includes(key));
  if (taken)
    throw new CommandFailure(
      `${taken.key} runs under another \`musterd up\` already: \`musterd restart\` replaces it`,
    );
  return specs.filter((spec) => !runsElsewhere(spec));
}

/** Returns why an application that has ended by itself has failed, with the exit status of its first failed program. */
function findFailure(lead: string, replicas: readonly Replica[]): CommandFailure | undefined {
  const culprit = replicas.find(({ status }) => status === 'failed') ?? replicas.find(({ isUp }) => !isUp);
  if (!culprit) return undefined;

  const { label, problem, instance } = culprit;
  return new CommandFailure(`${lead}, and ${label} has failed: ${problem}`, instance.ending?.status || 1);
}

function listenToSignals(application: Application, say: Say, end: (outcome: Outcome) => void): void {
  const isHungUp = watchTerminal();
  const stop = (signal: NodeJS.Signals) => {
    say(`\nStopping. A second Ctrl-C ends the programs within ${DEADLINES.stop.hurriedGraceMs / 1000} s.`);
    end({ cause: signal === 'SIGINT' ? 'interrupt' : 'signal' });
  };
  onStop(
    stop,
    () => application.hurry(),
    (signal) => signal !== 'SIGHUP' || isHungUp(),
  );
  ignoreUserSignals();
}

/** Starts the project's registry if there is no other, and opens the port for `NAME.localhost`. */
async function openRegistryAndProxy(
  flags: readonly string[],
  specs: readonly ServiceSpec[],
  { agents }: Application,
  say: Say,
) {
  const loadProxy: LoadProxy = async () => {
    const { proxy } = await agents.find();
    return { serve: (server) => proxy.serve(server, undefined, '') };
  };

  const local = specs.filter(({ env }) => !env.MUSTER_ENDPOINTS);
  const isShared = local.length === 0 || (await new Project().running());
  if (!isShared) for (const spec of local) refuseIfMeantForAnotherRegistry(spec);
  const registry = isShared ? undefined : await startRegistry(flags, { say, loadProxy });
  if (registry) return { registry, proxy: registry.proxy };

  const isProxyFlag = (flag: string) => flag.startsWith('--local-proxy=');
  const ignored = flags.filter((flag) => !isProxyFlag(flag));
  const cause =
    local.length === 0 ? 'the registry in MUSTER_ENDPOINTS is not started here' : 'the registry runs already';
  if (ignored.length > 0) say(`musterd: ${cause}, so it does not get ${ignored.join(' ')}`);

  const port = Number(flags.findLast(isProxyFlag)?.split('=')[1] ?? PROXY_PORT);
  return { proxy: port ? await openProjectProxy([], port, loadProxy) : undefined };
}

/** The registry that `up` starts is open to every local user, and no other host would find a service there. */
function refuseIfMeantForAnotherRegistry({ key, env, environment }: ServiceSpec): void {
  const names = Object.entries({ ...env, ...environment }).flatMap(([name, value]) => (value ? [name] : []));
  const misspelt = names.find(
    (name) => /^MU/i.test(name) && nearest(name.toUpperCase(), ['MUSTER_ENDPOINTS']),
  );
  if (misspelt)
    throw new CommandFailure(
      `nothing was started, because ${misspelt} is set: did you mean MUSTER_ENDPOINTS?`,
      2,
    );

  const login = names.find((name) => LOGIN_VARIABLE.test(name));
  if (!login) return;
  const advice =
    "Set MUSTER_ENDPOINTS, or start `musterd` first if the login is for this project's own registry";
  throw new CommandFailure(
    `nothing was started, because ${key} has a login in ${login}, but no registry. ${advice}`,
    2,
  );
}

function formatConsoleLine([first]: readonly ServiceSpec[]): string {
  const [url] = endpoints(findRegistry(first?.env ?? process.env));
  return `The console:    ${url}/ui/`;
}

/**
 * Lets the unit's start succeed, or rejects if a program has failed. A service that is blocked because its login is refused does not
 * fail the unit, which would end all other services.
 */
async function reportToSystemd({ loop, supervisor }: Application, systemd: Systemd): Promise<void> {
  systemd.extendStartWhile(() => supervisor.replicas.some(({ instance }) => instance.awaitsRegistry));

  // A registry refuses a revoked certificate by hanging up. That differs from an outage only in that other services are registered.
  const patientUntilMs = loop.nowMs + DEADLINES.start.limitMs;
  const isRegistered = ({ spec, isUp }: Replica) => isUp && spec.kind === 'server';
  const isShutOut = ({ instance }: Replica) =>
    loop.hasReached(patientUntilMs) && instance.awaitsRegistry && supervisor.replicas.some(isRegistered);
  await loop.waitUntil(() =>
    supervisor.replicas.every((replica) => hasSettled(replica) || isShutOut(replica)),
  );

  const { replicas } = supervisor;
  const missing = replicas.filter(({ isUp }) => !isUp);
  const hasFailed = missing.some(({ status }) => status === 'failed') || missing.length === replicas.length;
  if (missing.length > 0 && hasFailed) throw findFailure('The unit did not start', replicas);

  const labels = missing.map(({ label }) => label).join(', ');
  systemd.reportReady(labels ? `Not started: ${labels}` : 'All services are up');
}

/** Prints the table of services when the start takes long, when it has failed, and when all services are up. */
async function reportStart(
  application: Application,
  banner: string,
  { formatHints }: UpOptions,
  say: Say,
): Promise<void> {
  const { loop, supervisor } = application;
  const slowAtMs = loop.nowMs + SLOW_MS;
  const areAllUp = () => supervisor.replicas.every(({ isUp }) => isUp);
  const haveAllSettled = () => supervisor.replicas.every(hasSettled);
  const reportWhen = async (holds: () => boolean) => {
    await loop.waitUntil(holds);
    if (supervisor.isShuttingDown) return;
    const rows = application
      .list()
      .map(({ service, state, address, reason }) => ({ service, state, address, reason }));
    say(`\n${areAllUp() ? 'All' : 'Not all'} services are up:\n${formatTable(rows)}\n\n${banner}`);
  };

  await reportWhen(() => haveAllSettled() || loop.hasReached(slowAtMs));
  if (!haveAllSettled()) await reportWhen(haveAllSettled);
  if (!areAllUp()) await reportWhen(areAllUp);
  if (formatHints && !supervisor.isShuttingDown) say(formatHints());
}

/** Whether a replica is up, or will not be without the user's help. */
function hasSettled({ isUp, status, instance }: Replica): boolean {
  return isUp || status === 'blocked' || (instance.hasEnded && status !== 'restarting');
}

async function exit(output: Output, error: Error | undefined): Promise<void> {
  if (!error) output.say('Everything has stopped.');
  // Node does not exit while one of its threads waits for a terminal.
  if (!(await output.flush(FLUSH_MS))) process.kill(process.pid, 'SIGKILL');
  if (!error) process.exit(0);

  // Another service may still open a port of the proxy, which would keep this process alive.
  setTimeout(() => process.exit(), FLUSH_MS).unref();
  throw error;
}
