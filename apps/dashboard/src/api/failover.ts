/** What the page knows of the members, and the choice of the one that it talks to. */
import { sleep } from '@muster/base';
import type { ClusterState, StatusResource } from '@muster/contract';
import { browserClock } from '@muster/sdk/browser-clock';
import { effect, signal } from '@preact/signals';
import { baseUrl, endpoint } from './endpoint.ts';
import { readStored, store } from './tab-storage.ts';

const PROBE_TIMEOUT_MS = 2_000;
const LIVE = 'livez';
const HAS_LEADER = 'readyz/linearizable_read';
/** A member that knows the login gets this many probes to hear of a leader that another member has already. */
const CATCH_UP = { probes: 5, pauseMs: 1_000 };

/** The members and the leader, as the connected server last reported them. */
export const cluster = signal<ClusterState | undefined>(undefined);

/** Whether the server answers, but has no leader. It can then only tell what it has last known. */
export const isLeaderless = signal(false);

/** Addresses of members that could not be verified, while the page's server is gone. A person may know them. */
export const otherMembers = signal<readonly string[]>([]);

/** The epoch of the page's store. It is `undefined` if its server is no member. */
let epoch: string | undefined;

export const getEpoch = (): string | undefined => epoch;

/** The members' addresses outlast a reload, because a server that has forgotten the login does not tell them. */
let advertised = readStored<string[]>('members') ?? [];

effect(() => {
  if (!cluster.value) return;
  advertised = cluster.value.members
    .flatMap(({ clientUrls }) => clientUrls)
    .filter((url) => /^https?:/.test(url));
  store('members', advertised);
});

const listServers = (): string[] => [...new Set([baseUrl, ...advertised])];

/** Asks the page's server for its epoch, unless that is known and no other has been `seen` there. */
export async function learnEpoch(seen = epoch): Promise<void> {
  if (epoch !== undefined && seen === epoch) return;
  const answer = await probe(baseUrl, LIVE);
  if (answer) epoch = answer.epoch;
}

let moving: Promise<void> | undefined;

/** Moves to another member if the present one is gone, or is without a leader while another has one. */
export function failOver(): Promise<void> {
  return (moving ??= move().finally(() => {
    moving = undefined;
  }));
}

async function move(): Promise<void> {
  const from = endpoint.peek();
  const isGone = !(await probe(from, LIVE));
  isLeaderless.value = !isGone && !(await probe(from, HAS_LEADER));
  if (epoch === undefined || !(isGone || isLeaderless.peek())) return;

  const urls = listServers().filter((url) => url !== from);
  const answers = await Promise.all(urls.map((url) => probe(url, isGone ? LIVE : HAS_LEADER)));
  const next = urls.find((url, i) => isOwnStore(url, answers[i]));
  if (endpoint.peek() !== from) return;
  if (next !== undefined) endpoint.value = next;
  else if (isGone && (cluster.peek()?.members.length ?? 0) > 1)
    otherMembers.value = urls.filter((url, i) => url !== baseUrl && !answers[i]);
}

/**
 * A member forgets simple tokens when it restarts, while the others still accept them. This moves to a member that does, unless only
 * the present one has a leader. The result is `unknown` if a member that is away may know the token.
 */
export async function followToken(token: string): Promise<'accepted' | 'refused' | 'unknown'> {
  await learnEpoch();
  if (epoch === undefined) return 'refused';

  for (let round = 0; round < CATCH_UP.probes; round++) {
    const answers = await Promise.all(listServers().map((url) => askWithToken(url, token)));
    const accepting = answers.filter((answer) => typeof answer === 'object');
    if (accepting.length === 0) return answers.includes('unknown') ? 'unknown' : 'refused';

    const withLeader = accepting.find(({ leader }) => leader !== null);
    const next = withLeader ?? ((await probe(endpoint.peek(), HAS_LEADER)) ? undefined : accepting[0]);
    if (next) {
      endpoint.value = next.url;
      return 'accepted';
    }
    await sleep(browserClock, CATCH_UP.pauseMs);
  }
  return 'unknown';
}

/** Resolves with the leader of a server that accepts the token. Only servers of the page's store get to see it. */
async function askWithToken(url: string, token: string) {
  const answer = await probe(url, LIVE);
  if (!isOwnStore(url, answer)) return answer ? 'refused' : 'unknown';

  const response = await get(`${url}/v1/status`, { authorization: `Bearer ${token}` });
  if (!response?.ok) return response && response.status < 500 ? 'refused' : 'unknown';

  const status: StatusResource | undefined = await response.json().catch(() => undefined);
  return status ? { url, leader: status.leader } : 'unknown';
}

/** Resolves with a server from which the page can be loaded again, which is its own if that answers. */
export async function findPageServer(): Promise<string | undefined> {
  if (await probe(baseUrl, LIVE)) return baseUrl;

  await failOver();
  const url = endpoint.peek();
  return url !== baseUrl && (await probe(url, LIVE)) ? url : undefined;
}

export const viewAt = (server: string): string => `${server}/ui/${location.hash}`;

/** Loads the present view again, from a server that answers. */
export async function reopen(): Promise<void> {
  const server = (await findPageServer()) ?? baseUrl;
  if (server === baseUrl) location.reload();
  else location.assign(viewAt(server));
}

type Answer = { readonly epoch: string | undefined };

/** Seen through a tunnel or a mapped port, an advertised address may lead to another registry, so it must name the same epoch. */
const isOwnStore = (url: string, answer: Answer | undefined): boolean =>
  answer !== undefined && (url === baseUrl || answer.epoch === epoch);

/** Resolves with `undefined` unless the health check passes. It sends no token. */
async function probe(url: string, check: string): Promise<Answer | undefined> {
  const response = await get(`${url}/${check}`);
  return response?.ok ? { epoch: response.headers.get('x-store-epoch') ?? undefined } : undefined;
}

/** Resolves with `undefined` unless the server answers in time. */
function get(url: string, headers = {}): Promise<Response | undefined> {
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  return fetch(url, { cache: 'no-store', headers, signal }).catch(() => undefined);
}
