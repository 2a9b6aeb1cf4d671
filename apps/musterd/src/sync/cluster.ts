/** The source for `musterd sync cluster`: another Muster's own instances, from one subscription. */
import { sleep } from '@muster/base';
import {
  type Instance,
  instanceIdentity,
  isServing,
  LOCAL_CLUSTER,
  type ServiceEvent,
  type StatusResource,
} from '@muster/contract';
import { type Client, MusterError } from '@muster/sdk';
import { send } from '@muster/sdk/admin';
import {
  nodeClock,
  type Position,
  SERVICE_SHAPE,
  type SessionBatch,
  SOCKET_CONTEXTS,
  type SocketContext,
  Subscription,
} from '@muster/sdk/subscription';
import { Drains } from './drains.ts';
import { IMPORTED_FIELDS, type Sink, type Source, type SourceInstance } from './source.ts';

/**
 * Attempts to connect begin at this pace and overlap, so that none which a cut link has swallowed delays the first after it. Wrong
 * passwords would slow the logins of others.
 */
const PACE_MS = { unreachable: 1000, refused: 5000 };

type ClusterOptions = {
  /** The client of the local registry. */
  readonly muster: Client;
  /** Returns a new client of the other cluster. */
  readonly connect: () => Client;
  readonly ns: string;
  /** Default: all. */
  readonly services?: readonly string[] | undefined;
  /** The URL at which all instances are called, in which `{service}` stands for their name. Default: their own. */
  readonly via?: string | undefined;
};

export const createClusterSource = (options: ClusterOptions): Source => ({
  kind: 'cluster',
  async run(sink, signal) {
    const { body } = await send<StatusResource>(options.muster, { path: '/v1/status' }, { signal });
    await new Follower(options, body, sink, signal).run();
  },
});

type Attempt = Pick<SocketContext, 'connection'> & { close(): void };

/** The SDK's own diagnoses would name the variables of the local registry. */
function describeFailure({ lastFailure }: Attempt['connection'], cause: string): string {
  const { endpoint = '', unreachable, opened, isLate } = lastFailure ?? {};
  const text = `${endpoint}: ${unreachable?.message ?? cause}`;
  if (unreachable?.message.includes('certificate'))
    return `${text}: check --from-cacert, --from-cert and --from-key`;
  if (unreachable || opened || isLate) return text;
  return endpoint.startsWith('https:')
    ? `${text}: if it asks for a certificate, give --from-cert and --from-key`
    : `${text}: if it has TLS, begin --from with https://`;
}

class Follower {
  readonly #options: ClusterOptions;
  readonly #local: StatusResource;
  readonly #sink: Sink;
  readonly #signal: AbortSignal;
  readonly #drains: Drains;
  readonly #attempts = new Set<Attempt>();
  /** The translated instances at `#position`, by their identities. */
  readonly #known = new Map<string, SourceInstance>();
  #position: Position | undefined;
  #store = '';
  #current: Attempt | undefined;
  #paceMs = PACE_MS.unreachable;
  #isItself = false;

  constructor(options: ClusterOptions, local: StatusResource, sink: Sink, signal: AbortSignal) {
    this.#options = options;
    this.#local = local;
    this.#sink = sink;
    this.#signal = signal;
    this.#drains = new Drains({
      muster: options.muster,
      signal,
      flush: () => sink.flush(),
      onChange: () => this.#report(),
    });
  }

  async run(): Promise<void> {
    try {
      for (; !this.#signal.aborted; await sleep(nodeClock, this.#paceMs, this.#signal)) {
        if (this.#isItself)
          throw new MusterError(
            'CONFLICT',
            '--from names the local registry: give the other cluster there, and this one in MUSTER_ENDPOINTS',
          );
        if (!this.#current) this.#connect();
      }
    } finally {
      for (const attempt of this.#attempts) attempt.close();
    }
  }

  #connect(): void {
    const { ns, connect } = this.#options;
    const client = connect();
    const { connection } = SOCKET_CONTEXTS.get(client) as SocketContext;
    const close = () => {
      this.#attempts.delete(attempt);
      if (this.#current === attempt) this.#current = undefined;
      // The connection may be in the middle of a change of its state.
      queueMicrotask(() => void client.close());
    };
    const attempt = { connection, close };
    const fail = (cause: string, status = connection.lastFailure?.problem?.status) => {
      if (!this.#attempts.has(attempt)) return;
      close();
      const state = status === 401 || status === 403 ? 'refused' : 'unreachable';
      const remedy = `: give --from-user, --from-token-file or --from-cert of a user who may read all services in ${ns}`;
      this.#paceMs = PACE_MS[state];
      this.#sink.fail(state, state === 'refused' ? cause + remedy : cause);
    };
    this.#attempts.add(attempt);
    connection.onStatus((status) => {
      if (status.state === 'backoff') fail(describeFailure(connection, status.cause));
      if (status.state !== 'open' || !this.#attempts.has(attempt)) return;
      // In front of etcd the epoch is the cluster's id, which two clusters may share.
      this.#isItself = status.epoch === this.#local.epoch && status.epoch !== this.#local.clusterId;
      if (this.#isItself) return close();
      for (const other of this.#attempts) if (other !== attempt) other.close();
      [this.#current, this.#paceMs] = [attempt, PACE_MS.unreachable];
      this.#report();
    });
    const selection = { service: { name: '*', ns, cluster: LOCAL_CLUSTER, calls: true } };
    const subscription = new Subscription<Instance, ServiceEvent>(
      {
        connection,
        clock: nodeClock,
        selection,
        shape: SERVICE_SHAPE,
        from: this.#position,
        snapshot: true,
        keepItems: false,
      },
      {
        onBatch: (batch) => {
          if (this.#current !== attempt) return;
          this.#apply(batch);
          subscription.consumed(batch);
        },
        onBookmark: (at) => {
          if (this.#current === attempt) this.#position = at;
        },
        onStatus: (_, cause) => cause !== undefined && fail(cause),
        onFailed: ({ message, status }) => fail(message, status),
      },
    );
  }

  /** The frame precedes the acknowledgement of the changes that it is about. */
  #report(): void {
    this.#current?.connection
      .link()
      ?.send({ t: 'sync', cluster: this.#local.clusterId, services: this.#drains.services });
  }

  #apply({ at, changes, synced, keys }: SessionBatch<Instance>): void {
    const last = this.#position;
    const listed = keys && new Set(keys);
    const missing = listed ? [...this.#known.keys()].filter((identity) => !listed.has(identity)) : [];
    const changed = new Set<string>();
    for (const change of [
      ...changes,
      ...missing.map((identity) => ({ type: 'delete', identity }) as const),
    ]) {
      const identity = change.type === 'put' ? instanceIdentity(change.item) : change.identity;
      const [before, after] = [
        this.#known.get(identity),
        change.type === 'put' && this.#translate(change.item),
      ];
      if (after) this.#known.set(identity, after);
      else this.#known.delete(identity);
      if (!synced && after) this.#sink.put(after);
      else if (!synced && before) this.#sink.delete(before);
      // No drain waits for a change after which an instance gets calls.
      const leaving = after ? !isServing(after) && after : before;
      if (leaving) changed.add(leaving.service);
    }
    // etcd has no epoch, but its revision goes back when it is wiped or restored.
    const isSameStore = last?.epoch === at.epoch && last.rev <= at.rev;
    if (!isSameStore) this.#store = last?.epoch === at.epoch ? `${at.epoch} after ${last.rev}` : at.epoch;
    if (synced) this.#sink.replace(this.#known.values(), this.#store);
    this.#position = at;
    this.#drains.add(changed, isSameStore ? last.rev : 0, at.rev);
  }

  #translate(instance: Instance): SourceInstance | undefined {
    const { services, via } = this.#options;
    const { service, id, url = '', malformed } = instance;
    if (services && !services.includes(service)) return undefined;
    const skip = (why: string) => void this.#sink.warn(`${service}/${id} is skipped: ${why}`);
    if (malformed) return skip('its value is not an instance document');
    const copy = Object.fromEntries(
      IMPORTED_FIELDS.flatMap((name) => (name in instance ? [[name, instance[name]]] : [])),
    ) as SourceInstance;
    if (via === undefined) return copy;
    const { address, port, ...description } = copy;
    const edge = via.replaceAll('{service}', service);
    const isGrpc = /^(grpcs?|h2c):/i.test(url);
    if (/^http/.test(edge) && !isGrpc && !/^(http|ws)s?:/i.test(url))
      return skip(`${url || 'it'} cannot be called over HTTP at --via`);
    return { ...description, url: isGrpc ? edge.replace(/^http/, 'grpc') : edge };
  }
}
