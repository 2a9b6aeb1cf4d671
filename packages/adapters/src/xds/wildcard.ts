/** Answers an Envoy that asks for all clusters and listeners, with those of one namespace. */

import { abridged, type Timer } from '@muster/base';
import { DEFAULT_NAMESPACE, GrpcCode, isNamespace, KvError } from '@muster/contract';
import { type GrpcStatus, invalidArgument } from '@muster/etcd';
import type { Credentials, ServiceQuery } from '@muster/registry';
import { encodeProxyListener, encodeProxyRoutes, PROXY_NAME } from './envoy-resources.ts';
import type { DiscoveryRequest, Node } from './gen/xds_pb.js';
import { buildResponse, CLUSTER, LISTENER, ROUTES } from './resources.ts';
import { type Branch, NO_BRANCHES, type SentRoutes } from './routes.ts';
import { isFatal, type TargetHost, toReadStatus, type XdsTarget } from './target.ts';

/** The stream, as a wildcard uses it. Names are those of targets. */
type WildcardStream = {
  readonly credentials: Credentials | undefined;
  readonly source: string | undefined;
  /** Returns the names whose assignments Envoy has asked for. */
  listAssignments(): ReadonlySet<string>;
  findTarget(name: string): XdsTarget | undefined;
  /** Whether Envoy has accepted an assignment. */
  hasEndpoints(name: string): boolean;
  readonly routes: SentRoutes;
  /** Replaces the names that the stream follows for their clusters. */
  follow(names: readonly string[]): Promise<void> | undefined;
  send(frame: Buffer): void;
  end(status: GrpcStatus): void;
};

/** A service's target, and when the service was last listed or may have had endpoints. */
type Need = { readonly name: string; atMs: number };

/** The most assignments that an Envoy may follow. */
export const ENVOY_NAMES_MAX = 4000;
/** Envoy names all its assignments in each request, which must also have room for its node. */
const NAMES_BYTES_MAX = 192 * 1024;
/** The tag and the length before a name in a request. */
const NAME_PREFIX_BYTES = 3;
/** Each change of the list makes Envoy read all clusters again, so a deploy of many services gets few of them. */
const POLL_MS = 500;
/** For the same reason a service that has gone keeps its cluster for this long, in which most return. */
const KEEP_MS = 300_000;
/** An Envoy that comes back names its assignments within this time, unless it has none. */
const RETURN_MS = 2000;

/** What an Envoy's bootstrap file chooses. */
export type Settings = { readonly ns: string; readonly listener: Uint8Array };

/** Throws if the node's metadata is not valid. */
export function readSettings({ metadata }: Node): Settings {
  const { namespace, listen } = metadata?.fields ?? {};
  const ns = namespace?.stringValue ?? DEFAULT_NAMESPACE;
  if (!isNamespace(ns))
    throw invalidArgument(`node.metadata.namespace is ${abridged(ns, 64)}: write one such as "staging"`);
  return { ns, listener: encodeProxyListener(listen?.stringValue ?? '127.0.0.1:10000') };
}

export class Wildcard {
  readonly #host: TargetHost;
  readonly #stream: WildcardStream;
  readonly #query: ServiceQuery;
  /** What follows a service's name in its target. Only this form is unambiguous for every name. */
  readonly #suffix: string;
  readonly #listener: Uint8Array;
  /** By service, with the label of a branch before it. It is absent until the first list. */
  #needed: Map<string, Need> | undefined;
  /** The branches of the targets that have any. */
  readonly #branches = new Map<string, readonly Branch[]>();
  #areRoutesOutdated = true;
  #listed: readonly string[] = [];
  #nameBytes = 0;
  #sent = new Map<string, Uint8Array>();
  /** The version of the clusters that Envoy has. */
  #version = '';
  #returnsUntilMs = 0;
  readonly #asked = new Set<string>();
  readonly #owed = new Set<string>();
  #isOutdated = false;
  #leftOut = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(host: TargetHost, { ns, listener }: Settings, stream: WildcardStream) {
    this.#host = host;
    this.#stream = stream;
    this.#query = { ns, service: '*', credentials: stream.credentials, source: stream.source };
    this.#suffix = `.${ns.replaceAll('.', '._ns.')}._ns.muster`;
    this.#listener = listener;
  }

  /** A bootstrap file may have a listener or clusters of its own, which Muster's routes do not cover. */
  hasRoutesFor(name: string): boolean {
    return this.#asked.has(ROUTES) && name.endsWith(this.#suffix);
  }

  /** Takes a request for anything but assignments. */
  take({ typeUrl, resourceNames, versionInfo }: DiscoveryRequest): void {
    if (typeUrl === ROUTES && !resourceNames.includes(PROXY_NAME)) return void this.#asked.delete(typeUrl);
    if (this.#asked.has(typeUrl)) return;
    this.#asked.add(typeUrl);
    if (typeUrl !== CLUSTER) return void this.#owed.add(typeUrl);
    this.#version = versionInfo;
    if (versionInfo !== '') this.#returnsUntilMs = this.#host.clock.nowMs() + RETURN_MS;
    void this.#poll();
  }

  /**
   * Sends what Envoy lacks, given the targets that may have changed. Returns the names whose clusters are new or changed,
   * for which Envoy awaits the assignment.
   */
  flush(due: readonly XdsTarget[]): string[] {
    this.#takeBranches(due);
    this.#isOutdated ||= due.some(({ name, proxyCluster }) => proxyCluster !== this.#sent.get(name));
    const changed = this.#isOutdated ? this.#sendClusters() : [];
    if (this.#owed.delete(LISTENER)) this.#stream.send(buildResponse(LISTENER, [this.#listener]).frame);
    if (this.#asked.has(ROUTES) && (this.#areRoutesOutdated || this.#owed.has(ROUTES))) this.#sendRoutes();
    return changed;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer) this.#host.clock.cancel(this.#timer);
  }

  #takeBranches(due: readonly XdsTarget[]): void {
    const changed = due.filter(
      ({ name, branches }) =>
        branches !== (this.#branches.get(name) ?? NO_BRANCHES) && name.endsWith(this.#suffix),
    );
    if (changed.length === 0) return;
    for (const { name, branches } of changed)
      if (branches.length > 0) this.#branches.set(name, branches);
      else this.#branches.delete(name);
    this.#areRoutesOutdated = true;
    if (this.#needed) void this.#update(this.#listed);
  }

  /** Returns the branches that follow from the rules, each with its service and the name of its target. */
  #listBranches() {
    return [...this.#branches].flatMap(([target, branches]) => {
      const service = target.slice(0, -this.#suffix.length);
      return branches.map((branch) => ({ ...branch, service, name: branch.label + target }));
    });
  }

  /** A route to a cluster that Envoy lacks would fail calls, so it waits for that cluster, or is left out if there is none. */
  #sendRoutes(): void {
    if (this.#isOutdated || this.#needed === undefined) return;
    const { hasEndpoints, findTarget, routes } = this.#stream;
    const branches = this.#listBranches().filter(({ name }) => this.#sent.has(name));
    if (branches.some(({ name }) => !hasEndpoints(name) && !findTarget(name)?.failure)) return;
    this.#areRoutesOutdated = false;
    const { nonce, frame } = buildResponse(ROUTES, [
      encodeProxyRoutes(branches.filter(({ name }) => hasEndpoints(name))),
    ]);
    if (this.#owed.delete(ROUTES) || nonce !== routes.nonce) this.#stream.send(frame);
    routes.note(nonce, new Map(this.#branches));
  }

  #sendClusters(): string[] {
    const clusters = this.#collectClusters();
    if (clusters === undefined) return [];
    this.#isOutdated = false;
    const changed = [...clusters.keys()].filter((name) => clusters.get(name) !== this.#sent.get(name));
    if (changed.length === 0 && clusters.size === this.#sent.size && clusters.size > 0) return [];
    this.#sent = clusters;
    this.#areRoutesOutdated = true;
    // In this order all members arrive at the same version, so that an Envoy which moves need not read its clusters again.
    const values = [...clusters.keys()].sort().map((name) => clusters.get(name) as Uint8Array);
    const { nonce, frame } = buildResponse(CLUSTER, values);
    if (nonce === this.#version) return [];
    this.#version = nonce;
    this.#stream.send(frame);
    return changed;
  }

  /** A response withdraws each cluster that it lacks, so there is none while one of Envoy's cannot be read. */
  #collectClusters(): Map<string, Uint8Array> | undefined {
    if (this.#needed === undefined) return undefined;
    const assignments = this.#stream.listAssignments();
    const clusters = new Map<string, Uint8Array>();
    for (const { name } of this.#needed.values()) {
      const { latest, failure, proxyCluster, service } = this.#stream.findTarget(name) ?? {};
      // A service whose name ends in `._ns` spells a target in another namespace.
      if (service && service.ns !== this.#query.ns) continue;
      const isInUse = assignments.has(name) || this.#sent.has(name);
      const isLoading = latest === undefined && failure === undefined;
      if (isLoading || (isInUse && isFatal(failure) && proxyCluster === undefined)) return undefined;
      if (proxyCluster && (isInUse || failure === undefined)) clusters.set(name, proxyCluster);
    }
    return clusters;
  }

  async #poll(): Promise<void> {
    const { clock } = this.#host;
    const services = await this.#listServices().catch((error) => this.#fail(KvError.from(error)));
    const mayNameMore = this.#stream.listAssignments().size === 0 && clock.nowMs() < this.#returnsUntilMs;
    if (services && !mayNameMore && !this.#isClosed) await this.#update(services);
    if (!this.#isClosed) this.#timer = clock.schedule(POLL_MS, () => void this.#poll());
  }

  /** The cache shares its reads among all Envoys, and has the last known list in an outage. */
  async #listServices(): Promise<readonly string[]> {
    const { services } = this.#host;
    let known = services.peek(this.#query, POLL_MS);
    if (known === undefined) {
      const { names } = await services.listReadable(this.#query);
      if (names[0] !== '*') return names;
      known = await services.read(this.#query, POLL_MS);
    }
    return known.snapshot.services.entries.map(({ value }) => value.name);
  }

  /** Envoy keeps what it has. If it could be told nothing here, it is sent away, so that it logs why and tries another member. */
  #fail(error: KvError): undefined {
    const status = toReadStatus(error, `the services of ${this.#query.ns}`, this.#query.credentials);
    if (this.#isClosed) return;
    this.#host.warn({ error: status.message }, 'xDS cannot list the services for Envoy');
    const isUseless = this.#needed === undefined && this.#stream.listAssignments().size === 0;
    if (isUseless || status.code === GrpcCode.UNAUTHENTICATED) this.#stream.end(status);
  }

  #update(listed: readonly string[]): Promise<void> | undefined {
    const nowMs = this.#host.clock.nowMs();
    let isChanged = this.#needed === undefined;
    this.#listed = listed;
    const labelled = this.#listBranches().map(({ label, service }) => label + service);
    const services = [...(isChanged ? this.#listInherited() : []), ...listed, ...labelled];
    const needed = (this.#needed ??= new Map<string, Need>());
    let leftOut = 0;
    for (const service of services) {
      const need = needed.get(service);
      if (need) need.atMs = nowMs;
      else if (needed.size >= ENVOY_NAMES_MAX || this.#nameBytes >= NAMES_BYTES_MAX) leftOut++;
      else {
        needed.set(service, { name: service + this.#suffix, atMs: nowMs });
        this.#nameBytes += service.length + this.#suffix.length + NAME_PREFIX_BYTES;
        isChanged = true;
      }
    }
    for (const [service, need] of needed) {
      if (need.atMs === nowMs) continue;
      // The list may lack a service that still has endpoints, such as after the store was restored.
      const { isEmpty, isRetired, failure } = this.#stream.findTarget(need.name) ?? {};
      if (failure ? isFatal(failure) : !isEmpty && !isRetired) need.atMs = nowMs;
      if (nowMs - need.atMs < KEEP_MS) continue;
      needed.delete(service);
      this.#branches.delete(need.name);
      this.#nameBytes -= need.name.length + NAME_PREFIX_BYTES;
      isChanged = true;
    }
    const text = 'Envoy lacks clusters, since it would have too many services: spread them over namespaces';
    if (leftOut > this.#leftOut) this.#host.warn({ namespace: this.#query.ns, leftOut }, text);
    this.#leftOut = leftOut;
    this.#isOutdated ||= isChanged;
    return isChanged ? this.#stream.follow([...needed.values()].map(({ name }) => name)) : undefined;
  }

  /** An Envoy from another member may know services that this one does not list. */
  #listInherited(): string[] {
    const names = [...this.#stream.listAssignments()].filter((name) => name.endsWith(this.#suffix));
    return names.map((name) => name.slice(0, -this.#suffix.length));
  }
}
