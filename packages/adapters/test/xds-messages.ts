/** What a client of xDS writes and reads, for tests that must misbehave as no real client does. */
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { ProtoCodec } from '@muster/etcd';
import {
  ClusterLoadAssignmentSchema,
  DiscoveryRequestSchema,
  type DiscoveryResponse,
  DiscoveryResponseSchema,
  HttpConnectionManagerSchema,
  ListenerSchema,
  LocalityLbEndpointsSchema,
  ResourceError_ResourceNameSchema,
  RouteConfigurationSchema,
} from '../src/xds/gen/xds_pb.js';

export const ADS = '/envoy.service.discovery.v3.AggregatedDiscoveryService';

export type Request = MessageInitShape<typeof DiscoveryRequestSchema>;

export const requestBytes = (fields: Request): Uint8Array =>
  toBinary(DiscoveryRequestSchema, create(DiscoveryRequestSchema, fields));

export const REQUEST: ProtoCodec<Request> = {
  write: (writer, fields) => writer.raw(requestBytes(fields)),
  read: (bytes) => fromBinary(DiscoveryRequestSchema, bytes),
};

export const RESPONSE: ProtoCodec<DiscoveryResponse> = {
  write: (writer, response) => writer.raw(toBinary(DiscoveryResponseSchema, response)),
  read: (bytes) => fromBinary(DiscoveryResponseSchema, bytes),
};

/** Returns the localities of an assignment, each with its endpoints as `host:port` and their weights. */
export function localitiesIn(assignment: Uint8Array) {
  return fromBinary(ClusterLoadAssignmentSchema, assignment).endpoints.map((bytes) => {
    const { locality, lbEndpoints, loadBalancingWeight } = fromBinary(LocalityLbEndpointsSchema, bytes);
    const sockets = lbEndpoints.map(({ endpoint }) => endpoint?.address?.socketAddress);
    const endpoints = sockets.map((socket) => `${socket?.address}:${socket?.portValue}`);
    const weights = lbEndpoints.map((one) => one.loadBalancingWeight?.value);
    return { name: locality?.subZone, weight: loadBalancingWeight?.value, endpoints, weights };
  });
}

/** Returns the priority of each locality of an assignment. */
export const listPriorities = (assignment: Uint8Array): number[] =>
  fromBinary(ClusterLoadAssignmentSchema, assignment).endpoints.map(
    (bytes) => fromBinary(LocalityLbEndpointsSchema, bytes).priority,
  );

/** Returns the routes of the first listener or route configuration in a response, each as its conditions and its cluster. */
export function listRoutes({ typeUrl, resources }: DiscoveryResponse): string[] {
  const value = resources[0]?.value as Uint8Array;
  const findManager = () => fromBinary(ListenerSchema, value).apiListener?.apiListener?.value as Uint8Array;
  const config = typeUrl.endsWith('Listener')
    ? fromBinary(HttpConnectionManagerSchema, findManager()).routeConfig
    : fromBinary(RouteConfigurationSchema, value);
  return (config?.virtualHosts ?? []).flatMap(({ routes }) =>
    routes.map(({ match, route }) => {
      const headers = match?.headers.map(({ name, stringMatch }) => `${name}=${stringMatch?.exact}`) ?? [];
      return [match?.prefix, ...headers, '->', route?.cluster].join(' ').trim();
    }),
  );
}

/** Returns `Listener a b`, `Cluster a b`, `a=10.0.0.1:80,10.0.0.2:80`, or `a!7` for an error with its code. */
export function summaryOf({ typeUrl, resources, resourceErrors }: DiscoveryResponse): string {
  const type = typeUrl.split('.').at(-1);
  // The name is the first field of every type.
  const nameOf = (value: Uint8Array) => fromBinary(ResourceError_ResourceNameSchema, value).name;
  if (type !== 'ClusterLoadAssignment')
    return [type, ...resources.map(({ value }) => nameOf(value))].join(' ');
  return [
    ...resources.map(
      ({ value }) => `${nameOf(value)}=${localitiesIn(value).flatMap((one) => one.endpoints)}`,
    ),
    ...resourceErrors.map(({ resourceName, errorDetail }) => `${resourceName?.name}!${errorDetail?.code}`),
  ].join(' ');
}
