/** The supervisor's `Host` on a real machine, with a real registry. */
import { assert } from '@muster/base';
import type { CallList } from '@muster/contract';
import { send } from '@muster/sdk/admin';
import { instanceIdentity } from '@muster/services';
import {
  type ChangeLock,
  type ConfigSpec,
  type ConfigSubscription,
  DEADLINES,
  type EntryValue,
  type FollowOptions,
  type Host,
  type InstanceListing,
  type Launch,
  type LocalConfigs,
  type Processes,
  type RolloutProgress,
  type Say,
  type ServiceEdge,
  type ServiceSpec,
  type SupervisorRegistry,
} from '@muster/supervisor';
import type { Access, SharedClient } from './agent.ts';
import { RegistryChangeLock } from './change-lock.ts';
import { ConfigCache, findSlot } from './config-cache.ts';
import { ConfigDelivery, checkValues } from './config-delivery.ts';
import { listMissingNames, SdkConfigSubscription } from './config-subscription.ts';
import { type LaunchContext, planLaunch } from './launch.ts';
import { createListing } from './listing.ts';
import { ProgramObserver } from './observer.ts';
import { ProgramProbe } from './probe.ts';
import { ProcessGroup, type Streams } from './program.ts';
import { readProgress, rollBack } from './rollouts.ts';
import { MachinePorts } from './sockets.ts';

/** An id has at most 128 characters, of which its random part takes nine. */
const NAME_CHARS_IN_ID = 119;

/** What differs between `run`, `up` and `exec`. */
type HostOptions = {
  readonly say: Say;
  /** Connects a service to the registry. Rejects with a `CommandFailure`. */
  openAccess(spec: ServiceSpec): Promise<Access>;
  openStreams(spec: ServiceSpec, launch: Launch): Streams;
};

export function createHost({ say, openAccess, openStreams }: HostOptions): Host {
  const registry = new SdkRegistry(openAccess, say);
  const processes: Processes = {
    start(spec, launch) {
      const access = registry.getAccess(spec);
      const folder = new ConfigDelivery(spec, describeLaunch(access, launch));
      const fault = folder.write(launch.values);

      const plan = folder.plan();
      const streams = openStreams(spec, launch);
      const program = new ProcessGroup(fault ?? plan.command, plan.env, spec.directory, streams);
      folder.pid = program.pid;

      const subject = { spec, launch, plan, program, hasSecret: () => folder.hasSecret };
      const probe = new ProgramProbe(subject, access.agent, say);
      const observer = new ProgramObserver(spec, launch.port, (timeoutMs) => probe.findTarget(timeoutMs));
      return { program, folder, probe, observer };
    },
  };
  const configs = createConfigs(registry, say);
  return { say, registry, processes, configs, ports: new MachinePorts(), createId };
}

function createConfigs(registry: SdkRegistry, say: Say): LocalConfigs {
  const cache = new ConfigCache(say);
  const locate = (spec: ServiceSpec, entry: ConfigSpec) => findSlot(registry.getAccess(spec), spec, entry);

  return {
    check: (spec, values) =>
      checkValues(spec, values, (port) => describeLaunch(registry.getAccess(spec), { id: '', port })),
    // A service whose login was refused has no access, and does not start.
    readSaved: (spec, entry) => (registry.isPrepared(spec) ? cache.read(locate(spec, entry)) : undefined),
    save: (spec, entry, value) => cache.save(locate(spec, entry), value),
  };
}

function createId({ name }: ServiceSpec): string {
  return `${name.slice(0, NAME_CHARS_IN_ID)}-${crypto.randomUUID().slice(0, 8)}`;
}

function formatIdentity({ name, fields: { lane } }: ServiceSpec, id: string): string {
  return instanceIdentity({ service: name, id, ...(lane && { lane }) });
}

function describeLaunch({ agent, ports }: Access, { id, port }: Pick<Launch, 'id' | 'port'>): LaunchContext {
  const findPort = (service: string) => ports.get(service) as number;
  return { id, port, findPort, env: agent.registry.env };
}

class SdkRegistry implements SupervisorRegistry {
  readonly #openAccess: HostOptions['openAccess'];
  readonly #accesses = new WeakMap<ServiceSpec, Access>();
  readonly #agents = new Set<SharedClient>();
  readonly #say: Say;
  /** The lines that have been said, which every replica and every change would repeat. */
  readonly #said = new Set<string>();

  constructor(openAccess: HostOptions['openAccess'], say: Say) {
    this.#say = say;
    this.#openAccess = openAccess;
  }

  async prepare(spec: ServiceSpec): Promise<void> {
    const access = await this.#openAccess(spec);
    // A placeholder that cannot be expanded must fail the command now, and not the main loop later.
    planLaunch(spec, describeLaunch(access, { id: '', port: 0 }));
    this.#accesses.set(spec, access);
    this.#agents.add(access.agent);
  }

  isPrepared(spec: ServiceSpec): boolean {
    return this.#accesses.has(spec);
  }

  getAccess(spec: ServiceSpec): Access {
    const access = this.#accesses.get(spec);
    assert(access !== undefined, 'a service is prepared before it is used');
    return access;
  }

  async isReachable(spec: ServiceSpec): Promise<boolean> {
    return this.#accesses.get(spec)?.agent.isRegistryReachable() ?? false;
  }

  /** A registry grants a lease only if it has a leader and room. */
  async takesInstances(spec: ServiceSpec): Promise<boolean> {
    const { leases } = this.#accesses.get(spec)?.agent.registry.muster ?? {};
    const lease = await leases?.grant('10s', { timeout: DEADLINES.config.registryMs }).catch(() => undefined);
    void lease?.revoke().catch(() => {});
    return lease !== undefined;
  }

  createListing(spec: ServiceSpec, id: string): InstanceListing {
    return createListing(this.#accesses.get(spec), spec, id);
  }

  async listCalls(): Promise<readonly ServiceEdge[]> {
    const options = { timeout: `${DEADLINES.stop.listCallsMs}ms`, retry: false } as const;
    const list = async ({ registry }: SharedClient) => {
      const response = await send<CallList>(registry.muster, { path: '/v1/calls' }, options).catch(
        () => undefined,
      );
      return response?.body.calls ?? [];
    };
    const lists = await Promise.all([...this.#agents].map(list));
    return lists.flat();
  }

  disconnect({ name }: ServiceSpec): void {
    for (const { registry } of this.#agents) registry.calls.forget(name);
  }

  isAwaited(spec: ServiceSpec, id: string): boolean {
    return [...this.#agents].some(({ proxy }) => proxy?.awaits(formatIdentity(spec, id)));
  }

  expectCut(spec: ServiceSpec, id: string): void {
    for (const { proxy } of this.#agents) proxy?.expectCut(formatIdentity(spec, id));
  }

  readRollout(spec: ServiceSpec): Promise<RolloutProgress | undefined> {
    return readProgress(this.#getClient(spec), spec.name, spec.fields.version);
  }

  rollBack(spec: ServiceSpec, reason: string): Promise<void> {
    return rollBack(this.#getClient(spec), spec.name, spec.fields.version, reason);
  }

  followConfig(spec: ServiceSpec, entry: ConfigSpec, following: FollowOptions): ConfigSubscription {
    const onTake = (value: EntryValue): void => {
      for (const name of listMissingNames(entry, value))
        this.#sayOnce(`the configuration ${name} does not exist, so ${spec.key} gets nothing from it`);
      following.onTake(value);
    };
    return new SdkConfigSubscription(this.getAccess(spec).agent, spec, entry, { ...following, onTake });
  }

  requestChangeLock(spec: ServiceSpec): ChangeLock {
    return new RegistryChangeLock(this.getAccess(spec).agent, spec);
  }

  #sayOnce(line: string): void {
    if (!this.#said.has(line)) this.#say(line);
    this.#said.add(line);
  }

  #getClient(spec: ServiceSpec) {
    return this.getAccess(spec).agent.registry.muster;
  }
}
