import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { type ConfigSelection, DEFAULT_NAMESPACE } from '@muster/contract';
import type { Client } from '../../client.ts';
import { type LiveConfig, parseConfigArguments } from '../../config/live-config.ts';
import type { Logger, Off } from '../../core/events.ts';
import { CONFIG_INSTANCES_MAX } from '../../core/limits.ts';
import type { StandardSchema } from '../../kv/codec.ts';
import type { Registration } from '../../services/services.ts';
import type { Endpoints } from '../../transport/endpoints.ts';
import { SOCKET_CONTEXTS, type SocketContext } from '../../watch/socket-context.ts';
import type { UncountedServer } from '../answers/uncounted-server.ts';
import type { CacheFile } from '../discovery/cache-file.ts';
import { beforeEnd, SIGNALS } from '../process/shutdown-hooks.ts';
import { findUncountedServer } from '../registration/own-answers.ts';
import { ProgramReader } from './reader.ts';
import { SavedConfig } from './saved-config.ts';

type Options = {
  readonly client: Pick<Client, 'kv'>;
  readonly endpoints: Endpoints;
  readonly lane: string | undefined;
  readonly logger: Logger;
  readonly cache: CacheFile | undefined;
};

type Reader = Pick<ProgramReader<unknown>, 'renew' | 'close'>;

type Instance = { readonly service: string; readonly id: string };

/** A program that ends with one of these statuses has finished, or has obeyed SIGINT or SIGTERM. Any other is a crash. */
const ORDERLY_STATUSES = [0, 130, 143];

/** The sockets of the clients that have readers. One listener serves them all, because Node warns of more than ten. */
const contexts = new Set<SocketContext>();

function leaveAtExit(status: number): void {
  if (ORDERLY_STATUSES.includes(status)) for (const { connection } of contexts) connection.link()?.close();
}

/** The readers of one client. They share its id and its instances, so that a trial gives the process all of a change or none. */
export class ConfigReaders {
  readonly #options: Options;
  readonly #context: SocketContext;
  readonly #id = createReaderId();
  /** The readers by their id and names, which is how a server tells them apart. */
  readonly #readers = new Map<string, Reader>();
  readonly #registered = new Set<Instance>();
  /** The servers of those instances that report no answers. */
  readonly #uncounted = new Map<Instance, UncountedServer>();
  readonly #supervised: Instance | undefined;
  #offShutdown: Off | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#context = SOCKET_CONTEXTS.get(options.client) as SocketContext;
    this.#supervised = findSupervisedInstance(this.#context.namespace, options.lane);
  }

  async follow<T>(given: string | readonly string[], schema?: StandardSchema<T>): Promise<LiveConfig<T>> {
    const { client, endpoints, lane, logger, cache: file } = this.#options;
    const { connection, namespace: ns, slowCalls } = this.#context;
    const names = parseConfigArguments(given, schema);
    const selection: ConfigSelection = { names, ...(ns && { ns }), ...(lane && { lane }) };
    const cache = file && new SavedConfig(file, endpoints, selection);
    const saved = cache && (await cache.load());

    // Two parts of a program may follow the same names with schemas of their own.
    let id = this.#id;
    for (let count = 2; this.#readers.has(`${id} ${names}`); count++) id = `${this.#id}.${count}`;
    const key = `${id} ${names}`;
    const select = () => ({ ...selection, reader: { id, instances: this.#listInstances() } });
    const onClosed = () => this.#remove(key);
    const isUncounted = () => [...this.#uncounted.values()].some((server) => server.isBusy);
    const options = { client, connection, logger, schema, select, isUncounted, cache, saved, onClosed };
    const reader = new ProgramReader(options);
    this.#add(key, reader);
    for (const server of this.#uncounted.values()) server.watch();
    return slowCalls?.track(`config(${names})`, reader.started) ?? reader.started;
  }

  /** Names an instance in the readers' subscriptions for as long as it is registered. */
  addInstance(registration: Pick<Registration, 'name' | 'id' | 'state' | 'on'>): void {
    if (registration.state === 'gone') return;
    const instance = { service: registration.name, id: registration.id };
    this.#changeInstances(() => this.#registered.add(instance));

    const uncounted = findUncountedServer(registration);
    if (uncounted) this.#uncounted.set(instance, uncounted);
    if (this.#readers.size > 0) uncounted?.watch();

    registration.on('state', ({ state }) => {
      if (state !== 'gone') return;
      this.#uncounted.delete(instance);
      this.#changeInstances(() => this.#registered.delete(instance));
    });
  }

  /** Makes all readers leave. */
  close(): void {
    for (const reader of [...this.#readers.values()]) reader.close();
  }

  #changeInstances(change: () => void): void {
    const before = JSON.stringify(this.#listInstances());
    change();
    if (JSON.stringify(this.#listInstances()) === before) return;
    for (const reader of this.#readers.values()) reader.renew();
  }

  /** It runs at every registration, so it looks only at the instances that it returns. */
  #listInstances(): readonly Instance[] {
    const distinct = new Map<string, Instance>();
    const add = (instance: Instance) => distinct.set(`${instance.service}/${instance.id}`, instance);
    if (this.#supervised) add(this.#supervised);
    for (const instance of this.#registered) {
      if (distinct.size === CONFIG_INSTANCES_MAX) break;
      add(instance);
    }
    return [...distinct.values()];
  }

  #add(key: string, reader: Reader): void {
    if (this.#readers.set(key, reader).size > 1) return;
    if (contexts.add(this.#context).size === 1) process.on('exit', leaveAtExit);
    this.#offShutdown = beforeEnd(SIGNALS, async () => {
      this.close();
      // The frames of one iteration of the event loop leave together, at its end.
      await setImmediate();
    });
  }

  #remove(key: string): void {
    this.#readers.delete(key);
    if (this.#readers.size > 0) return;
    this.#offShutdown?.();
    contexts.delete(this.#context);
    if (contexts.size === 0) process.off('exit', leaveAtExit);
  }
}

/** Returns a new id by which a person can find the process. */
function createReaderId(): string {
  const host = hostname().replace(/[^A-Za-z0-9.-]|^[.-]+/g, '');
  return `${host.slice(0, 63) || 'host'}:${process.pid}:${randomBytes(4).toString('hex')}`;
}

/** Returns the instance that `musterd run` has registered for this program, unless the client reads another namespace or lane. */
function findSupervisedInstance(ns = DEFAULT_NAMESPACE, lane: string | undefined): Instance | undefined {
  const { MUSTER_INSTANCE = '', MUSTER_NAMESPACE, MUSTER_LANE } = process.env;
  const [, service, id] = /^([a-z\d][\w.-]{0,127})\/([a-z\d][\w.:@-]{0,127})$/i.exec(MUSTER_INSTANCE) ?? [];
  const isHere = ns === (MUSTER_NAMESPACE || DEFAULT_NAMESPACE) && lane === (MUSTER_LANE || undefined);
  return service && id && isHere ? { service, id } : undefined;
}
