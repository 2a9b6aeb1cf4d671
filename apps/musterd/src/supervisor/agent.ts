import { orElse, waitAtMost } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE, isLoopback } from '@muster/contract';
import { ServiceProxy } from '@muster/proxy';
import { MusterError } from '@muster/sdk';
import { listLanes, send } from '@muster/sdk/admin';
import { foregroundClock } from '@muster/sdk/node-clock';
import { runningFor } from '@muster/sdk/project';
import { describeLanesOff } from '@muster/services';
import { DEADLINES, type Say, type ServiceSpec, takesCalls } from '@muster/supervisor';
import type { OpenRegistry } from '../client/open-registry.ts';
import { describeForeign, endpoints } from '../client/project.ts';
import { checkPermission, describeRefusal } from '../client/registry-client.ts';
import { addressTowards } from '../process/ports.ts';
import { ALL_SERVICES, type ProxyPorts } from './launch.ts';

/** How long the permission check may take before the program is started anyway. */
const LOGIN_TIMEOUT_MS = 5_000;

/** What connects one service to the registry and to other services. */
export type Access = {
  readonly agent: SharedClient;
  /** The ports through which the service calls others. */
  readonly ports: ProxyPorts;
  /** Whether the login may register the service. A worker or a job also runs without that permission. */
  readonly mayRegister: boolean;
  /** Whether a registry has answered while the project's own was off, such as the end of a tunnel. */
  readonly hasMetOtherRegistry: boolean;
};

type AgentOptions = {
  /** Whether several services share the agent, which then reports which of them has made a call. */
  readonly isShared?: boolean;
  /** The foreign origins whose pages may use the proxy. */
  readonly origins?: readonly string[];
};

/** The working directory may have been deleted. */
export function isOwnRegistryRunning(): boolean {
  return orElse(() => runningFor(), undefined) !== undefined;
}

/** The client and the proxy that the programs with one login share. */
export class SharedClient {
  readonly registry: OpenRegistry;
  readonly #say: Say;
  readonly #isShared: boolean;
  readonly #origins: readonly string[];
  /** A port stays open, so that the instances of a service share it across restarts. */
  readonly #ports = new Map<string, Promise<number>>();
  #proxy: ServiceProxy | undefined;

  constructor(registry: OpenRegistry, say: Say, { isShared = false, origins = [] }: AgentOptions = {}) {
    this.registry = registry;
    this.#say = say;
    this.#isShared = isShared;
    this.#origins = origins;
  }

  /** The proxy is created when it is first needed. Its code is loaded from the start, since an upgrade may replace the files. */
  get proxy(): ServiceProxy {
    const { muster, calls } = this.registry;
    return (this.#proxy ??= new ServiceProxy({ muster, calls, warn: this.#say, origins: this.#origins }));
  }

  /** Checks that a service may register, and opens the ports through which it calls others. Rejects with a `CommandFailure`. */
  async prepare(spec: ServiceSpec): Promise<Access> {
    const isReachable = await this.isRegistryReachable();
    const hasMetOtherRegistry = isReachable && !isOwnRegistryRunning();
    const refusal = isReachable ? await this.#findRefusal(spec) : undefined;
    if (refusal !== undefined && takesCalls(spec)) {
      // `up` says itself what follows from the refusal.
      const subject = this.#isShared ? spec.name : `${spec.name} was not started, because it`;
      throw new CommandFailure(`${subject} cannot be registered: ${refusal}`);
    }

    const ports = new Map<string, number>();
    for (const { service, port } of spec.upstreams) {
      if (port === spec.port)
        throw new CommandFailure(`--upstream ${service}: port ${port} is the program's own`, 2);
      ports.set(service, await this.#findPort(spec.name, port, service));
    }
    if (spec.setsProxy) ports.set(ALL_SERVICES, await this.#findPort(spec.name, 0));
    return { agent: this, ports, mayRegister: refusal === undefined, hasMetOtherRegistry };
  }

  /** Returns this machine's addresses on the routes to the members that answer. Loopback addresses come last. */
  async resolveAddresses(): Promise<readonly string[]> {
    if (describeForeign(this.registry)) return [];
    const found = await Promise.all(endpoints(this.registry).map(addressTowards));
    const addresses = new Set(found.filter((address) => address !== undefined));
    return [...addresses].sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)));
  }

  async isRegistryReachable(): Promise<boolean> {
    const addresses = await this.resolveAddresses();
    return addresses.length > 0;
  }

  /** Lets the proxy pass on what it has accepted, and closes the client. Resolves with false if the proxy has cut a connection. */
  async close(): Promise<boolean> {
    const isWhole = (await this.#proxy?.close()) ?? true;
    await waitAtMost(foregroundClock, DEADLINES.stop.hurriedRegistryMs, this.registry.muster.close());
    return isWhole;
  }

  /** Acts on a second Ctrl-C: the proxy waits no longer than the programs may take. */
  hurry(): void {
    setTimeout(() => this.#proxy?.cut(), DEADLINES.stop.hurriedGraceMs).unref();
  }

  /** Returns the port by which `caller` reaches `service`, or all services. It opens that port the first time. */
  #findPort(caller: string, port: number, service?: string): Promise<number> {
    const key = `${port || caller} ${service}`;
    const opened = this.#ports.get(key) ?? this.#openPort(caller, port, service);
    this.#ports.set(key, opened);
    opened.catch(() => this.#ports.delete(key));
    return opened;
  }

  async #openPort(caller: string, port: number, service: string | undefined): Promise<number> {
    try {
      return await this.proxy.listen('127.0.0.1', port, service, this.#isShared ? caller : undefined);
    } catch (error) {
      throw new CommandFailure((error as Error).message);
    }
  }

  /** Returns advice if the registry refuses the login, the permission, the certificate or the lane. */
  async #findRefusal({ name, fields }: ServiceSpec): Promise<string | undefined> {
    try {
      await checkPermission(this.registry, name, 'readwrite', LOGIN_TIMEOUT_MS);
      if (fields.lane) await this.#checkLanesAllowed();
      return undefined;
    } catch (error) {
      return describeRefusal(error, name, 'readwrite', this.registry.env);
    }
  }

  async #checkLanesAllowed(): Promise<void> {
    const { muster, env } = this.registry;
    const { body } = await send(muster, listLanes(), { timeout: `${LOGIN_TIMEOUT_MS}ms` });
    if (!body.allowed)
      throw new MusterError('PERMISSION_DENIED', describeLanesOff(env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE));
  }
}
