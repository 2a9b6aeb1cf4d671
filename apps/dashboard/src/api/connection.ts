/** The SDK's client, whose one socket carries all watches of the page. */
import type { ClusterState } from '@muster/contract';
import { type Client, type ConnectionStatus, connect } from '@muster/sdk/browser';
import { signal } from '@preact/signals';
import { baseUrl, endpoint } from './http.ts';
import { json, renew, session } from './session.ts';

const PROBE_TIMEOUT_MS = 2_000;
/** After this long without a socket, the page tries to move to another member. */
const FAILOVER_AFTER_MS = 5_000;

export const status = signal<ConnectionStatus>({ state: 'idle' });
/** The members and the leader, as the connected server last reported them. */
export const cluster = signal<ClusterState | undefined>(undefined);

let current: { readonly ns: string; readonly client: Promise<Client> } | undefined;

/** Resolves with the client for the services of `ns`. Asking for another namespace closes the previous client. */
export function clientFor(ns: string): Promise<Client> {
  if (current?.ns !== ns) {
    void current?.client.then((client) => client.close());
    current = { ns, client: open(ns) };
  }
  return current.client;
}

const memberUrls = (): string[] => cluster.peek()?.members.flatMap((member) => member.clientUrls) ?? [];

async function open(namespace: string): Promise<Client> {
  // With the members' addresses the page can outlive its server.
  cluster.value ??= await json<ClusterState>({ path: '/v1/members' }).catch(() => undefined);
  let given: string | undefined;
  const client = connect({
    endpoints: [endpoint.peek(), baseUrl, ...memberUrls()],
    namespace,
    clientName: 'console',
    auth: {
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

let failover: ReturnType<typeof setInterval> | undefined;

function onStatus(next: ConnectionStatus): void {
  if (next.state === 'closed') return;
  status.value = next;
  if (next.state === 'open') endpoint.value = next.endpoint;
  if (next.state === 'connecting' || next.state === 'backoff') {
    failover ??= setInterval(failOver, FAILOVER_AFTER_MS);
  } else {
    clearInterval(failover);
    failover = undefined;
  }
}

/**
 * Opens the view at another member when its own server is gone. Members accept WebSockets only from pages at an
 * advertised address, so a page that was opened under any other name has to be loaded again.
 */
export async function failOver(): Promise<void> {
  if (await hasConsole(baseUrl)) return;
  for (const url of memberUrls())
    if (new URL(url).origin !== location.origin && (await hasConsole(url)))
      return location.assign(`${url}/ui/${location.hash}`);
}

/**
 * Whether a console can be loaded from the URL. etcd, which may be behind a gateway, lets every page read its 404. A
 * member refuses this page's origin, so an opaque response has to do.
 */
function hasConsole(url: string): Promise<boolean> {
  const ask = (mode: RequestMode) =>
    fetch(`${url}/ui/`, { mode, cache: 'no-store', signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
  return ask('cors')
    .catch(() => ask('no-cors'))
    .then(
      ({ status }) => status !== 404,
      () => false,
    );
}
