/** The source for `musterd sync cluster`: another Muster's own instances, from one subscription. */
import { sleep } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import {
  type Instance,
  isLocal,
  LOCAL_CLUSTER,
  type ServiceEvent,
  type StatusResource,
} from '@muster/contract';
import { type Client, connect, MusterError } from '@muster/sdk';
import { send } from '@muster/sdk/admin';
import {
  createTlsReader,
  nodeClock,
  type Position,
  readAuth,
  SERVICE_SHAPE,
  type SessionBatch,
  SOCKET_CONTEXTS,
  type SocketContext,
  WatchSubscription,
} from '@muster/sdk/subscription';
import { hasAddress, INSTANCE_FIELDS, instanceIdentity, isServing, NAME_FIELDS } from '@muster/services';
import { formatClientName } from '../../client/registry-client.ts';
import { ImportedDrains } from './drains.ts';
import {
  describeText,
  IMPORTED_FIELDS,
  type ImportSource,
  type Sink,
  type SourceCommand,
  type SourceInstance,
  type SourceInvocation,
} from './source.ts';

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
  /** Whether the other cluster is on this machine, so that its loopback addresses mean the same here. */
  readonly isSameHost: boolean;
};

/** Each of these fields is a flag such as --from-user, and a variable such as MUSTER_FROM_USER. */
const LOGIN_FIELDS = {
  'from-user': describeText('The user in that cluster. Its password is in MUSTER_FROM_PASSWORD.'),
  'from-password-file': describeText('The password is in this file instead.'),
  'from-token-file': describeText('The file of a token for that cluster.'),
  'from-cacert': describeText("The file of the authority that signed that cluster's certificate."),
  'from-cert': describeText('The file of a certificate for that cluster.'),
  'from-key': describeText("The file of that certificate's key."),
};

export const CLUSTER: SourceCommand = {
  usage: '--from URL --name NAME',
  summary: "Imports another Muster's own instances, which callers here use as a fallback",
  fields: {
    from: describeText("The URLs of that cluster's members or gateways, with commas between them."),
    service: {
      ...NAME_FIELDS.name,
      type: 'words',
      accepts: (names) => (names as string[]).every(NAME_FIELDS.name.accepts),
      help: 'Imports only this service. Repeat the flag for more.',
    },
    via: {
      ...INSTANCE_FIELDS.url,
      accepts: (url) => INSTANCE_FIELDS.url.accepts(String(url).replaceAll('{service}', 'service')),
      help: "Callers reach all instances at this URL, such as an edge proxy's. {service} stands for their service.",
    },
    ...LOGIN_FIELDS,
  },
  required: ['from', 'name'],
  open: openCluster,
};

/** The login for the local registry must never go to the other cluster, so the other cluster's login has variables of its own. */
function openCluster({ muster, ns, values }: SourceInvocation): ImportSource {
  const env: Record<string, string | undefined> = {};
  for (const flag of [...Object.keys(LOGIN_FIELDS), 'from-password', 'from-token']) {
    const variable = `MUSTER_${flag.toUpperCase().replaceAll('-', '_')}`;
    env[variable.replace('FROM_', '')] = (values[flag] as string | undefined) ?? process.env[variable];
  }
  const {
    from: endpoints,
    service: services,
    via,
  } = values as { from: string; service?: string[]; via?: string };
  const urls = endpoints.split(',').map((url) => (url.includes('://') ? url : `http://${url}`));
  const options = {
    endpoints,
    namespace: ns,
    clientName: formatClientName('sync'),
    logger: { info() {}, warn() {} },
  };
  try {
    const auth = readAuth(env);
    const readTls = createTlsReader(env);
    const open = () => connect({ ...options, tls: readTls(), ...(auth && { auth }) });
    // A mistake must show now, and not when this copy is elected.
    void open().close();
    return {
      async run(sink, signal) {
        const { body } = await send<StatusResource>(muster, { path: '/v1/status' }, { signal });
        const following = { muster, connect: open, ns, services, via, isSameHost: urls.every(isLocal) };
        await new ClusterReflector(following, body, sink, signal).run();
      },
    };
  } catch (error) {
    throw new CommandFailure(
      (error as Error).message.replaceAll('MUSTER_', 'MUSTER_FROM_').replace(/^endpoints/, '--from'),
      2,
    );
  }
}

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

class ClusterReflector {
  readonly #options: ClusterOptions;
  readonly #local: StatusResource;
  readonly #sink: Sink;
  readonly #signal: AbortSignal;
  readonly #drains: ImportedDrains;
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
    this.#drains = new ImportedDrains({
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
    const { ns } = this.#options;
    const client = this.#options.connect();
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
      this.#current = attempt;
      this.#paceMs = PACE_MS.unreachable;
      this.#report();
    });
    const selection = { service: { name: '*', ns, cluster: LOCAL_CLUSTER, calls: true } };
    const subscription = new WatchSubscription<Instance, ServiceEvent>(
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
      const before = this.#known.get(identity);
      const after = change.type === 'put' && this.#translate(change.item);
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
    const { services, via, isSameHost } = this.#options;
    const { service, id, url = '', malformed } = instance;
    if (services && !services.includes(service)) return undefined;
    const skip = (why: string) => void this.#sink.warn(`${service}/${id} is skipped: ${why}`);
    if (malformed) return skip('its value is not an instance document');
    // Workers, jobs and servers that do not listen yet are no fallback for any call.
    if (!hasAddress(instance)) return undefined;
    const copy = Object.fromEntries(
      IMPORTED_FIELDS.flatMap((name) => (name in instance ? [[name, instance[name]]] : [])),
    ) as SourceInstance;
    const local = via === undefined && !isSameHost && [url, instance.address ?? ''].find(isLocal);
    if (local) return skip(`${local} is local to its host: give it another address, or use --via`);
    if (via === undefined) return copy;
    const { address, port, ...description } = copy;
    const edge = via.replaceAll('{service}', service);
    const isGrpc = /^(grpcs?|h2c):/i.test(url);
    if (/^http/.test(edge) && !isGrpc && !/^(http|ws)s?:/i.test(url))
      return skip(`${url || 'it'} cannot be called over HTTP at --via`);
    return { ...description, url: isGrpc ? edge.replace(/^http/, 'grpc') : edge };
  }
}
