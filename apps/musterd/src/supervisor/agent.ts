/** The client and the proxy that the programs with one login share. */
import { Failure } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE, describeLanesOff, isLoopback } from '@muster/contract';
import type { ServiceProxy } from '@muster/proxy';
import { MusterError } from '@muster/sdk';
import { listLanes, send } from '@muster/sdk/admin';
import { describeForeign, endpoints } from '../client/project.ts';
import { checkPermission, describeRefusal, type OpenRegistry } from '../client/registry-client.ts';
import { addressTowards } from '../process/ports.ts';
import type { RunOptions } from './run-options.ts';

/** How long the permission check may take before the program is started anyway. */
const LOGIN_TIMEOUT_MS = 5_000;

export type Say = (text: string) => void;

/** A program that is ready to start. `ports` has the proxy's port for each of its upstreams, and under `*` that for all services. */
export type Service = RunOptions & { readonly agent: Agent; readonly ports: ReadonlyMap<string, number> };

export class Agent {
  readonly registry: OpenRegistry;
  readonly #say: Say;
  readonly #isShared: boolean;
  /** A port stays open, so that the instances of a service share it across restarts. */
  readonly #ports = new Map<string, Promise<number>>();
  #proxy: Promise<ServiceProxy> | undefined;

  /** If the agent `isShared` by several services, it reports which of them has made a call. */
  constructor(registry: OpenRegistry, say: Say, isShared = false) {
    this.registry = registry;
    this.#say = say;
    this.#isShared = isShared;
  }

  loadProxy(): Promise<ServiceProxy> {
    const { muster, calls } = this.registry;
    return (this.#proxy ??= import('@muster/proxy').then(
      ({ ServiceProxy }) => new ServiceProxy({ muster, calls, warn: this.#say }),
    ));
  }

  /** Checks that a program may register, and opens the ports through which it calls services. Rejects with a `Failure`. */
  async prepare(options: RunOptions): Promise<Service> {
    if (options.register !== false) await this.#checkAccess(options);
    const ports = new Map<string, number>();
    for (const { service, port } of options.upstreams) {
      if (port === options.port)
        throw new Failure(`--upstream ${service}: port ${port} is the program's own`, 2);
      ports.set(service, await this.#listen(options.name, port, service));
    }
    if (options.setsProxy) ports.set('*', await this.#listen(options.name, 0));
    return { ...options, agent: this, ports };
  }

  /** Returns this machine's addresses on the routes to the members that answer. Loopback addresses come last. */
  async resolveAddresses(): Promise<readonly string[]> {
    if (describeForeign(this.registry)) return [];
    const found = await Promise.all(endpoints(this.registry).map(addressTowards));
    const addresses = new Set(found.filter((address) => address !== undefined));
    return [...addresses].sort((a, b) => Number(isLoopback(a)) - Number(isLoopback(b)));
  }

  /** Resolves if no member accepts a connection now, and otherwise never. A wait for the registry races with it. */
  async awaitAbsence(): Promise<void> {
    if ((await this.resolveAddresses()).length > 0) await new Promise(() => {});
  }

  async close(): Promise<void> {
    await (await this.#proxy)?.close();
    await this.registry.muster.close();
  }

  #listen(name: string, port: number, service?: string): Promise<number> {
    const key = `${port || name} ${service}`;
    const listen = (proxy: ServiceProxy) =>
      proxy.listen('127.0.0.1', port, service, this.#isShared ? name : undefined);
    const fail = (error: Error) => {
      this.#ports.delete(key);
      throw new Failure(error.message);
    };
    if (!this.#ports.has(key)) this.#ports.set(key, this.loadProxy().then(listen).catch(fail));
    return this.#ports.get(key) as Promise<number>;
  }

  /** Fails if the registry refuses the login, the permission, the certificate or the lane. */
  async #checkAccess({ name, fields }: RunOptions): Promise<void> {
    if ((await this.resolveAddresses()).length === 0) return;
    const { muster, env } = this.registry;
    try {
      await checkPermission(this.registry, name, 'readwrite', LOGIN_TIMEOUT_MS);
      if (fields.lane && !(await send(muster, listLanes(), { timeout: LOGIN_TIMEOUT_MS })).body.allowed)
        throw new MusterError(
          'PERMISSION_DENIED',
          describeLanesOff(env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE),
        );
    } catch (error) {
      const refusal = await describeRefusal(error, name, 'readwrite', env);
      if (refusal !== undefined)
        throw new Failure(`${name} was not started, because it cannot be registered: ${refusal}`);
    }
  }
}
