/** How long a registration takes to reach the subscribers of its service, each on a connection of its own. */
import type { Figure, Row, Size } from '../scenarios.ts';
import type { Cluster, Node } from '../servers.ts';
import { forkClients } from './clients.ts';

export type SubscriberSettings = Size['subscribers'] & {
  readonly port: number;
  readonly protocol: 'v1' | 'json' | 'grpc';
};

export const SUBSCRIBER_ROWS: readonly Row[] = [
  {
    id: 'subscribers.p99',
    title: 'Time until a change has reached 5,000 WebSockets, p99',
    unit: 'ms',
    target: { most: 0.5 },
  },
  {
    id: 'subscribers.grpc',
    title: "- with etcd's subscribers on gRPC",
    unit: 'ms',
    target: undefined,
    own: 'subscribers.p99',
  },
];

async function measureP99Ms(
  { nodes }: Cluster,
  size: Size,
  protocol: SubscriberSettings['protocol'],
): Promise<number> {
  const settings: SubscriberSettings = { ...size.subscribers, port: (nodes[0] as Node).port, protocol };
  await using child = await forkClients(new URL('subscribers.child.ts', import.meta.url), settings);
  return await child.ask<number>('measure');
}

/** Muster's subscribers use `/v1/watch`, as its SDK does. */
export async function subscribers(cluster: Cluster, size: Size): Promise<Figure[]> {
  if (cluster.program.hasV1)
    return [{ id: 'subscribers.p99', value: await measureP99Ms(cluster, size, 'v1') }];
  return [
    { id: 'subscribers.grpc', value: await measureP99Ms(cluster, size, 'grpc') },
    { id: 'subscribers.p99', value: await measureP99Ms(cluster, size, 'json') },
  ];
}
