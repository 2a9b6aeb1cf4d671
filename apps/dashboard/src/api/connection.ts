/** The SDK's client, whose one socket carries all watches of the page. */

import type { ClusterState } from '@muster/contract';
import { listMembers } from '@muster/sdk/admin';
import { type Client, type ConnectionStatus, connect } from '@muster/sdk/browser';
import { signal } from '@preact/signals';
import { baseUrl, endpoint } from './endpoint.ts';
import { cluster, failOver, isLeaderless, learnEpoch, otherMembers } from './failover.ts';
import { getFreshToken, json, renew, session } from './session.ts';

const FAILOVER_EVERY_MS = 2_000;

export const status = signal<ConnectionStatus>({ state: 'idle' });

let current: { readonly key: string; readonly client: Promise<Client> } | undefined;

/** Resolves with the client for the services of `ns`. Another namespace or `endpoint` closes the previous client. */
export function clientFor(ns: string): Promise<Client> {
  const key = `${ns} ${endpoint.peek()}`;
  if (current?.key !== key) {
    void current?.client.then((client) => client.close());
    current = { key, client: open(ns) };
  }
  return current.client;
}

async function open(namespace: string): Promise<Client> {
  const learning = learnEpoch();
  // This waits for a login if one is needed, so that the socket does not begin with a refusal.
  if (!cluster.peek()) await json(listMembers()).then(onCluster, () => {});
  await learning;
  let given: string | undefined;
  const client = connect({
    allowCleartextPassword: true,
    endpoints: endpoint.peek(),
    namespace,
    clientName: 'console',
    auth: session.peek()?.signIn
      ? { token: getFreshToken }
      : {
          // The SDK asks again only after a refusal.
          get token() {
            if (given !== undefined) renew(given).catch(() => {});
            given = session.peek()?.token;
            return given as string;
          },
        },
  });
  client.on('status', onStatus);
  client.cluster().on('change', onCluster);
  return client;
}

function onStatus(next: ConnectionStatus): void {
  if (next.state === 'closed') return;
  status.value = next;
  if (next.state === 'backoff') void failOver();
  if (next.state !== 'open') return;
  otherMembers.value = [];
  // The store may have been wiped.
  if (next.endpoint === baseUrl) void learnEpoch(next.epoch);
}

function onCluster(state: ClusterState): void {
  cluster.value = state;
  if (state.leader === null) void failOver();
  else isLeaderless.value = false;
}

// A page that waits for a login has no socket, and must know of an outage too.
setInterval(() => {
  const { state } = status.peek();
  if (document.hidden || state === 'paused') return;
  if (state !== 'open' || cluster.peek()?.leader === null || isLeaderless.peek()) void failOver();
}, FAILOVER_EVERY_MS);
