/** What follows `xds:///`, and the assignment that all streams which ask for it share. */

import { type ClientId, getScheduler, type Limiter } from '@muster/admission';
import { abridged, type Clock, type Timer } from '@muster/base';
import {
  DEFAULT_NAMESPACE,
  GrpcCode,
  isNamespace,
  isRefusal,
  isServiceName,
  KvError,
} from '@muster/contract';
import { GrpcStatus } from '@muster/etcd';
import type { CacheSubscription, Credentials, ServiceCache, Snapshot } from '@muster/registry';
import { findCatchAll } from '@muster/services';
import { takeScope } from '../shared/zone-names.ts';
import { encodeProxyCluster, findProtocol, type UpstreamProtocol } from './envoy-resources.ts';
import {
  ASSIGNMENT,
  buildEmptyResponse,
  buildErrorResponse,
  buildResponse,
  encodeAssignment,
  encodeListener,
  type XdsResponse,
} from './resources.ts';
import { findLabelled, isHashed, listBranches, NO_BRANCHES, splitLabel } from './routes.ts';

type Service = { readonly ns: string; readonly name: string; readonly cluster?: string };

/**
 * Parses a service's name, or its name in DNS, and ignores a port. Returns `undefined` for anything else. No form has a slash,
 * because grpc-js sends the target to the instances as the authority of its calls.
 */
export function parseTarget(target: string): Service | undefined {
  const plain = target.replace(/:\d{1,5}$/, '');
  const isInZone = /\.muster\.?$/.test(plain);
  const labels = plain.replace(/\.muster\.?$/, '').split('.');
  const { tags, ...scope } = isInZone ? takeScope(labels) : { ns: DEFAULT_NAMESPACE, tags: [] };
  const name = labels.join('.');
  // DNS has names for the instances with a tag, which are not served here.
  return tags.length === 0 && isNamespace(scope.ns) && isServiceName(name) ? { ...scope, name } : undefined;
}

export type TargetHost = {
  readonly services: ServiceCache;
  readonly clock: Clock;
  /** Counts the targets that have a subscription in the cache. */
  readonly limiter: Limiter;
  /** Logs a line, but only a few with the same text in a period. */
  readonly warn: (fields: Readonly<Record<string, unknown>>, text: string) => void;
};

/** One response about a target's assignment. It lacks the frame, so that a slow client does not keep that in memory. */
export type AssignmentVersion = {
  /** A revision at which the service had these endpoints. It is absent if the response is an error. */
  revision: number | undefined;
};

/** The steps of slow start are published at most this often. */
const REWEIGH_MS = 1000;
const NO_QUORUM = new KvError('NO_LEADER');

/** One target as one user may see it. */
export class XdsTarget {
  /** Each is called when there is a new version. */
  readonly listeners = new Set<(name: string) => void>();
  readonly name: string;
  /** Absent if the name is invalid. */
  readonly service: Service | undefined;
  /** Says which branch of the service's routes this is. It is empty for the service's own target. */
  readonly label: string;
  /** The routes that lead from this target to others. It stays the same object while they do. */
  branches = NO_BRANCHES;
  /** Whether the route of this branch has gone. */
  isRetired = false;
  listener: Uint8Array;
  /** The cluster for Envoy. It outlasts the instances, and is absent if there were none yet, or none that Envoy can call. */
  proxyCluster: Uint8Array | undefined;
  #protocol: UpstreamProtocol | undefined;
  readonly #host: TargetHost;
  readonly #credentials: Credentials | undefined;
  #subscription: CacheSubscription | undefined;
  #release: (() => void) | undefined;
  #latest: (XdsResponse & { readonly version: AssignmentVersion }) | undefined;
  /** What `#latest` was made from. */
  #source: Snapshot | KvError | undefined;
  #isEmpty = false;
  #isBusy = false;
  #leftOut = 0;
  /** Waits for the next step of slow start. */
  #reweigh: Timer | undefined;
  #isOutdated = false;

  constructor(host: TargetHost, name: string, credentials: Credentials | undefined) {
    this.#host = host;
    this.name = name;
    this.#credentials = credentials;
    const [label, rest] = splitLabel(name);
    this.label = label;
    this.service = parseTarget(rest);
    this.listener = encodeListener(name);
  }

  /** The response to send. It is absent while there is none yet, or while an empty one may be out of date. */
  get latest() {
    return this.#isInDoubt ? undefined : this.#latest;
  }

  /** Whether there is neither a response nor a failure yet. */
  get isLoading(): boolean {
    return this.#latest === undefined;
  }

  /** Whether `latest` is the assignment of a service that has no endpoints. */
  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** Why the target has no assignment, unless it is still being read. */
  get failure(): GrpcStatus | undefined {
    if (this.#source instanceof KvError) return this.#toStatus(this.#source);
    return this.#isInDoubt ? this.#toStatus(NO_QUORUM) : undefined;
  }

  /** Returns the revision up to which a client that has accepted this version knows every change of the endpoints and their shares. */
  seenWith(version: AssignmentVersion | undefined): number {
    const state = this.#subscription?.state;
    const revision = this.#revision;
    if (version?.revision === undefined) return 0;
    const isNewest = version === this.#latest?.version && getSource(state) === this.#source;
    if (isNewest) version.revision = revision;
    // A restored store starts again at a lower revision.
    return version.revision <= revision ? version.revision : 0;
  }

  /** Starts to follow the service, unless that has succeeded before. `source` is the client's IP address. */
  follow(client: ClientId, source: string | undefined): void {
    if (this.#subscription) return;
    if (this.service === undefined) return this.#latest ? undefined : this.#refuseName();
    const { services, limiter } = this.#host;
    const query = { ns: this.service.ns, service: this.service.name, credentials: this.#credentials, source };
    try {
      this.#release ??= limiter.tryAcquire(client.address);
      const detail = 'this server follows too many xDS targets: use another server';
      if (this.#release === undefined) throw new KvError('TOO_MANY_REQUESTS', { detail });
      this.#subscription = services.subscribe(query, () => void this.#update());
    } catch (error) {
      return this.#fail(KvError.from(error));
    }
    // The cache does not keep up with a service that has no subscriber, so what it has now may be old.
    this.#isBusy = true;
    const start = () => {
      this.#isBusy = false;
      return this.#update();
    };
    void services.readConsistent(query).then(start, start);
  }

  close(): void {
    this.#subscription?.close();
    this.#subscription = undefined;
    this.#release?.();
    if (this.#reweigh) this.#host.clock.cancel(this.#reweigh);
  }

  get #revision(): number {
    const { revision = 0, rulesRevision = 0 } = this.#subscription ?? {};
    return Math.min(revision, rulesRevision);
  }

  /** A client may know instances from a member that is ahead of this one. */
  get #isInDoubt(): boolean {
    const state = this.#subscription?.state;
    return this.#isEmpty && state !== undefined && !(state instanceof KvError) && !state.isCurrent;
  }

  /** Encodes the newest state. Those that come and go meanwhile are skipped. */
  async #update(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    for (;;) {
      const state = this.#subscription?.state;
      const revision = this.#revision;
      const source = getSource(state);
      if (source === undefined || (source === this.#source && !this.#isOutdated)) break;
      this.#isOutdated = false;
      if (source instanceof KvError) this.#fail(source);
      else await this.#assign(source, revision);
    }
    this.#isBusy = false;
  }

  async #assign(snapshot: Snapshot, revision: number): Promise<void> {
    const { clock } = this.#host;
    const { routes, affinity } = snapshot.states[0] ?? {};
    const labelled = findLabelled(routes, this.label);
    const route = labelled ?? findCatchAll(routes);
    const steps = encodeAssignment(this.name, snapshot, route, clock.wallMs(), this.service?.cluster);
    const { bytes, isEmpty, leftOut, validMs } = await getScheduler(clock).run(steps, { connection: this });
    if (this.#reweigh) clock.cancel(this.#reweigh);
    if (validMs < Number.POSITIVE_INFINITY && this.#subscription)
      this.#reweigh = clock.schedule(Math.max(validMs, REWEIGH_MS), () => {
        this.#isOutdated = true;
        void this.#update();
      });
    if (leftOut.length > this.#leftOut && this.label === '') {
      const fields = { target: this.name, count: leftOut.length, instances: leftOut.slice(0, 5) };
      this.#host.warn(
        fields,
        'xDS leaves out instances: register them with a port, and with an IP address or a name that resolves',
      );
    }
    const protocol = findProtocol(snapshot);
    if (protocol && protocol !== this.#protocol && this.service) {
      this.#protocol = protocol;
      this.proxyCluster = encodeProxyCluster(this.label + this.service.name, this.name, protocol);
    }
    // A service without instances has no rules here. Its routes stay, so that they hold at once when it returns.
    if (snapshot.states[0] && this.label === '') {
      const branches = listBranches(snapshot.states[0], this.branches);
      if (branches !== this.branches) {
        this.listener = encodeListener(this.name, branches);
        this.branches = branches;
      }
    }
    this.isRetired = this.label !== '' && (!labelled || isHashed(this.label) !== Boolean(affinity));
    this.#source = snapshot;
    this.#isEmpty = isEmpty;
    this.#leftOut = leftOut.length;
    this.#publish(buildResponse(ASSIGNMENT, [bytes]), revision);
  }

  /** No client can have endpoints under an invalid name, so an empty assignment is true, and fails its calls at once. */
  #refuseName(): void {
    const text = 'an xDS target names no service: write xds:///orders or xds:///orders.NAMESPACE.ns.muster';
    this.#host.warn({ target: abridged(this.name, 256) }, text);
    this.#publish(buildEmptyResponse(this.name), 0);
  }

  #fail(error: KvError): void {
    const status = this.#toStatus(error);
    this.#source = error;
    this.#isEmpty = false;
    const text = isRefusal(error) ? 'an xDS client may not read a service' : 'xDS cannot read a service';
    this.#host.warn({ error: status.message }, text);
    this.#publish(buildErrorResponse(this.name, status), undefined);
  }

  #publish({ nonce, frame }: XdsResponse, revision: number | undefined): void {
    if (this.#latest?.nonce === nonce) this.#latest.version.revision = revision;
    else this.#latest = { nonce, frame, version: { revision } };
    for (const listener of this.listeners) listener(this.name);
  }

  #toStatus(error: KvError): GrpcStatus {
    return toReadStatus(error, this.name, this.#credentials);
  }
}

/** Says why `subject` cannot be read, and what mends a refusal. */
export function toReadStatus(
  error: KvError,
  subject: string,
  credentials: Credentials | undefined,
): GrpcStatus {
  const text = `Muster cannot read ${subject}: ${error.detail ?? error.message}`;
  if (!isRefusal(error)) return new GrpcStatus(GrpcCode.UNAVAILABLE, text);
  const isToken = credentials !== undefined && 'token' in credentials;
  const remedy = `${isToken ? 'send a valid token of' : 'set --xds-user to'} a user who may read the service`;
  const code = error.row.http === 401 ? GrpcCode.UNAUTHENTICATED : GrpcCode.PERMISSION_DENIED;
  return new GrpcStatus(code, `${text}: ${remedy}`);
}

/** A missing permission concerns one name. The other failures are likely to hold for any name that the client adds. */
export const isFatal = (status: GrpcStatus | undefined): boolean =>
  status !== undefined && status.code !== GrpcCode.PERMISSION_DENIED;

const getSource = (state: CacheSubscription['state']) => (state instanceof KvError ? state : state?.snapshot);
