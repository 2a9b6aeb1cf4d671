/** The SDK's client, whose one socket carries all watches of the page. */

import type { ClusterState } from '@muster/contract';
import { listMembers } from '@muster/sdk/admin';
import { type Client, type ConnectionStatus, connect } from '@muster/sdk/browser';
import { signal } from '@preact/signals';
import { baseUrl, endpoint } from './endpoint.ts';
import { getFreshToken, json, renew, session } from './session.ts';

const PROBE_TIMEOUT_MS = 2_000;
const FAILOVER_EVERY_MS = 2_000;

export const status = signal<ConnectionStatus>({ state: 'idle' });
/** The members and the leader, as the connected server last reported them. */
export const cluster = signal<ClusterState | undefined>(undefined);

/** Addresses of members that could not be verified, while the page's server is gone. A person may know them. */
export const otherMembers = signal<readonly string[]>([]);

let current: { readonly key: string; readonly client: Promise<Client> } | undefined;
/** The epoch of the page's store. It is `undefined` if its server is no member. */
let epoch: string | undefined;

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
  const learning = epoch === undefined && learnEpoch();
  // This waits for a login if one is needed, so that the socket does not begin with a refusal.
  cluster.value ??= await json(listMembers()).catch(() => undefined);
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
  client.cluster().on('change', (state) => {
    cluster.value = state;
  });
  return client;
}

function onStatus(next: ConnectionStatus): void {
  if (next.state === 'closed') return;
  status.value = next;
  if (next.state === 'backoff') void failOver();
  if (next.state !== 'open') return;
  otherMembers.value = [];
  // The store may have been wiped.
  if (next.endpoint === baseUrl && next.epoch !== epoch) void learnEpoch();
}

async function learnEpoch(): Promise<void> {
  const answer = await probe(baseUrl, 'livez');
  if (answer) epoch = answer.epoch;
}

setInterval(() => {
  const { state } = status.peek();
  if (document.hidden || state === 'paused' || state === 'idle') return;
  if (state !== 'open' || cluster.peek()?.leader === null) void failOver();
}, FAILOVER_EVERY_MS);

let moving: Promise<void> | undefined;

/**
 * Moves to another member if the present one is gone, or is without a leader while another has one. Seen through a
 * tunnel or a mapped port, an advertised address may lead to another registry, so it must name the same epoch.
 */
export function failOver(): Promise<void> {
  return (moving ??= move().finally(() => {
    moving = undefined;
  }));
}

async function move(): Promise<void> {
  const from = endpoint.peek();
  const isGone = (await probe(from, 'livez')) === undefined;
  if (epoch === undefined || (!isGone && cluster.peek()?.leader !== null)) return;
  const members = cluster.peek()?.members ?? [];
  const advertised = members.flatMap(({ clientUrls }) => clientUrls).filter((url) => /^https?:/.test(url));
  const urls = [...new Set([baseUrl, ...advertised])].filter((url) => url !== from);
  const answers = await Promise.all(
    urls.map((url) => probe(url, isGone ? 'livez' : 'readyz/linearizable_read')),
  );
  const next = urls.find((url, i) => answers[i] && (url === baseUrl || answers[i].epoch === epoch));
  if (next !== undefined) endpoint.value = next;
  else if (isGone && members.length > 1)
    otherMembers.value = urls.filter((url, i) => url !== baseUrl && !answers[i]);
}

/** Resolves with `undefined` unless the health check passes. It sends no token. */
async function probe(
  url: string,
  check: string,
): Promise<{ readonly epoch: string | undefined } | undefined> {
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  const response = await fetch(`${url}/${check}`, { cache: 'no-store', signal }).catch(() => undefined);
  return response?.ok ? { epoch: response.headers.get('x-store-epoch') ?? undefined } : undefined;
}
