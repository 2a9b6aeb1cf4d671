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
    title: 'One change reaches 5,000 subscribers on WebSockets, p99',
    unit: 'ms',
    target: { most: 0.5 },
  },
  { id: 'subscribers.grpc', title: "- with etcd's subscribers on gRPC", unit: 'ms', target: undefined },
];

/** Muster's subscribers use `/v1/watch` in both rows, as its SDK does. */
export async function subscribers({ nodes, program }: Cluster, size: Size): Promise<Figure[]> {
  const p99Ms = async (protocol: SubscriberSettings['protocol']): Promise<number> => {
    const settings: SubscriberSettings = { ...size.subscribers, port: (nodes[0] as Node).port, protocol };
    await using child = await forkClients(new URL('subscribers.child.ts', import.meta.url), settings);
    return await child.ask<number>('measure');
  };
  const native = await p99Ms(program.hasV1 ? 'v1' : 'grpc');
  return [
    { id: 'subscribers.p99', value: program.hasV1 ? native : await p99Ms('json') },
    { id: 'subscribers.grpc', value: native },
  ];
}
