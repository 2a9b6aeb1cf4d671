import { get } from 'node:http';
import { goDurationMs, utf8, utf8Text } from '@muster/base';
import { DEFAULT_NAMESPACE, type InstancePut, KvError } from '@muster/contract';
import { createLogger } from '@muster/daemon/logger';
import type { EtcdCallOptions, RequestOp } from '@muster/kv';
import type { LocalApi } from '@muster/member';
import { instanceOfKey, servicesPrefix } from '@muster/services';
import { type Server, startServer } from '../compose/server.ts';
import { readCommandLine } from '../config/command-line.ts';
import { buildConfig } from '../config/config.ts';
import { type HeldPort, holdPort } from './held-port.ts';
import { memoryStorage } from './memory-storage.ts';

type Description = Omit<InstancePut, 'ttl' | 'leaseId'> & { readonly ttl?: number | string };

/** Internal calls need no login, even if a test has enabled authentication. */
const INTERNAL = { internal: true };
const REGISTRATIONS = { key: utf8('/muster/'), rangeEnd: utf8('/muster0'), keysOnly: true };
const SHOWN_MAX = 20;

/** An in-memory member that tests can manipulate. `@muster/test` documents its methods. */
export class TestMember {
  readonly url: string;
  readonly #storage = memoryStorage();
  #server: Server | undefined;
  /** Reserves the port while the member is not listening. */
  #port: HeldPort;
  /** Set while clients are cut off. It reopens the port. */
  #resume: (() => Promise<void>) | undefined;
  /** These instances count as crashed, even if their programs still run. */
  readonly #crashed = new Set<string>();

  private constructor(port: HeldPort) {
    this.#port = port;
    this.url = `http://127.0.0.1:${port.port}`;
  }

  static async start(): Promise<TestMember> {
    const member = new TestMember(await holdPort());
    await member.#start();
    return member;
  }

  async register(instance: string, { ttl = '1h', ...description }: Description): Promise<void> {
    const { api } = this.#running;
    const key = toInstanceKey(instance);
    const { url, address, port } = description;
    if (url === undefined && (address === undefined || port === undefined)) {
      throw new Error(`register: ${instance} needs a url, or an address and a port, where it is called`);
    }
    const ttlSeconds = Math.ceil(toMilliseconds('ttl', ttl) / 1000);
    const { id: lease } = await api.leaseGrant({ id: 0n, ttlSeconds }, INTERNAL);
    const value = utf8(JSON.stringify({ status: 'up', ...description, ttl: ttlSeconds }));
    await api.put({ key: utf8(key), value, lease }, INTERNAL);
  }

  /** Waits up to a second until the callers of the instance's service have seen its latest change. */
  async waitForObservers(instance: string): Promise<void> {
    // Nobody can be told while clients are cut off.
    if (this.#resume !== undefined) return;
    const [, service = '', ns = DEFAULT_NAMESPACE] = instance.split('/').reverse();
    const query = new URLSearchParams({ ns, wait: '1s' });
    const url = `${this.url}/v1/services/${encodeURIComponent(service)}/observers?${query}`;
    await new Promise((resolve, reject) => {
      get(url, { agent: false }, (response) => response.resume().once('close', resolve)).once(
        'error',
        reject,
      );
    });
  }

  async expire(instance: string): Promise<void> {
    const { api } = this.#running;
    const { kvs } = await api.range(REGISTRATIONS, INTERNAL);
    const leases = new Map<string, bigint>();
    for (const { key, lease } of kvs) {
      const name = parseInstanceName(utf8Text(key));
      if (name !== undefined) leases.set(name, lease);
    }
    const id = leases.get(instance);
    if (id === undefined) throw new Error(`expire: no instance ${instance}; ${listed([...leases.keys()])}`);
    if (id === 0n) throw new Error(`expire: ${instance} has no lease that could end; delete its key instead`);
    for (const [name, lease] of leases) if (lease === id) this.#crashed.add(name);
    await api.leaseRevoke({ id }, INTERNAL);
  }

  async advance(time: number | string): Promise<void> {
    const { api, member } = this.#running;
    const over = member.lessor.skip(toMilliseconds('advance', time));
    // The member may have revoked some of them already.
    await Promise.allSettled(over.map((id) => api.leaseRevoke({ id }, INTERNAL)));
  }

  async cut(): Promise<void> {
    if (this.#resume !== undefined) return;
    this.#resume = this.#running.port.suspend();
    this.#port = await holdPort(this.#port.port);
  }

  async heal(): Promise<void> {
    this.#crashed.clear();
    const resume = this.#resume;
    this.#resume = undefined;
    await resume?.();
    this.#port.release();
  }

  async compact(): Promise<void> {
    const { api, member } = this.#running;
    const { currentRevision: revision, compactRevision } = member.machine;
    if (revision > compactRevision) await api.compact({ revision, physical: true }, INTERNAL);
  }

  async restart(): Promise<void> {
    await this.#stop();
    await this.#start();
  }

  async close(): Promise<void> {
    await this.#stop();
    this.#port.release();
  }

  get #running(): Server {
    if (this.#server === undefined) throw new Error('the registry does not run: it could not start again');
    return this.#server;
  }

  async #start(): Promise<void> {
    const flags = [`--listen-client-urls=${this.url}`, `--advertise-client-urls=${this.url}`];
    this.#server = await startServer({
      // There are no other members to listen to.
      config: { ...buildConfig(readCommandLine(flags, {})), listenPeerUrls: [] },
      logger: createLogger({ level: 'error', format: 'console', outputs: ['stderr'] }),
      openStorage: this.#storage,
      // Throwing ends the worker thread, which the test notices.
      onFatal: (error) =>
        void setImmediate(() => {
          throw error;
        }),
      onRemoved: () => {},
    });
    this.#keepOut(this.#server.api);
    this.#port.release();
    await this.#server.serving();
  }

  /** Refuses registrations of crashed instances, whose programs would otherwise register again. */
  #keepOut(api: LocalApi): void {
    const check = (writes: readonly RequestOp[], options: EtcdCallOptions | undefined): void => {
      for (const op of options?.internal ? [] : writes) {
        const name = op.type === 'put' ? parseInstanceName(utf8Text(op.put.key)) : undefined;
        if (name === undefined || !this.#crashed.has(name)) continue;
        throw new KvError('CONFLICT', {
          detail: `the test had ${name} crash: it is out until muster.heal()`,
        });
      }
    };
    const { txn, leaseTxn } = api;
    api.txn = async (request, options) => {
      check(request.success, options);
      return txn(request, options);
    };
    api.leaseTxn = async (request, options) => {
      check(request.writes, options);
      return leaseTxn(request, options);
    };
  }

  /** Cuts clients off without notice, as a crash would. */
  async #stop(): Promise<void> {
    const server = this.#running;
    await this.cut();
    this.#resume = undefined;
    this.#server = undefined;
    await server.stop();
  }
}

function parseInstanceName(key: string): string | undefined {
  const instance = instanceOfKey(key);
  if (instance === undefined) return undefined;
  const { namespace, service, id } = instance;
  return `${namespace === DEFAULT_NAMESPACE ? '' : `${namespace}/`}${service}/${id}`;
}

function toInstanceKey(instance: string): string {
  const [id, service, namespace = DEFAULT_NAMESPACE, ...more] = instance.split('/').reverse();
  if (id && service && namespace && more.length === 0) return `${servicesPrefix(namespace, service)}${id}`;
  throw new Error(
    `register: expected the names of a service and an instance, such as orders/o1; got ${instance}`,
  );
}

function listed(instances: readonly string[]): string {
  if (instances.length === 0) return 'none is registered';
  const more = instances.length - SHOWN_MAX;
  return `registered are ${instances.slice(0, SHOWN_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Refuses a bare number as the SDK does, because JavaScript reads it as milliseconds and REST as seconds. */
function toMilliseconds(what: string, time: number | string): number {
  const ms = goDurationMs(String(time));
  if (ms !== undefined && ms >= 0) return ms;
  throw new Error(
    `${what}: expected a time with its unit, such as '500ms', '30s' or '2m'; got ${JSON.stringify(time)}`,
  );
}
