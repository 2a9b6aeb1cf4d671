/** Registers a program that knows nothing of Muster, once it listens. */
import { networkInterfaces } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { deferred } from '@muster/base';
import { type Instance, isLoopback, isServing, parseSeconds } from '@muster/contract';
import type { Check, Registration } from '@muster/sdk';
import { getInstance, send } from '@muster/sdk/admin';
import { createHealthCheck } from '@muster/sdk/health-check';
import { describeForeign, endpoints } from '../client/project.ts';
import { answers } from '../process/ports.ts';
import type { Say, Service } from './agent.ts';
import type { Program } from './process-group.ts';
import type { RunOptions } from './run-options.ts';

const LOOK_EVERY_MS = 100;
/** A notice is printed if the registry has not responded after this long, as in `connect()`. */
const REGISTRY_SLOW_MS = 3_000;
/** The program gets longer before such a notice, since it may be slow to load. */
const PROGRAM_SLOW_MS = 10_000;
/** A program that does not serve after this long is no longer listed as starting. It may only call services, or its check is wrong. */
const STARTING_MS = 60_000;
/** The longest time in which a failed program is marked as `down`. */
const MARK_TIMEOUT_MS = 250;

/** A running program, the port on which it should listen, and a signal that fires when it stops. */
export type Started = {
  readonly id: string;
  readonly program: Program;
  readonly port: number;
  readonly signal: AbortSignal;
  readonly say: Say;
};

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

/** Polls until `ask` returns a value. It says `why` once after `slowMs`, and throws when the signal aborts. */
async function poll<T>(
  name: string,
  { say, signal }: Started,
  ask: () => Promise<T | undefined>,
  slowMs: number,
  why: () => string,
) {
  const timer = setTimeout(
    () => say(`${name} is not registered yet, after ${slowMs / 1000} s: ${why()}`),
    slowMs,
  );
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

/** Waits for the registry, and then for the program. Resolves with the host at which that answers. */
async function waitForHost(
  { agent, name, fields, scheme, ports }: Service,
  started: Started,
): Promise<string> {
  const [{ program, port, say }, { registry }] = [started, agent];
  const routes = await poll(
    name,
    started,
    () => agent.resolveAddresses().then((all) => (all.length > 0 ? all : undefined)),
    REGISTRY_SLOW_MS,
    () =>
      describeForeign(registry) ??
      `no registry answers at ${endpoints(registry).join(', ')}. Start one with: npx --no-install musterd`,
  );
  const hosts = listHosts(routes, fields);
  const excuse = ports.size > 0 ? 'That is fine if it only calls services. If not, does' : 'Does';
  const taken = `port ${port} belongs to another program: end that one, or choose another port`;
  let why = `nothing answers at ${hosts.map((host) => formatUrl(scheme, host, port)).join(' or ')}. ${excuse} it listen on the port that PORT says? --port names another, and '$PORT' needs quotes in a command, or your shell puts nothing there`;
  return poll(
    name,
    started,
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

/** Lists the program as `starting`, so that its callers wait. The URL has no port, so Prometheus does not scrape it, and the weight keeps calls away when it is drained. It never rejects. */
export async function announceStart({ agent, name, fields }: Service, signal: AbortSignal) {
  if ((await agent.resolveAddresses()).length === 0) return undefined;
  const { services } = agent.registry.muster;
  const entry = { name, id: `starting-${crypto.randomUUID()}`, url: 'tcp://starting.invalid', signal };
  const state = {
    status: 'starting',
    health: 'unknown',
    weight: 0,
    ...(fields.lane && { lane: fields.lane }),
  } as const;
  const listed = await services
    .register({ ...entry, ...state, permanent: false, shutdown: false })
    .catch(() => undefined);
  setTimeout(() => markFailed(listed, 'it does not serve').then(() => listed?.close()), STARTING_MS).unref();
  return listed;
}

/** Otherwise the deregistration would look like a drain, for which no alert fires. It never rejects. */
export async function markFailed(
  registration: Registration | undefined,
  healthReason: string,
): Promise<void> {
  const marked = registration?.update({ status: 'down', healthReason });
  await Promise.race([marked?.catch(() => {}), pause(MARK_TIMEOUT_MS)]);
}

/** Resolves with the URL of a program that registers itself, once it serves. */
export function awaitOwnRegistration({ agent, name, fields }: Service, started: Started): Promise<string> {
  const request = getInstance({ service: name, id: started.id, lane: fields.lane });
  const ask = async () => {
    const found: Instance | undefined = await send(agent.registry.muster, request).then(
      ({ body }) => body,
      () => undefined,
    );
    return found && isServing(found)
      ? (found.url ?? formatUrl('tcp', `${found.address}`, found.port ?? 0))
      : undefined;
  };
  const why = `no instance ${started.id} serves. Does it register with the id in MUSTER_ID, as the SDK does by default?`;
  return poll(name, started, ask, PROGRAM_SLOW_MS, () => why);
}

/** Registers the program as soon as it listens. It is `starting` until its check passes, and then `serving` resolves with its URL. */
export async function register(service: Service, started: Started) {
  const [{ id, port, signal, say }, { agent, name, fields, scheme, ttlSeconds }] = [started, service];
  let host = await waitForHost(service, started);
  let registration: Registration | undefined;
  const publish = (at: string) => fields.url ?? formatUrl(scheme, fields.address ?? at, fields.port ?? port);
  /** A program that stops answering at its host may have a new address. */
  const move = async () => {
    if (isLoopback(host) || (await findHost([host], port))) return false;
    const now = await findHost(listHosts(await agent.resolveAddresses(), fields), port);
    if (!registration || now === undefined || now === host || isLoopback(now)) return false;
    const [from, to] = [publish(host), publish(now)];
    if (to !== from) {
      await registration.update({ url: to });
      say(`${name} has moved from ${from} to ${to}, because the address of this host has changed`);
    }
    host = now;
    return true;
  };
  const { check = { tcp: true }, health = 'passing', status = 'up', ttl, warmup, ...description } = fields;
  const probe = createHealthCheck(check as Check, async () => formatUrl(scheme, host, port));
  const first = await probe();
  const isLate = first.health === 'critical';
  if (isLate) say(`${name} listens, and gets calls once its check passes: ${first.reason}`);
  const passed = deferred<void>();
  registration = await agent.registry.muster.services.register({
    ...description,
    name,
    id,
    url: publish(host),
    status: isLate ? 'starting' : status,
    ...(ttl !== undefined && { ttl: `${ttlSeconds}s` }),
    ...(warmup !== undefined && { warmup: `${parseSeconds(warmup) as number}s` }),
    ...(check.interval !== undefined && { healthInterval: check.interval as `${number}s` }),
    health: async () => {
      let probed = await probe();
      if (probed.health === 'critical' && (await move())) probed = await probe();
      // The SDK takes the result first.
      if (probed.health !== 'critical') setImmediate(passed.resolve);
      return probed.health === 'passing' ? { health, reason: fields.healthReason } : probed;
    },
    shutdown: false,
    signal,
  });
  const awaitPass = async (late: Registration) => {
    await Promise.race([passed.promise, pause(STARTING_MS, undefined, { ref: false })]);
    signal.throwIfAborted();
    await late.update({ status });
    await passed.promise;
  };
  return {
    registration,
    serving: (isLate ? awaitPass(registration) : passed.promise).then(() => publish(host)),
  };
}
