import { basename, dirname, join, resolve } from 'node:path';
import { type Environment, sleep } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import { configs, send } from '@muster/sdk/admin';
import { foregroundClock } from '@muster/sdk/node-clock';
import {
  type ConfigSpec,
  type ConfigValues,
  DEADLINES,
  describeCut,
  type EntryValue,
  MainLoop,
  type RestartOptions,
  type ServiceSpec,
  type Stop,
  Supervisor,
} from '@muster/supervisor';
import { sortByDependencies } from '../definition/dependencies.ts';
import { readApplication, readDependencyGraph } from '../definition/file.ts';
import type { ApplicationSource } from '../definition/service.ts';
import { freePort } from '../process/ports.ts';
import { createHost } from '../supervisor/host.ts';
import { Agents } from './agents.ts';
import type { ControlClient } from './control-client.ts';
import type { Output } from './output.ts';
import { findFolderOfLink, resolveLinks } from './release-link.ts';
import { describeReplica, type ReplicaRow } from './rows.ts';

/** What `musterd exec` needs to run a program as `up` would. */
export type ServiceContext = {
  readonly spec: ServiceSpec;
  /** The variables that the service's programs inherit, with its login. */
  readonly env: Environment;
  /** The proxy's port for each service that it calls. */
  readonly ports: Readonly<Record<string, number>>;
  /** The port of a running instance, or else one that an instance could have. */
  readonly port: number;
  /** Whether the login may register the service. */
  readonly mayRegister: boolean;
};

/** What `musterd restart --canary` needs to start a rollout. */
export type CanaryContext = {
  readonly namespace: string;
  /** The name under which the service is registered. */
  readonly service: string;
  /** The version in the file. */
  readonly version: string;
  /** How many instances of it this `up` will run. */
  readonly replicas: number;
  /** The variables that lead to the service's registry, without a login. */
  readonly location: Environment;
};

type Named = { readonly key: string };
/** `from` is the working folder of the command. */
type Deploy = Named & { readonly from: string };

/** A running `musterd up`. It connects the supervisor with the file, the output and the commands from other terminals. */
export class Application {
  readonly loop = new MainLoop(foregroundClock);
  readonly supervisor: Supervisor;
  readonly agents: Agents;
  /** The port for `NAME.localhost`, once it is open. */
  proxyPort: number | undefined;

  readonly #source: ApplicationSource;
  readonly #keys: readonly string[];
  readonly #output: Output;
  /** The keys of the services that run under `musterd exec`. */
  readonly #handedOver = new Set<string>();
  readonly #stopped = Promise.withResolvers<void>();

  /** `keys` are the only services of the file that this application may run. An empty list allows all. `origins` may use its proxy. */
  constructor(
    source: ApplicationSource,
    keys: readonly string[],
    output: Output,
    origins: readonly string[] = [],
  ) {
    this.#source = { ...source, warn: output.say };
    this.#keys = keys;
    this.#output = output;
    this.agents = new Agents(source.env, output.say, origins);
    const host = createHost({
      say: (text) => output.say(`musterd: ${text}`),
      openAccess: (spec) => this.agents.openAccess(spec),
      openStreams: (spec, { label }) => {
        output.alignTo(this.supervisor.replicas.map((replica) => replica.label));
        return output.open(spec.key, label);
      },
    });
    this.supervisor = new Supervisor(this.loop, host);
  }

  list(): ReplicaRow[] {
    const rows = this.supervisor.replicas.map((replica) => describeReplica(replica, this.proxyPort));
    return rows.map((row) =>
      this.#handedOver.has(row.service) ? { ...row, reason: 'it runs under musterd exec' } : row,
    );
  }

  /** Orders the services of one command, so that new code does not run before its migration. */
  orderRestarts(keys: readonly string[]): string[] {
    return sortByDependencies(readDependencyGraph(this.#source.file), keys);
  }

  /** Restarts a service, and then the running services that depend on it with `restart: true`. Resolves as `Supervisor.restart` does. */
  async restart(
    { key, from, options }: Deploy & { options: RestartOptions },
    requester: ControlClient,
  ): Promise<string[]> {
    this.#refuseIfHandedOver(key);
    this.#refuseOtherRelease(from);
    const dependents = this.supervisor.replicas
      .filter(
        ({ isActive, spec }) =>
          isActive && spec.dependsOn.some((needed) => needed.key === key && needed.restarts),
      )
      .map(({ spec }) => spec.key);

    const spec = this.#readService(key);
    const cut = await this.supervisor.restart(spec, options, requester.say);
    requester.say(`${key} ${describeRestart(spec)}`);

    const { timeoutMs } = options;
    for (const dependent of new Set(dependents))
      cut.push(...(await this.restart({ key: dependent, from, options: { timeoutMs } }, requester)));
    return cut;
  }

  /** Rejects unless the service can be restarted as a canary now. */
  async describeCanary({ key, from }: Deploy): Promise<CanaryContext> {
    this.#refuseIfHandedOver(key);
    this.#refuseOtherRelease(from);
    const { spec, env } = await this.describe({ key });
    this.supervisor.checkRestart(spec, { isCanary: true });

    const { MUSTER_ENDPOINTS, MUSTER_CACERT, MUSTER_NAMESPACE } = env;
    return {
      namespace: MUSTER_NAMESPACE || DEFAULT_NAMESPACE,
      service: spec.name,
      version: spec.fields.version as string,
      replicas: spec.replicas,
      location: { MUSTER_ENDPOINTS, MUSTER_CACERT: MUSTER_CACERT && resolve(MUSTER_CACERT) },
    };
  }

  /** Returns the folder of the file, with any links on its path. */
  locate(): string {
    return dirname(resolve(this.#source.file));
  }

  /** Resolves as `Supervisor.stop` does. */
  async stop({ key }: Named, { say }: ControlClient): Promise<string[]> {
    this.#checkKnown(key);
    this.#refuseIfHandedOver(key);
    say(`${key} is stopping`);
    const cut = await this.supervisor.stop(key);
    this.#output.say(`musterd: ${key} is stopped`);
    say(`${key} is stopped. \`musterd restart ${key}\` starts it again`);
    return cut;
  }

  async printLogs(
    { key, follows }: Named & { follows: boolean },
    { print, gone }: ControlClient,
  ): Promise<void> {
    this.#checkKnown(key);
    const log = this.#output.findLog(key);
    print(log.read());
    if (follows) await log.follow(print, Promise.race([gone, this.#stopped.promise]));
  }

  async describe({ key }: Named): Promise<ServiceContext> {
    const spec = this.#readService(key);
    const { agent, ports, mayRegister } = await this.agents.openAccess(spec);
    const running = this.#listReplicas(key).find(({ instance }) => instance.isRunning);
    const port = running?.instance.port ?? spec.port ?? (await freePort(0)) ?? 0;
    // JSON would lose the variables that `undefined` removes.
    const env = { ...agent.registry.env, ...spec.variables };
    return { spec, env, ports: Object.fromEntries(ports), port, mayRegister };
  }

  /** Resolves with the values of a service's `configs`: those that a running instance has, or else the promoted ones. */
  async readConfigs({ key }: Named): Promise<ConfigValues> {
    const spec = this.#readService(key);
    const running = this.#listReplicas(key).find(({ instance }) => instance.isRunning)?.instance;

    const read = async (entry: ConfigSpec) => {
      const index = running?.spec.configs.findIndex(({ source }) => `${source}` === `${entry.source}`) ?? -1;
      return running?.delivery.values[index] ?? this.#fetchValue(spec, entry);
    };
    return Promise.all(spec.configs.map(read));
  }

  /** Stops a service for as long as the requester runs it. Resolves with whether `up` resumes it afterwards. */
  async handOver({ key }: Named, requester: ControlClient): Promise<{ readonly resumes: boolean }> {
    this.#refuseIfHandedOver(key);
    const replicas = this.#listReplicas(key);
    const isJob = replicas.some(({ spec }) => spec.kind === 'job');
    if (isJob && replicas.some(({ isActive, status }) => isActive || status === 'waiting'))
      throw new CommandFailure(
        `${key} has not ended yet: wait for it, or end it with \`musterd stop ${key}\``,
      );

    const resumes = !isJob && replicas.some(({ status }) => status !== 'stopped');
    this.#handedOver.add(key);
    void this.#takeBack(key, requester, resumes);
    if (resumes) requester.say(`musterd: up stops ${key} while it runs in this terminal`);
    if (!isJob) await this.supervisor.stop(key, true);
    return { resumes };
  }

  /** Resolves with a `CommandFailure` if a connection was cut. */
  async shutDown(stop: Stop): Promise<CommandFailure | undefined> {
    const cut = await this.supervisor.shutDown(stop);
    this.#stopped.resolve();
    const isWhole = await this.agents.close();

    if (cut.length === 0 && isWhole) return undefined;
    const loss = cut.length > 0 ? describeCut(cut) : 'the proxy has cut connections';
    return new CommandFailure(`Everything has stopped, but ${loss}`);
  }

  /** Acts on a second Ctrl-C. */
  hurry(): void {
    this.supervisor.hurry();
    this.agents.hurry();
  }

  async #fetchValue(spec: ServiceSpec, { source }: ConfigSpec): Promise<EntryValue> {
    const { agent } = await this.agents.openAccess(spec);
    const { muster, env } = agent.registry;
    const layer = {
      name: source.at(-1) ?? '',
      ns: env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE,
      lane: spec.fields.lane,
    };

    try {
      const { body } = await send(muster, configs.get(layer, { over: source.slice(0, -1) }));
      // Nothing is known of the value's layers, so it is treated as a secret.
      return { text: body, versions: '', isTrial: false, isSecret: true };
    } catch (error) {
      throw new CommandFailure(`${spec.key} cannot read ${source.join(', ')}: ${(error as Error).message}`);
    }
  }

  async #takeBack(key: string, requester: ControlClient, resumes: boolean): Promise<void> {
    await requester.gone;
    // The program of a killed `exec` runs until its watchdog has ended it.
    if (!requester.hasFinished) await sleep(foregroundClock, 2 * DEADLINES.stop.watchdogGraceMs);
    this.#handedOver.delete(key);
    if (!resumes || this.supervisor.isShuttingDown) return;

    const say = (text: string) => this.#output.say(`musterd: ${text}`);
    try {
      await this.supervisor.restart(this.#readService(key), {}, say);
    } catch (error) {
      say((error as Error).message);
    }
  }

  /** A user in another folder with a file of the same name means that file, which this `up` would not read. */
  #refuseOtherRelease(from: string): void {
    const { file } = this.#source;
    const meant = resolveLinks(join(from, basename(file)));
    if (!meant || meant === resolveLinks(file) || findFolderOfLink(this.locate())) return;
    const advice = 'To deploy releases, start `up` in a link such as `current`, and change that link';
    throw new CommandFailure(`this \`musterd up\` runs ${resolve(file)}, and not ${meant}. ${advice}`, 2);
  }

  #refuseIfHandedOver(key: string): void {
    if (this.#handedOver.has(key))
      throw new CommandFailure(`${key} runs under \`musterd exec\`: end it there first`);
  }

  /** A service that runs is known even if the file has a mistake by now, or no longer has the service. */
  #checkKnown(key: string): void {
    if (this.#listReplicas(key).length === 0) this.#readService(key);
  }

  #listReplicas(key: string) {
    return this.supervisor.replicas.filter(({ spec }) => spec.key === key);
  }

  /** Reads a service from the file as that is now. */
  #readService(key: string): ServiceSpec {
    if (this.#keys.length > 0 && !this.#keys.includes(key))
      throw new CommandFailure(
        `this \`musterd up\` runs only ${this.#keys.join(', ')}: start ${key} with another`,
        2,
      );
    return readApplication(this.#source, [key])[0] as ServiceSpec;
  }
}

function describeRestart({ kind, replicas }: ServiceSpec): string {
  if (replicas === 0) return 'is stopped, because it has no replicas';
  return kind === 'job' ? 'has completed' : 'is restarted';
}
