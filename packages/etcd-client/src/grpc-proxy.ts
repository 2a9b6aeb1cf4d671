/** Tells `etcd grpc-proxy` from a member. The proxy passes most calls on, but refuses a watch itself, and names no cluster then. */
import { once } from 'node:events';
import { METHODS, type WatchMessage } from '@muster/etcd';
import type { EndpointChannel } from './channel.ts';
import { CLIENT_LIMITS } from './limits.ts';

/** Every server refuses this watch, whatever the login. */
const EMPTY_RANGE = { key: Uint8Array.of(2), rangeEnd: Uint8Array.of(1) };

/** The connection of each channel that has led to a member. */
const toMember = new WeakMap<EndpointChannel, number>();

/** Asks once on each connection. An endpoint that does not answer counts as no proxy, and is asked again the next time. */
export async function isGrpcProxy(channel: EndpointChannel): Promise<boolean> {
  const { connection } = channel;
  if (!channel.ready || channel.hasEpoch || toMember.get(channel) === connection) return false;

  const stream = channel.duplex(METHODS.watch, { timeoutMs: CLIENT_LIMITS.checkTimeoutMs });
  stream.on('error', () => {});
  stream.write({ type: 'create', watch: EMPTY_RANGE, watchId: 0n, fragment: false });
  const [refusal]: WatchMessage[] = await once(stream, 'data', {
    signal: AbortSignal.timeout(CLIENT_LIMITS.checkTimeoutMs),
  }).catch(() => []);
  stream.cancel();

  if (refusal?.header.clusterId) toMember.set(channel, connection);
  return refusal?.header.clusterId === 0n;
}
