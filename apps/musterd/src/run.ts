/** `musterd run NAME -- COMMAND`: registers any unmodified program as an instance of a service. */
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { parseArgs } from 'node:util';
import { deferred } from '@muster/base';
import { isLoopback, parseUrlPort } from '@muster/contract';
import type { Registration } from '@muster/sdk';
import { probeHttp } from '@muster/sdk/health-probes';
import { Failure } from './failure.ts';
import { addressTowards, answers, freePort, isFinishing } from './ports.ts';
import { Program } from './process-group.ts';
import {
  checkPermission,
  checkServiceName,
  openRegistry,
  parsedBy,
  REGISTRY_FLAGS,
  type Registry,
  refusalText,
} from './registry-client.ts';
import { onStop } from './stop-signals.ts';

const USAGE =
  'musterd run NAME [--port PORT] [--health /PATH] [--tag TAG] [--linger SECONDS] [--user NAME] -- COMMAND ...';
const HELP = `Runs COMMAND as an instance of service NAME. It must listen on the port in the variable PORT; '$PORT' in quotes
becomes that port in the arguments, too.
  --port PORT             The port of a program that chooses it itself.
  --health /PATH          Use this path as a health check. Without it, an open port is enough.
  --tag TAG               Give the instance this tag, such as a rule for Traefik. Repeat the flag for more.
  --linger SECONDS        Keep serving this long after callers were told of the shutdown. Callers that use Muster's SDK are
                          waited for in any case, for 5 s at most.`;
const LOOK_EVERY_MS = 100;
/** A notice is printed if the registry has not responded after this long, as in `connect()`. */
const REGISTRY_SLOW_MS = 3_000;
/** The program gets longer before such a notice, since it may be slow to load. */
const PROGRAM_SLOW_MS = 10_000;
/** How long deregistering may delay the exit. The SDK gives up after 3 s, and must have time to say so. */
const LEAVE_TIMEOUT_MS = 3_500;
/** That limit after a second Ctrl-C. */
const HURRIED_LEAVE_MS = 500;
/** The delay from the first Ctrl-C to a hint about the second, from the second to SIGKILL, and from a hangup to SIGTERM. */
const STILL_RUNS_MS = 2_000;
const KILL_MS = 2_000;
const HEALTH_TIMEOUT_MS = 3_000;
/** How long the permission check may take before the program is started anyway. */
const LOGIN_TIMEOUT_MS = 5_000;

type Wanted = {
  readonly name: string;
  readonly port: number | undefined;
  readonly healthPath: string | undefined;
  readonly tags: readonly string[];
  readonly lingerMs: number;
  readonly command: readonly string[];
  readonly registry: Parameters<typeof openRegistry>[0];
};

const say = (text: string) => void process.stderr.write(`musterd: ${text}\n`);
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export async function run(args: readonly string[]): Promise<void> {
  const wanted = parseRunOptions(args);
  const registry = await openRegistry(wanted.registry);
  const { muster } = registry;
  await checkAccess(registry, wanted.name);
  if (wanted.port !== undefined && (await answers(`http://localhost:${wanted.port}`))) {
    const mend = 'end that one, or choose another port';
    throw new Failure(`port ${wanted.port} is in use by another program: ${mend}`);
  }
  const port = wanted.port ?? (await freePort(0)) ?? 0;
  // A closed terminal must not crash this process and orphan the program.
  process.stderr.on('error', () => {});
  const program = new Program(withPort(wanted.command, port), { ...process.env, PORT: String(port) });
  const ended = new AbortController();
  const registration = register(registry, wanted, port, ended.signal);
  const stop = passSignals(program, wanted.name, () => {
    // A program that is still starting must not be registered while it shuts down.
    if (!registration.current) ended.abort();
    return drained(registration.current, wanted.lingerMs, program.ended);
  });
  const how = await program.ended;
  ended.abort();
  // Closing the client deregisters the instance.
  const left = registration.settled.then(() => muster.close());
  await Promise.race([left, pause(LEAVE_TIMEOUT_MS), stop.hurried.then(() => pause(HURRIED_LEAVE_MS))]);
  if (stop.isAsked || typeof how === 'string') {
    const rest = `the processes that ${wanted.command[0]} left running`;
    setTimeout(() => say(`waiting for ${rest}`), STILL_RUNS_MS);
    if (await program.endRest(() => isFinishing(port)))
      say(`${rest} were killed: they did not end at SIGTERM`);
  }
  if (how instanceof Failure) say(how.message);
  leaveAs(how instanceof Failure ? how.exitCode : how);
}

function parseRunOptions(args: readonly string[]): Wanted {
  // `npm exec` takes the dashes away.
  const dashes = args.indexOf('--');
  const [own, command] =
    dashes < 0 ? [args.slice(0, 1), args.slice(1)] : [args.slice(0, dashes), args.slice(dashes + 1)];
  const options = {
    port: { type: 'string' },
    health: { type: 'string' },
    tag: { type: 'string', multiple: true },
    linger: { type: 'string' },
    ...REGISTRY_FLAGS,
  } as const;
  const { values, positionals } = parsedBy(USAGE, HELP, () =>
    parseArgs({ args: [...own], options, allowPositionals: true }),
  );
  const [name = ''] = positionals;
  if (positionals.length !== 1 || command.length === 0 || command[0]?.startsWith('-')) {
    throw new Failure(`expected the name of a service and a command: ${USAGE}`, 2);
  }
  const number = (flag: 'port' | 'linger', max: number): number | undefined => {
    const text = values[flag];
    if (text === undefined || (/^\d+$/.test(text) && Number(text) <= max))
      return text ? Number(text) : undefined;
    throw new Failure(`--${flag}: expected a number up to ${max}, got "${text}"`, 2);
  };
  checkServiceName(name);
  return {
    name,
    command,
    port: number('port', 65_535),
    healthPath: values.health,
    tags: values.tag ?? [],
    lingerMs: (number('linger', 3600) ?? 0) * 1000,
    registry: values,
  };
}

/** Substitutes `$PORT`. An argument with spaces is taken to be a script that expands the variable itself. */
function withPort(command: readonly string[], port: number): string[] {
  return command.map((one) => (/\s/.test(one) ? one : one.replace(/\$(PORT\b|\{PORT\})/g, String(port))));
}

/** Fails before the program starts if the registry refuses the login, the permission or the certificate. */
async function checkAccess(registry: Registry, name: string): Promise<void> {
  if ((await resolveAddresses(registry)).length === 0) return;
  const { muster } = registry;
  try {
    await checkPermission(muster, name, 'readwrite', LOGIN_TIMEOUT_MS);
  } catch (error) {
    const refusal = await refusalText(error, name, 'readwrite');
    if (refusal === undefined) return;
    await muster.close();
    throw new Failure(`${name} was not started, because it cannot be registered: ${refusal}`);
  }
}

/** Returns this machine's addresses on the routes to the members that answer. Loopback addresses come last. */
async function resolveAddresses({ members, foreign }: Registry): Promise<readonly string[]> {
  if (foreign()) return [];
  const found = (await Promise.all(members().map(addressTowards))).filter((one) => one !== undefined);
  return [...new Set(found)].sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)));
}

function urlAt(address: string, port: number): string {
  // Use `localhost`, because some programs listen on only one of 127.0.0.1 and ::1.
  const host = isLoopback(address) ? 'localhost' : address;
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** Returns the first URL at which the program answers. It may listen on only one IP family. */
async function urlAmong(addresses: readonly string[], port: number): Promise<string | undefined> {
  const urls = addresses.map((address) => urlAt(address, port));
  const answering = await Promise.all(urls.map(answers));
  return urls.find((_, i) => answering[i]);
}

type Registering = { current: Registration | undefined; settled: Promise<void> };

/** Registers the program as soon as it listens. If that fails, the program keeps running. */
function register(
  registry: Registry,
  { name, healthPath, tags }: Wanted,
  port: number,
  signal: AbortSignal,
): Registering {
  const registering: Registering = { current: undefined, settled: Promise.resolve() };
  const go = async () => {
    const wait = <T>(ask: () => Promise<T | undefined>, slowMs: number, why: () => string) => {
      const slow = () => say(`${name} is not registered yet, after ${slowMs / 1000} s: ${why()}`);
      return until(ask, slowMs, slow, signal);
    };
    const addresses = await wait(
      () => resolveAddresses(registry).then((all) => (all.length > 0 ? all : undefined)),
      REGISTRY_SLOW_MS,
      () => describeSilence(registry),
    );
    let url = await wait(
      // The second look finds a better address if the program began to listen during the first.
      async () => (await urlAmong(addresses, port)) && urlAmong(addresses, port),
      PROGRAM_SLOW_MS,
      () =>
        `nothing answers at ${addresses.map((one) => urlAt(one, port)).join(' or ')}. Does it listen on the port that PORT says? --port names another, and '$PORT' needs quotes in a command, or your shell puts nothing there`,
    );
    /** A program that stops answering at its URL may have a new address. */
    const move = async () => {
      if (isLoopback(url) || (await answers(url))) return false;
      const now = await urlAmong(await resolveAddresses(registry), port);
      if (!registering.current || now === undefined || now === url || isLoopback(now)) return false;
      await registering.current.update({ url: now });
      say(`${name} has moved from ${url} to ${now}, because the address of this host has changed`);
      url = now;
      return true;
    };
    const isWell = () => isHealthy(url, healthPath).catch(() => false);
    const health = async () =>
      (await isWell()) || ((await move()) && (await isWell())) ? 'passing' : 'critical';
    registering.current = await registry.muster.services.register({
      name,
      url,
      tags,
      health,
      shutdown: false,
      signal,
    });
    say(`${registering.current.id} is registered at ${url}`);
  };
  registering.settled = go().catch(async (error: Error) => {
    if (signal.aborted) return;
    const why = (await refusalText(error, name, 'readwrite')) ?? error.message;
    say(`${name} is not registered: ${why}`);
  });
  return registering;
}

function describeSilence({ members, foreign }: Registry): string {
  return (
    foreign() ?? `no registry answers at ${members().join(', ')}. Start one with: npx --no-install musterd`
  );
}

/** Polls until `ask` returns a value. Calls `slow` once after `slowMs`, and throws when the signal aborts. */
async function until<T>(
  ask: () => Promise<T | undefined>,
  slowMs: number,
  slow: () => void,
  signal: AbortSignal,
): Promise<T> {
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
}

async function isHealthy(url: string, path: string | undefined): Promise<boolean> {
  if (path === undefined) return answers(url);
  const asked = new URL(path, url);
  const tls = asked.protocol === 'https:' ? {} : undefined;
  const host = asked.hostname.replace(/^\[|\]$/g, '');
  const target = { host, port: parseUrlPort(asked.href) as number, tls, timeoutMs: HEALTH_TIMEOUT_MS };
  return (await probeHttp(target, asked.pathname + asked.search)).health === 'passing';
}

/** Resolves when callers have turned to others. The program stays registered until it has ended. */
function drained(
  registration: Registration | undefined,
  linger: number,
  programEnded: Promise<unknown>,
): Promise<void> {
  const told = deferred<void>();
  const stop = async () => {
    told.resolve();
    await programEnded;
  };
  const left = registration?.drain({ waitForObservers: true, linger, stop });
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
