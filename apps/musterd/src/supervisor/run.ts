/** `musterd run NAME -- COMMAND`: registers any unmodified program as an instance of a service. */
import { constants, networkInterfaces } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { deferred } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE, describeLanesOff, isLoopback, parseSeconds } from '@muster/contract';
import { type Check, type Client, MusterError, type Registration } from '@muster/sdk';
import { listLanes, send } from '@muster/sdk/admin';
import { createHealthCheck } from '@muster/sdk/health-check';
import { describeForeign, endpoints } from '../client/project.ts';
import {
  checkPermission,
  describeRefusal,
  formatClientName,
  type OpenRegistry,
  openRegistry,
} from '../client/registry-client.ts';
import type { CommandBody } from '../process/command.ts';
import { addressTowards, answers, freePort, isFinishing, waitForConnections } from '../process/ports.ts';
import { onStop } from '../process/stop-signals.ts';
import { addProxyVariables, formatUpstreamVariables } from '../proxy/options.ts';
import { Program } from './process-group.ts';
import { parseRunOptions, RUN_DEFINITION, type RunOptions } from './run-options.ts';

const LOOK_EVERY_MS = 100;
/** A notice is printed if the registry has not responded after this long, as in `connect()`. */
const REGISTRY_SLOW_MS = 3_000;
/** The program gets longer before such a notice, since it may be slow to load. */
const PROGRAM_SLOW_MS = 10_000;
/** A program that has not listened after this long may only call services, and is no longer listed as starting. */
const STARTING_MS = 60_000;
/** The program gets a stop signal at most this long after `run` did. Docker kills a container after ten seconds. */
const FINISH_BY_MS = 7_500;
/** How long deregistering may delay the exit. The SDK gives up after 3 s, and must have time to say so. */
const LEAVE_TIMEOUT_MS = 3_500;
/** The part of that time in which a failed program is marked as `down`. */
const MARK_TIMEOUT_MS = 250;
/** That limit after a second Ctrl-C. */
const HURRIED_LEAVE_MS = 500;
/** The delay from the first Ctrl-C to a hint about the second, from the second to SIGKILL, and from a hangup to SIGTERM. */
const STILL_RUNS_MS = 2_000;
const KILL_MS = 2_000;
/** How long the permission check may take before the program is started anyway. */
const LOGIN_TIMEOUT_MS = 5_000;

/** A running program, the port on which it should listen, and a signal that fires when it stops. */
type Started = { readonly program: Program; readonly port: number; readonly signal: AbortSignal };
type Starting = Promise<Registration | undefined>;

const say = (text: string) => void process.stderr.write(`musterd: ${text}\n`);

export const RUN: CommandBody = { ...RUN_DEFINITION, run: (invocation) => run(parseRunOptions(invocation)) };

async function run(options: RunOptions): Promise<void> {
  const registry = await openRegistry(options.flags, {
    clientName: formatClientName(options.name),
    ...(options.cacheFile && { cacheFile: options.cacheFile }),
  });
  const { muster } = registry;
  await checkAccess(registry, options);
  if (options.port !== undefined && (await answers(`http://localhost:${options.port}`))) {
    const mend = 'end that one, or choose another port';
    throw new Failure(`port ${options.port} is in use by another program: ${mend}`);
  }
  const env = await startProxy(muster, options);
  const port = options.port ?? (await freePort(0)) ?? 0;
  // A closed terminal must not crash this process and orphan the program.
  process.stderr.on('error', () => {});
  const program = new Program(substitutePort(options.command, port), { ...env, PORT: String(port) });
  const ended = new AbortController();
  let registration: Registration | undefined;
  const starting = announceStart(registry, options, ended.signal).catch(() => undefined);
  // If registering fails, the program keeps running.
  const settled = register(registry, options, { program, port, signal: ended.signal }, starting).then(
    (registered) => (registration = registered),
    async (error: Error) => {
      if (ended.signal.aborted) return;
      const why = (await describeRefusal(error, options.name, 'readwrite')) ?? error.message;
      say(`${options.name} is not registered: ${why}`);
    },
  );
  const stop = passSignals(program, options.name, async () => {
    // A program that is still starting must not be registered while it shuts down.
    if (!registration) ended.abort();
    const { lingerMs, finishMs } = options;
    const endMs = performance.now() + FINISH_BY_MS + (lingerMs ?? 0);
    await waitForDrain(registration, lingerMs, program.ended);
    // A program without a handler for the signal would cut its requests in flight.
    await waitForConnections(port, finishMs ?? endMs - performance.now(), finishMs ?? 0);
  });
  const how = await program.ended;
  ended.abort();
  const isPlanned = stop.isAsked || how === 0;
  const reason = `the program ended with ${typeof how === 'number' ? `exit status ${how}` : how}`;
  const marked = settled.then(async () => isPlanned || markFailed(registration ?? (await starting), reason));
  const leave = (left: Promise<unknown>) =>
    Promise.race([left, pause(LEAVE_TIMEOUT_MS), stop.hurried.then(() => pause(HURRIED_LEAVE_MS))]);
  // The processes that the program has left running may still need the proxy.
  const isProxying = env !== process.env;
  await leave(marked.then(() => registration?.close()).then(() => (isProxying ? undefined : muster.close())));
  if (stop.isAsked || typeof how === 'string') {
    const rest = `the processes that ${options.command[0]} left running`;
    setTimeout(() => say(`waiting for ${rest}`), STILL_RUNS_MS);
    if (await program.endRest(() => isFinishing(port)))
      say(`${rest} were killed: they did not end at SIGTERM`);
  }
  if (isProxying) await Promise.race([muster.close(), pause(HURRIED_LEAVE_MS)]);
  if (how instanceof Failure) say(how.message);
  leaveAs(how instanceof Failure ? how.exitCode : how);
}

/** Opens the ports through which the program calls services, if it does, and returns its environment. */
async function startProxy(
  muster: Client,
  { upstreams, setsProxy, port }: RunOptions,
): Promise<NodeJS.ProcessEnv> {
  if (upstreams.length === 0 && !setsProxy) return process.env;
  const proxy = new (await import('../proxy/proxy.ts')).ServiceProxy(muster, say);
  const env = { ...process.env };
  try {
    for (const upstream of upstreams) {
      if (upstream.port === port)
        throw new Failure(`--upstream ${upstream.service}: port ${port} is the program's own`, 2);
      Object.assign(
        env,
        formatUpstreamVariables(
          upstream.service,
          await proxy.listen('127.0.0.1', upstream.port, upstream.service),
        ),
      );
    }
    return setsProxy ? addProxyVariables(env, await proxy.listen('127.0.0.1', 0)) : env;
  } catch (error) {
    await proxy.close();
    await muster.close();
    throw error instanceof Failure ? error : new Failure((error as Error).message);
  }
}

/** Otherwise the deregistration would look like a drain, for which no alert fires. It never rejects. */
async function markFailed(registration: Registration | undefined, healthReason: string): Promise<void> {
  const marked = registration?.update({ status: 'down', healthReason });
  await Promise.race([marked?.catch(() => {}), pause(MARK_TIMEOUT_MS)]);
}

/** Substitutes `$PORT`. An argument with spaces is taken to be a script that expands the variable itself. */
function substitutePort(command: readonly string[], port: number): string[] {
  return command.map((word) => (/\s/.test(word) ? word : word.replace(/\$(PORT\b|\{PORT\})/g, String(port))));
}

/** Fails before the program starts if the registry refuses the login, the permission, the certificate or the lane. */
async function checkAccess(registry: OpenRegistry, { name, fields }: RunOptions): Promise<void> {
  if ((await resolveAddresses(registry)).length === 0) return;
  const { muster } = registry;
  try {
    await checkPermission(muster, name, 'readwrite', LOGIN_TIMEOUT_MS);
    if (fields.lane && !(await send(muster, listLanes(), { timeout: LOGIN_TIMEOUT_MS })).body.allowed)
      throw new MusterError(
        'PERMISSION_DENIED',
        describeLanesOff(process.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE),
      );
  } catch (error) {
    const refusal = await describeRefusal(error, name, 'readwrite');
    if (refusal === undefined) return;
    await muster.close();
    throw new Failure(`${name} was not started, because it cannot be registered: ${refusal}`);
  }
}

/** Returns this machine's addresses on the routes to the members that answer. Loopback addresses come last. */
async function resolveAddresses(registry: OpenRegistry): Promise<readonly string[]> {
  if (describeForeign(registry)) return [];
  const found = await Promise.all(endpoints(registry).map(addressTowards));
  const addresses = new Set(found.filter((address) => address !== undefined));
  return [...addresses].sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)));
}

function formatUrl(scheme: string, address: string, port: number): string {
  return `${scheme}://${address.includes(':') ? `[${address}]` : address}:${port}`;
}

/** Returns the hosts at which the program may listen: on the routes to the members, and what a fixed location allows. */
function listHosts(routes: readonly string[], { address, url }: RunOptions['fields']): string[] {
  // Use `localhost`, because some programs listen on only one of 127.0.0.1 and ::1.
  const hosts = routes.map((route) => (isLoopback(route) ? 'localhost' : route));
  if (url !== undefined || address !== undefined) hosts.push('localhost');
  // Another machine's address may be that of a forwarded port, which accepts connections before the program does.
  const isOwn = (candidate: string) =>
    Object.values(networkInterfaces())
      .flat()
      .some((at) => at?.address === candidate);
  if (address !== undefined && (isLoopback(address) || isOwn(address))) hosts.push(address);
  return [...new Set(hosts)];
}

/** Returns the first host at which the program answers. It may listen on only one IP family. */
async function findHost(hosts: readonly string[], port: number): Promise<string | undefined> {
  const answering = await Promise.all(hosts.map((host) => answers(formatUrl('http', host, port))));
  return hosts.find((_, i) => answering[i]);
}

/** Waits for the registry, and then for the program. Resolves with the host at which that answers. */
async function waitForHost(
  registry: OpenRegistry,
  { name, fields, scheme, upstreams, setsProxy }: RunOptions,
  { program, port, signal }: Started,
): Promise<string> {
  /** Polls until `ask` returns a value. It says `why` once after `slowMs`, and throws when the signal aborts. */
  const poll = async <T>(ask: () => Promise<T | undefined>, slowMs: number, why: () => string) => {
    const slow = () => say(`${name} is not registered yet, after ${slowMs / 1000} s: ${why()}`);
    const timer = setTimeout(slow, slowMs);
    try {
      for (;;) {
        const answer = await ask();
        signal.throwIfAborted();
        if (answer !== undefined) return answer;
        await pause(LOOK_EVERY_MS);
      }
    } finally {
      clearTimeout(timer);
    }
  };
  const routes = await poll(
    () => resolveAddresses(registry).then((all) => (all.length > 0 ? all : undefined)),
    REGISTRY_SLOW_MS,
    () =>
      describeForeign(registry) ??
      `no registry answers at ${endpoints(registry).join(', ')}. Start one with: npx --no-install musterd`,
  );
  const hosts = listHosts(routes, fields);
  const excuse =
    upstreams.length > 0 || setsProxy ? 'That is fine if it only calls services. If not, does' : 'Does';
  const taken = `port ${port} belongs to another program: end that one, or choose another port`;
  let why = `nothing answers at ${hosts.map((host) => formatUrl(scheme, host, port)).join(' or ')}. ${excuse} it listen on the port that PORT says? --port names another, and '$PORT' needs quotes in a command, or your shell puts nothing there`;
  return poll(
    async () => {
      if (!(await findHost(hosts, port))) return undefined;
      // The second look finds a better address if the program began to listen during the first.
      if (!(await program.hasLost(port))) return findHost(hosts, port);
      if (why !== taken) say(`${name} is not registered yet: ${(why = taken)}`);
      return pause(10 * LOOK_EVERY_MS, undefined);
    },
    PROGRAM_SLOW_MS,
    () => why,
  );
}

/** Lists the program as `starting`, so that its callers wait. The URL has no port, so Prometheus does not scrape it. */
async function announceStart(registry: OpenRegistry, { name, fields }: RunOptions, signal: AbortSignal) {
  if ((await resolveAddresses(registry)).length === 0) return undefined;
  const { services } = registry.muster;
  const entry = { name, id: `starting-${crypto.randomUUID()}`, url: 'tcp://starting.invalid', signal };
  const state = { status: 'starting', health: 'unknown', ...(fields.lane && { lane: fields.lane }) } as const;
  const listed = await services.register({ ...entry, ...state, permanent: false, shutdown: false });
  setTimeout(() => markFailed(listed, 'it opened no port').then(() => listed.close()), STARTING_MS).unref();
  return listed;
}

/** Registers the program as soon as it listens, and then removes its `starting` entry. */
async function register(registry: OpenRegistry, options: RunOptions, started: Started, starting: Starting) {
  const { port, signal } = started;
  const { name, id, fields, scheme, ttlSeconds } = options;
  let host = await waitForHost(registry, options, started);
  let registration: Registration | undefined;
  const publish = (at: string) => fields.url ?? formatUrl(scheme, fields.address ?? at, fields.port ?? port);
  /** A program that stops answering at its host may have a new address. */
  const move = async () => {
    if (isLoopback(host) || (await findHost([host], port))) return false;
    const now = await findHost(listHosts(await resolveAddresses(registry), fields), port);
    if (!registration || now === undefined || now === host || isLoopback(now)) return false;
    const [from, to] = [publish(host), publish(now)];
    if (to !== from) {
      await registration.update({ url: to });
      say(`${name} has moved from ${from} to ${to}, because the address of this host has changed`);
    }
    host = now;
    return true;
  };
  const { check = { tcp: true }, health = 'passing', ttl, warmup, ...description } = fields;
  const probe = createHealthCheck(check as Check, async () => formatUrl(scheme, host, port));
  registration = await registry.muster.services.register({
    ...description,
    name,
    url: publish(host),
    ...(id !== undefined && { id }),
    ...(ttl !== undefined && { ttl: ttlSeconds * 1000 }),
    ...(warmup !== undefined && { warmup: (parseSeconds(warmup) as number) * 1000 }),
    ...(check.interval !== undefined && { healthInterval: check.interval as `${number}s` }),
    health: async () => {
      let probed = await probe();
      if (probed.health === 'critical' && (await move())) probed = await probe();
      return probed.health === 'passing' ? { health, reason: fields.healthReason } : probed;
    },
    shutdown: false,
    signal,
  });
  const news = `${registration.id} is registered at ${publish(host)}${fields.lane ? ` in the lane ${fields.lane}` : ''}`;
  void starting.then((entry) => entry?.close()).then(() => say(news));
  return registration;
}

/** Resolves when callers have turned to others. The program stays registered until it has ended. */
function waitForDrain(
  registration: Registration | undefined,
  linger: number | undefined,
  programEnded: Promise<unknown>,
): Promise<void> {
  const told = deferred<void>();
  const stop = async () => {
    told.resolve();
    await programEnded;
  };
  const left = registration?.drain({ waitForObservers: true, ...(linger !== undefined && { linger }), stop });
  return Promise.race([told.promise, left?.then(() => {})]);
}

type Stop = { isAsked: boolean; readonly hurried: Promise<void> };

/**
 * Forwards a stop signal once `before` resolves. A second Ctrl-C is forwarded at once and followed by SIGKILL. SIGHUP is a
 * stop signal only if the terminal has closed, because many programs take it as a request to reload.
 */
function passSignals(program: Program, name: string, before: () => Promise<void>): Stop {
  const hurried = deferred<void>();
  const stop = { isAsked: false, hurried: hurried.promise };
  let isTold = false;
  const tell = (signal: NodeJS.Signals) => {
    isTold = true;
    // SIGTERM goes to the program alone. The other signals come from a terminal, which would signal the group.
    if (signal === 'SIGTERM') program.signal(signal);
    else program.signalAll(signal);
    // A program that only reloads would stay draining for ever, with no terminal left to stop it from.
    if (signal === 'SIGHUP') setTimeout(() => program.signal('SIGTERM'), KILL_MS);
  };
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  const isHungUp = () => terminals.some((fd) => !isatty(fd));
  process.on('SIGHUP', () => isHungUp() || program.signal('SIGHUP'));
  onStop(
    (signal) => {
      stop.isAsked = true;
      void before().then(() => isTold || tell(signal));
      if (signal !== 'SIGINT') return;
      const again = `Ctrl-C again ends it within ${KILL_MS / 1000} s`;
      const timer = setTimeout(() => say(`${name} still runs. ${again}`), STILL_RUNS_MS);
      void program.ended.then(() => clearTimeout(timer));
    },
    (signal) => {
      tell(signal);
      if (signal !== 'SIGINT') return;
      hurried.resolve();
      say(`${name} is killed if it does not end within ${KILL_MS / 1000} s`);
      setTimeout(() => program.signalAll('SIGKILL'), KILL_MS);
    },
    (signal) => signal !== 'SIGHUP' || isHungUp(),
  );
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const)
    process.on(signal, () => program.signal(signal));
  for (const signal of ['SIGQUIT', 'SIGWINCH', 'SIGCONT'] as const) {
    process.on(signal, () => program.signalAll(signal));
  }
  // Ctrl-Z. `fg` sends SIGCONT.
  process.on('SIGTSTP', () => {
    program.signalAll('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  });
  return stop;
}

/** Exits with the program's status, or by the signal that ended it. */
function leaveAs(how: number | NodeJS.Signals): void {
  if (typeof how === 'number') process.exit(how);
  process.removeAllListeners(how);
  process.kill(process.pid, how);
  // Node ignores some signals, such as SIGPIPE. This is how a shell would report them.
  process.exit(128 + constants.signals[how]);
}
