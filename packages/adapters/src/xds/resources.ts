/** Encodes the three resources that make a target callable. All three have the target's name. */

import { createHash } from 'node:crypto';
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { Steps } from '@muster/base';
import { hostAndPort, type Instance } from '@muster/contract';
import { encodeFramed, type GrpcStatus } from '@muster/etcd';
import type { Snapshot } from '@muster/registry';
import { type CompiledRoute, computeShares, computeSlowStart, isServing } from '@muster/services';
import { BestRanked, findEndpoints, type InstanceEndpoint, rankInstance } from '../shared/endpoints.ts';
import {
  ClusterLoadAssignmentSchema,
  ClusterSchema,
  DiscoveryResponseSchema,
  HttpConnectionManagerSchema,
  ListenerSchema,
  LocalityLbEndpointsSchema,
} from './gen/xds_pb.js';
import { type Branch, isHashed, NO_BRANCHES, toHashPolicy } from './routes.ts';

export const typeUrl = (name: string): string => `type.googleapis.com/envoy.${name}`;
export const LISTENER = typeUrl('config.listener.v3.Listener');
export const CLUSTER = typeUrl('config.cluster.v3.Cluster');
export const ASSIGNMENT = typeUrl('config.endpoint.v3.ClusterLoadAssignment');
export const ROUTES = typeUrl('config.route.v3.RouteConfiguration');
export const MANAGER = typeUrl('extensions.filters.network.http_connection_manager.v3.HttpConnectionManager');
const ROUTER = typeUrl('extensions.filters.http.router.v3.Router');
export const HTTP_FILTERS = [{ name: 'router', typedConfig: { typeUrl: ROUTER } }];
export const EDS = 3;
export const RING_HASH = 2;
const V3 = 2;
export const SAME_STREAM = { ads: {}, resourceApiVersion: V3 };
const GRPC_PREFIX_BYTES = 5;

/** The weights of an assignment's localities add up to about this, since gRPC takes only whole numbers of 32 bits. */
const WEIGHT_SUM = 1_000_000;
/** The weight of the heaviest endpoint. The sum fits into 32 bits for up to 400,000 endpoints. */
const ENDPOINT_WEIGHT_MAX = 10_000;
/** Under a route the weights of endpoints add up to this instead, since a small share may be spread over many. */
const SHARE_SUM = 100_000_000;
/** By default Envoy sends calls to the next priority once 29 % of the endpoints are ejected. With this, one in 1,000 suffices. */
const FALLBACK_POLICY = { overprovisioningFactor: { value: 100_000 } };
const STEP_INSTANCES = 64;

export const encoded = <Schema extends DescMessage>(
  schema: Schema,
  fields: MessageInitShape<Schema>,
): Uint8Array => toBinary(schema, create(schema, fields));

/**
 * Returns a listener that routes each call to the cluster of its branch, or else to that of the same name. No call reaches the
 * routes of the `pending` branches, but the client loads their clusters.
 */
export function encodeListener(name: string, branches = NO_BRANCHES, pending = NO_BRANCHES): Uint8Array {
  const rest: Branch = { label: '', match: { prefix: '', headers: [] } };
  const routes = [...branches, rest, ...pending].map(({ label, match, affinity }) => ({
    match,
    route: { cluster: label + name, hashPolicy: toHashPolicy(affinity) },
  }));
  const value = encoded(HttpConnectionManagerSchema, {
    routeConfig: { name, virtualHosts: [{ name, domains: ['*'], routes }] },
    httpFilters: HTTP_FILTERS,
  });
  return encoded(ListenerSchema, { name, apiListener: { apiListener: { typeUrl: MANAGER, value } } });
}

/** Returns a cluster that takes its endpoints from the assignment `serviceName` on the same stream. */
export function encodeCluster(name: string, serviceName: string): Uint8Array {
  const lbPolicy = isHashed(serviceName) ? RING_HASH : 0;
  const edsClusterConfig = { edsConfig: SAME_STREAM, serviceName };
  return encoded(ClusterSchema, { name, type: EDS, lbPolicy, edsClusterConfig });
}

type Socket = { readonly address: string; readonly portValue: number };
type Encoded = {
  readonly key: string;
  readonly weight: number;
  readonly socket: Socket;
  readonly instance: Instance;
  /** Under a route, `weight` is a share, and this names the locality. */
  readonly locality?: string;
  /** The last encoding, and the scaled weight that it has. */
  last?: { readonly value: number; readonly bytes: Uint8Array };
};

/** A change of one instance leaves the objects of the others as they are, so each is encoded once. */
const kept = new WeakMap<Instance, readonly Encoded[]>();

function listUsable(instance: Instance, snapshot: Snapshot): readonly Encoded[] {
  let usable = kept.get(instance);
  if (usable !== undefined) return usable;
  usable = findEndpoints(instance, snapshot).flatMap((endpoint) => toEncoded(endpoint, instance) ?? []);
  // A host name may get other addresses.
  if (usable.length > 0 && !snapshot.hosts?.has(hostAndPort(instance)?.host ?? ''))
    kept.set(instance, usable);
  return usable;
}

function toEncoded(
  { host: address, port: portValue = 0, family, weight }: InstanceEndpoint,
  instance: Instance,
): Encoded | undefined {
  if (family === 0 || portValue < 1 || portValue > 65_535) return undefined;
  return { key: `${portValue} ${address}`, weight, socket: { address, portValue }, instance };
}

/** Returns a locality with only this endpoint. Protobuf merges messages that follow each other. */
function encodeEndpoint(socketAddress: Socket, value: number): Uint8Array {
  const lbEndpoints = [{ endpoint: { address: { socketAddress } }, loadBalancingWeight: { value } }];
  return encoded(LocalityLbEndpointsSchema, { lbEndpoints });
}

const encodeLocality = (
  subZone: string,
  value: number,
  endpoints: readonly Uint8Array[],
  priority = 0,
): Uint8Array =>
  Buffer.concat([
    encoded(LocalityLbEndpointsSchema, { locality: { subZone }, loadBalancingWeight: { value }, priority }),
    ...endpoints,
  ]);

const toWholeWeight = (weight: number): number => Math.max(1, Math.round(weight));

type Assignment = {
  readonly bytes: Uint8Array;
  readonly isEmpty: boolean;
  /** The ids of serving instances that have no IP address or no port. */
  readonly leftOut: readonly string[];
  /** The time until slow start next raises a weight, which may be infinite. */
  readonly validMs: number;
};

/** Returns the instances that get calls as a `ClusterLoadAssignment`, with their fallbacks at the next priorities. */
export function* encodeAssignment(
  name: string,
  snapshot: Snapshot,
  route: CompiledRoute | undefined,
  wallMs: number,
  cluster?: string,
): Steps<Assignment> {
  const { entries } = yield* snapshot.instances(cluster ? { cluster } : {});
  const best = new BestRanked<Encoded>();
  const leftOut: string[] = [];
  // An acknowledgement tells a drain that the client's calls have ended, so only the gap in a deploy is bridged.
  const mayUseDraining = entries.some(({ value }) => value.status === 'starting');
  let steps = 0;
  let validMs = Number.POSITIVE_INFINITY;
  for (const { value } of entries) {
    if (++steps % STEP_INSTANCES === 0) yield;
    const rank = value.status !== 'draining' || mayUseDraining ? rankInstance(value) : undefined;
    if (rank === undefined) continue;
    const usable = listUsable(value, snapshot);
    if (usable.length === 0 && isServing(value)) leftOut.push(value.id);
    const { part, risesInMs } = computeSlowStart(value, wallMs);
    validMs = Math.min(validMs, risesInMs);
    for (const endpoint of usable)
      best.add(rank, part < 1 ? { ...endpoint, weight: endpoint.weight * part } : endpoint);
  }
  const shared = route && (yield* applyShares(route, best.routable));
  const called = yield* mergeEndpoints(shared ?? best.items);
  let endpoints = yield* encodePriority(name, 0, called);
  const listed = new Set(called.keys());
  let priority = 0;
  // The instances of a dead cluster stay registered, so a route that has only remote instances falls back to the local ones first.
  const local = shared?.every(({ instance }) => instance.cluster) ? best.items : [];
  for (const candidates of [local, best.remote]) {
    // gRPC rejects a gap in the priorities, and an address that is repeated, even at another priority.
    const fallback = yield* mergeEndpoints(candidates.filter(({ key }) => !listed.has(key)));
    if (fallback.size > 0) endpoints = endpoints.concat(yield* encodePriority(name, ++priority, fallback));
    for (const key of fallback.keys()) listed.add(key);
  }
  const policy = priority > 0 && { policy: FALLBACK_POLICY };
  const bytes = encoded(ClusterLoadAssignmentSchema, { clusterName: name, endpoints, ...policy });
  return { bytes, isEmpty: called.size === 0, leftOut, validMs };
}

/** Leaves the heaviest endpoint at each address. Shares add up instead, because a whole cluster may be behind one address. */
function* mergeEndpoints(endpoints: readonly Encoded[]): Steps<Map<string, Encoded>> {
  const merged = new Map<string, Encoded>();
  for (const [i, endpoint] of endpoints.entries()) {
    const { key, weight, locality } = endpoint;
    const before = merged.get(key)?.weight ?? 0;
    if (locality && before > 0)
      merged.set(key, { ...endpoint, weight: before + weight, locality: `of ${key}` });
    else if (weight > before) merged.set(key, endpoint);
    if (i % STEP_INSTANCES === STEP_INSTANCES - 1) yield;
  }
  return merged;
}

/**
 * Returns the localities of one priority. gRPC's round robin ignores the weights of endpoints but honours those of localities,
 * so the instances of each weight and cluster form a locality. By default Envoy does the opposite.
 */
function* encodePriority(name: string, priority: number, merged: Map<string, Encoded>): Steps<Uint8Array[]> {
  const nameLocality = ({ locality, weight, instance: { cluster } }: Encoded) =>
    locality ?? (cluster ? `${weight} from ${cluster}` : weight);
  const total = [...merged.values()].reduce((sum, { weight }) => sum + weight, 0);
  const heaviest = [...merged.values()].reduce((most, { weight }) => Math.max(most, weight), 0);
  const endpoints: Uint8Array[] = [];
  for (const [locality, group] of Map.groupBy(merged.values(), nameLocality)) {
    yield;
    const { weight, locality: shared } = group[0] as Encoded;
    const value = toWholeWeight(
      shared ? (SHARE_SUM * weight) / total : (ENDPOINT_WEIGHT_MAX * weight) / heaviest,
    );
    const parts: Uint8Array[] = [];
    for (const endpoint of group) {
      if (endpoint.last?.value !== value)
        endpoint.last = { value, bytes: encodeEndpoint(endpoint.socket, value) };
      if (parts.push(endpoint.last.bytes) % STEP_INSTANCES === 0) yield;
    }
    const share = toWholeWeight((WEIGHT_SUM * weight * group.length) / total);
    endpoints.push(encodeLocality(`weight ${locality}`, share, parts, priority));
  }
  if (!isHashed(name) || merged.size === 0) return endpoints;
  // gRPC's ring hash multiplies both weights, so the localities are merged into one.
  return [Buffer.concat([...endpoints, encodeLocality(`ring ${priority}`, 1, [])])];
}

/**
 * Returns the endpoints that have a share of the route's calls, or `undefined` if no target has any. The name of a locality does
 * not depend on the shares, because gRPC connects anew to the endpoints of one that is renamed.
 */
function* applyShares(route: CompiledRoute, endpoints: readonly Encoded[]): Steps<Encoded[] | undefined> {
  const byInstance = Map.groupBy(endpoints, ({ instance }) => instance);
  const weigh = (instance: Instance) =>
    byInstance.get(instance)?.reduce((sum, { weight }) => sum + weight, 0) ?? 0;
  const shares = computeShares(route, [...byInstance.keys()], weigh);
  if (shares === undefined) return undefined;
  const shared: Encoded[] = [];
  const dividers = route.targets.concat(route.fallback?.targets ?? []);
  for (const [instance, share] of shares) {
    const targets = dividers.flatMap(({ key, includes }) => (includes(instance) ? key : [])).join();
    const own = byInstance.get(instance) ?? [];
    for (const encoded of own) {
      const endpoint = {
        ...encoded,
        weight: share / own.length,
        locality: `${encoded.weight} in ${targets}`,
      };
      if (shared.push(endpoint) % STEP_INSTANCES === 0) yield;
    }
  }
  return shared;
}

/** A `DiscoveryResponse` with gRPC's prefix. Its nonce and version are a digest, so any stream can be sent the same frame. */
export type XdsResponse = { readonly nonce: string; readonly frame: Buffer };

export function buildResponse(typeUrl: string, values: readonly Uint8Array[]): XdsResponse {
  return framed({ typeUrl, resources: values.map((value) => ({ typeUrl, value })) });
}

/** An assignment without endpoints fails calls at once. */
export const buildEmptyResponse = (name: string): XdsResponse =>
  buildResponse(ASSIGNMENT, [encoded(ClusterLoadAssignmentSchema, { clusterName: name })]);

/**
 * Stands in for an empty assignment, which grpc-java 1.85.1 acknowledges while it goes on calling its old endpoints. Nothing
 * can listen on port 0, so calls fail at once.
 */
export function buildUnreachableResponse(name: string): XdsResponse {
  const nowhere = encodeEndpoint({ address: '127.0.0.1', portValue: 0 }, 1);
  const endpoints = [encodeLocality('no instance', 1, [nowhere])];
  return buildResponse(ASSIGNMENT, [encoded(ClusterLoadAssignmentSchema, { clusterName: name, endpoints })]);
}

/** Says why an assignment is missing, as in gRPC's proposal A88. Clients that do not know it see an empty response. */
export function buildErrorResponse(name: string, { code, message }: GrpcStatus): XdsResponse {
  const resourceErrors = [{ resourceName: { name }, errorDetail: { code, message } }];
  return framed({ typeUrl: ASSIGNMENT, resourceErrors });
}

/** Joins responses of one type without encoding them again. Protobuf appends their resources, and keeps the last nonce. */
export function mergeResponses(responses: readonly XdsResponse[], nonce: string): XdsResponse {
  return joinParts(
    responses.map(({ frame }) => frame.subarray(GRPC_PREFIX_BYTES)),
    nonce,
  );
}

function framed(fields: MessageInitShape<typeof DiscoveryResponseSchema>): XdsResponse {
  const body = encoded(DiscoveryResponseSchema, fields);
  return joinParts([body], createHash('sha256').update(body).digest('hex').slice(0, 16));
}

function joinParts(parts: readonly Uint8Array[], nonce: string): XdsResponse {
  const message = Buffer.concat([...parts, encoded(DiscoveryResponseSchema, { versionInfo: nonce, nonce })]);
  return { nonce, frame: encodeFramed({ write: (writer) => writer.raw(message), read() {} }, undefined) };
}
