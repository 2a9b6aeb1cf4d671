/** The programs that `musterd up` runs. */
import { setTimeout as pause } from 'node:timers/promises';
import { closeWebSockets, STREAMS_MS } from '@muster/calls';
import { Exit, Failure } from '@muster/cli/command-line';
import type { CallList, RolloutStart } from '@muster/contract';
import { getRollout, patchRollout, send, startRollout } from '@muster/sdk/admin';
import { formatClientName, openRegistry } from '../client/registry-client.ts';
import { Agent, type Say } from '../supervisor/agent.ts';
import { checkPortFree, type Stop } from '../supervisor/instance.ts';
import { describeEnding } from '../supervisor/process-group.ts';
import { type Entry, LOGIN_VARIABLE, speaksHttp } from './file.ts';
import type { Output } from './output.ts';
import { Replica } from './replica.ts';

/** Services share a client if these variables of theirs are equal. */
const CLIENT_VARIABLE = new RegExp(
  `${LOGIN_VARIABLE.source}|^MUSTER_(ENDPOINTS|CACERT|NAMESPACE|ZONE|LANE)$`,
);
/** As under Compose, a program gets SIGTERM, and SIGKILL ten seconds later. */
const STOP: Stop = { signal: 'SIGTERM', graceMs: 10_000 };
/** The first programs wait this long for the registry to list all instances as starting. */
const ANNOUNCE_MS = 2_000;
/** A new instance must serve for this long before it replaces an old one. */
const MIN_READY_MS = 1_000;
/** At a stop, a service waits at most this long for callers that have no requests in flight, and then `stepMs` for each. */
const CALLERS = { mostMs: 3_000, stepMs: 200 };
const POLL_MS = 500;

/** A new instance has `timeoutMs` to serve. With `canary`, a rollout moves the calls. */
export type Restart = {
  readonly timeoutMs: number;
  readonly canary?: Omit<RolloutStart, 'version'> | undefined;
};

export class Application {
  readonly replicas = new Set<Replica>();
  readonly #output: Output;
  readonly #env: NodeJS.ProcessEnv;
  readonly #agents = new Map<string, Promise<Agent>>();
  readonly #restarting = new Set<string>();
  isStopping = false;

  /** `env` is the environment that all programs inherit. */
  constructor(output: Output, env: NodeJS.ProcessEnv) {
    this.#env = env;
    this.#output = output;
  }

  /** Returns the agent for the registry, the login and the location that `env` names. Rejects with a `Failure` if they are wrong. */
  findAgent(env = this.#env, cacheFile?: string): Promise<Agent> {
    const own = Object.entries(env).filter(([name, value]) => value && CLIENT_VARIABLE.test(name));
    const others = Object.entries(this.#env).filter(([name]) => !CLIENT_VARIABLE.test(name));
    const key = JSON.stringify([cacheFile, own.sort()]);
    const open = async () => {
      const say = (text: string) => this.#output.say(`musterd: ${text}`);
      const logger = { info() {}, warn: (text: string) => this.#output.say(text) };
      const options = { clientName: formatClientName('musterd up'), logger, ...(cacheFile && { cacheFile }) };
      return new Agent(await openRegistry({}, options, Object.fromEntries([...others, ...own])), say, true);
    };
    const agent = this.#agents.get(key) ?? open();
    this.#agents.set(key, agent);
    agent.catch(() => this.#agents.delete(key));
    return agent;
  }

  /** Starts all programs, or rejects with a `Failure` before it has started any. */
  async start(entries: readonly Entry[]): Promise<void> {
    const services = await Promise.all(entries.map((entry) => this.#prepare(entry)));
    await Promise.all(services.map(checkPortFree));
    const replicas = services.flatMap((service) =>
      Array.from({ length: service.replicas }, (_, at) => this.#add(service, at)),
    );
    // A call waits only for a service that is listed, and a program may call another at once.
    await Promise.race([Promise.all(replicas.map(({ instance }) => instance.announced)), pause(ANNOUNCE_MS)]);
    for (const replica of replicas) void replica.run();
  }

  /** Replaces the instances of an entry. If a new instance fails, it rejects with a `Failure`, and the old ones that are left stay. */
  async restart(entry: Entry, how: Restart, say: Say): Promise<void> {
    if (this.#restarting.has(entry.key))
      throw new Failure(`${entry.key} is being restarted already: wait until that has ended`);
    this.#restarting.add(entry.key);
    try {
      const service = await this.#prepare(entry);
      const old = [...this.replicas].filter((replica) => replica.service.key === entry.key);
      if ((await service.agent.resolveAddresses()).length === 0)
        throw new Failure(`${entry.key} was not replaced, because no registry answers`);
      // A database that ran twice in one folder would lose data.
      const isDatabase = !speaksHttp(service) && service.replicas === 1 && old.length === 1;
      const rival = old.find(
        ({ service: { port, id } }) =>
          isDatabase || (port && port === service.port) || (id && id === service.id),
      );
      if (rival?.service.port !== service.port) await checkPortFree(service);
      if (how.canary && rival)
        throw new Failure('a canary needs HTTP or gRPC, and a port and an id of its own', 2);
      if (how.canary) await this.#rollOut(service, old, how, say);
      else if (rival) await this.#recreate(service, rival, how, say);
      else
        for (let at = 0; at < service.replicas; at++) {
          await this.#launch(this.#add(service, at), how, say);
          await this.#remove(old.splice(0, 1), say);
        }
      await this.#remove(old, say);
    } finally {
      this.#restarting.delete(entry.key);
    }
  }

  /** Drains all instances at once, and ends callers before the services that they call. */
  async stop(how: Pick<Stop, 'isCtrlC' | 'isLast'>): Promise<void> {
    this.isStopping = true;
    const replicas = [...this.replicas];
    const overdue = pause(CALLERS.mostMs);
    setTimeout(closeWebSockets, STREAMS_MS);
    const agents = await Promise.all(this.#agents.values()).catch(() => []);
    const calls = (await Promise.all(agents.map(listCalls))).flat();
    const isCalling = ({ service: from }: Replica, { service: { name } }: Replica) =>
      from.name !== name &&
      (from.upstreams.some(({ service }) => service === name) ||
        calls.some((call) => call.from === from.name && call.to === name));
    const [seen, stopped] = [new Set<Replica>(), new Map<Replica, Promise<unknown>>()];
    const stop = (replica: Replica): void => {
      if (seen.has(replica)) return;
      seen.add(replica);
      for (const caller of replicas) if (isCalling(caller, replica)) stop(caller);
      // In a cycle, one caller is not stopped yet, and waits for this replica instead.
      const callers = [...stopped.keys()].filter((caller) => isCalling(caller, replica));
      const finished = Promise.all([overdue, ...callers.map(({ instance }) => instance.finished)]).then(() =>
        pause(CALLERS.stepMs),
      );
      const after = Promise.race([Promise.all(callers.map((caller) => stopped.get(caller))), finished]).then(
        () => {
          for (const { registry } of agents) registry.calls.forget(replica.service.name);
        },
      );
      stopped.set(replica, replica.stop({ ...STOP, ...how, after }));
    };
    replicas.forEach(stop);
    await Promise.all(replicas.map(({ instance }) => instance.left));
    await Promise.race([Promise.all(agents.map((agent) => agent.close())), pause(CALLERS.stepMs)]);
  }

  async #prepare(entry: Entry): Promise<Replica['service']> {
    const agent = await this.findAgent({ ...entry.env, ...entry.variables }, entry.cacheFile);
    return { ...entry, ...(await agent.prepare(entry)) };
  }

  #add(service: Replica['service'], at: number): Replica {
    if (this.isStopping) throw new Failure('musterd up is stopping');
    const replica = new Replica(
      service,
      service.replicas > 1 ? `${service.key}-${at + 1}` : service.key,
      this.#output,
    );
    this.#output.width = Math.max(this.#output.width, replica.label.length);
    this.replicas.add(replica);
    return replica;
  }

  async #remove(replicas: readonly Replica[], say: Say): Promise<void> {
    const remove = async (replica: Replica) => {
      if (replica.instance.state === 'serving') say(`${replica.instance.id} is draining`);
      await replica.stop({ ...STOP, isRestart: true });
      await replica.instance.left;
      this.replicas.delete(replica);
    };
    await Promise.all(replicas.map(remove));
  }

  /** Runs a replica, and resolves when it serves. Otherwise it removes the replica, and rejects with the program's last lines. */
  async #launch(replica: Replica, { timeoutMs }: Restart, say: Say): Promise<void> {
    const { instance, service } = replica;
    say(`${instance.id} is starting`);
    void replica.run();
    const problem = await Promise.race([
      instance.serving
        .then(() => pause(MIN_READY_MS))
        .then(() => (instance.isRunning ? undefined : instance.ended.then(describeEnding))),
      instance.ended.then((how) => (how === 0 && !service.register ? undefined : describeEnding(how))),
      pause(timeoutMs, `it did not serve within ${timeoutMs / 1000} s (--timeout allows more)`),
    ]);
    if (problem === undefined)
      return say(`${instance.id} serves${instance.url ? ` at ${instance.url}` : ''}`);
    await this.#remove([replica], say);
    throw new Failure(
      await addTail(`${service.key} was not replaced, because its new instance failed: ${problem}`, replica),
    );
  }

  /** Stops the old program before it starts the new one, because they cannot run side by side. Calls wait for the new one meanwhile. */
  async #recreate(service: Replica['service'], old: Replica, how: Restart, say: Say): Promise<void> {
    const replica = this.#add(service, 0);
    await Promise.race([replica.instance.announced, pause(ANNOUNCE_MS)]);
    await old.instance.refuseCalls();
    await this.#remove([old], say);
    await this.#launch(replica, how, say).catch((error) => {
      void this.#add(old.service, 0).run();
      throw error;
    });
  }

  /** Runs the new instances beside the old ones, and resolves when their version is promoted. */
  async #rollOut(
    service: Replica['service'],
    old: readonly Replica[],
    how: Restart,
    say: Say,
  ): Promise<void> {
    const [{ version }, { muster }, name] = [
      service.fields,
      service.agent.registry,
      { service: service.name },
    ];
    if (!version || old.some((replica) => replica.service.fields.version === version))
      throw new Failure(
        `a canary needs a version that the old instances lack: give ${service.key} a new version in the file`,
        2,
      );
    let { body: rollout } = await send(muster, startRollout(name, { ...how.canary, version })).catch(
      (error) => {
        const remedy =
          error.code === 'CONFLICT' ? `. \`musterd ctl rollout rollback ${service.name}\` ends it` : '';
        throw new Failure(error.message + remedy);
      },
    );
    const added = Array.from({ length: service.replicas }, (_, at) => this.#add(service, at));
    try {
      await Promise.all(added.map((replica) => this.#launch(replica, how, say)));
      for (let shown = ''; rollout.state === 'running'; await pause(POLL_MS)) {
        rollout = (await send(muster, getRollout(name)).catch(() => undefined))?.body ?? rollout;
        // The figures in a reason change all the time.
        const news = `${rollout.changedAt} ${rollout.reason?.replace(/[\d.]+/g, '')}`;
        if (shown !== (shown = news))
          say(`${rollout.version}, ${rollout.state}, ${rollout.share} %, ${rollout.reason}`);
      }
      if (rollout.state === 'promoted' && rollout.version === version) return;
      throw new Failure(
        await addTail(`${version} was rolled back: ${rollout.reason}`, added[0]),
        Exit.ROLLED_BACK,
      );
    } catch (error) {
      if (rollout.state === 'running')
        await send(
          muster,
          patchRollout(name, { state: 'rolled-back', reason: 'an instance did not start' }),
        ).catch(() => {});
      await this.#remove(added, say);
      throw error;
    }
  }
}

async function addTail(text: string, replica: Replica | undefined): Promise<string> {
  const tail = await replica?.readTail();
  return tail ? `${text}. Its last lines:\n${tail}` : text;
}

/** The registry also knows the calls that the file does not declare: those of the SDK, and those by `proxy: true`. */
async function listCalls({ registry }: Agent): Promise<CallList['calls']> {
  const asked = send<CallList>(
    registry.muster,
    { path: '/v1/calls' },
    { timeout: CALLERS.stepMs, retry: false },
  );
  return (await asked.catch(() => undefined))?.body.calls ?? [];
}
