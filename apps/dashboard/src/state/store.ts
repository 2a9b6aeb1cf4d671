import {
  type Client,
  type ClusterView,
  type ConnectionStatus,
  connect,
  type Diff,
  type Instance,
  rawCodec,
  type Stale,
} from '@muster/sdk/browser';
import { computed, signal } from '@preact/signals';
import { failOver } from './failover.ts';
import { type FeedDraft, type FeedLine, identityOf, lineOfChange, linesOfDiff } from './feed.ts';
import { type Group, groupsOf, type Row } from './groups.ts';
import { logIn } from './login.ts';
import { readableServices } from './permissions.ts';

type ClusterState = NonNullable<ClusterView['state']>;

const FEED_MAX = 200;
/** Lines that wait while the feed is held. */
const HELD_MAX = 200;
const GONE_SHOWN_MS = 5_000;
const RETRY_MS = 2_000;
const MEMBERS_TIMEOUT_MS = 3_000;
/** After this long without a connection, the page tries to move to another member. */
const FAILOVER_AFTER_MS = 5_000;

/** The page's whole state. It is fed by one socket and changed nowhere else. */
export const status = signal<ConnectionStatus>({ state: 'idle' });
export const stale = signal<Stale>(false);
export const cluster = signal<ClusterState | undefined>(undefined);
export const revision = signal(0);
export const rows = signal<ReadonlyMap<string, Row>>(new Map());
export const loaded = signal(false);
export const feed = signal<readonly FeedLine[]>([]);
export const held = signal<readonly FeedLine[]>([]);
export const holding = signal(false);
export const filter = signal('');
/** Ticks once a second to update the ages on the page. */
export const now = signal(Date.now());

let groupsBefore: readonly Group[] = [];
/** What passes the filter, trouble first. Services that did not change stay the same objects. */
export const services = computed(() => {
  groupsBefore = groupsOf(rows.value.values(), filter.value, groupsBefore);
  return groupsBefore;
});

let nextLine = 1;
/** The epoch of the store that `revision` belongs to. */
let epoch = '';

export function setHolding(hold: boolean): void {
  holding.value = hold;
  if (hold) return;
  feed.value = [...held.value, ...feed.value].slice(0, FEED_MAX);
  held.value = [];
}

function addLines(drafts: readonly FeedDraft[]): void {
  if (drafts.length === 0) return;
  const at = new Date();
  const lines = drafts.map((draft): FeedLine => ({ ...draft, id: nextLine++, at })).reverse();
  if (holding.value) held.value = [...lines, ...held.value].slice(0, HELD_MAX);
  else feed.value = [...lines, ...feed.value].slice(0, FEED_MAX);
}

function seeStore(next: ConnectionStatus): void {
  if (next.state !== 'open') return;
  // Revisions may go backwards when the store was wiped or restored.
  if (next.epoch !== epoch) revision.value = 0;
  epoch = next.epoch;
  seeRevision(next.revision);
}

function seeRevision(seen: number): void {
  if (seen > revision.value) revision.value = seen;
}

/** Returns the start time, which a document written by another program may lack. */
function startOf({ metadata, registeredAt }: Instance): number | undefined {
  const started = Date.parse(metadata.startedAt ?? registeredAt ?? '');
  return Number.isNaN(started) ? undefined : started;
}

function showDiff(diff: Diff, quiet: boolean): void {
  const next = new Map(rows.value);
  const show = (instance: Instance) => {
    const known = next.get(identityOf(instance));
    // Without a start time, the age is known only for instances that arrive while the page is open.
    const startMs = startOf(instance) ?? (quiet ? undefined : Date.now());
    const sinceMs = known && !known.gone ? known.sinceMs : startMs;
    next.set(identityOf(instance), { instance, sinceMs, gone: undefined, flash: quiet ? 0 : nextLine });
  };
  diff.added.forEach(show);
  for (const { after } of diff.changed) show(after);
  for (const { instance, reason } of diff.removed) {
    const row = next.get(identityOf(instance));
    if (!row) continue;
    const gone = { ...row, gone: reason === 'expired' ? reason : 'deregistered', flash: nextLine } as const;
    next.set(identityOf(instance), gone);
    setTimeout(() => forget(identityOf(instance), gone), GONE_SHOWN_MS);
  }
  rows.value = next;
  seeRevision(diff.revision);
  if (!quiet) addLines(linesOfDiff(diff));
}

function forget(identity: string, gone: Row): void {
  if (rows.value.get(identity) !== gone) return;
  const next = new Map(rows.value);
  next.delete(identity);
  rows.value = next;
}

/**
 * Fetches the members, so that the page can outlive its server. Returns `login` if authentication is required. Without
 * a token this reuses the request that `index.html` preloads.
 */
async function membersOf(server: string, token?: string): Promise<ClusterState | 'login' | undefined> {
  try {
    const headers: HeadersInit = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const signal = AbortSignal.timeout(MEMBERS_TIMEOUT_MS);
    const response = await fetch(`${server}/v1/members`, { headers, signal });
    if (response.status === 401) return 'login';
    return response.ok ? ((await response.json()) as ClusterState) : undefined;
  } catch {
    return undefined;
  }
}

/** Begins to follow the cluster behind `server`. All that changes comes over one socket. */
export async function follow(server: string): Promise<Client> {
  let members = await membersOf(server);
  const who = members === 'login' ? await logIn(server) : undefined;
  if (who) members = await membersOf(server, who.token);
  if (members !== 'login') cluster.value = members;
  const endpoints = [server, ...(cluster.value?.members.flatMap((member) => member.clientUrls) ?? [])];
  const auth = who === undefined ? {} : { auth: who.credentials };
  const muster = connect({ endpoints, clientName: 'dashboard', ...auth });
  let connectedAt = performance.now();
  muster.on('status', (next) => {
    status.value = next;
    seeStore(next);
  });
  setInterval(() => {
    now.value = Date.now();
    const current = muster.status();
    seeStore(current);
    if (current.state !== 'connecting' && current.state !== 'backoff') connectedAt = performance.now();
    if (performance.now() - connectedAt < FAILOVER_AFTER_MS) return;
    connectedAt = performance.now();
    void failOver(server, cluster.value?.members.flatMap((member) => member.clientUrls) ?? []);
  }, 1_000);
  const readable = who && (await readableServices(server, who).catch(() => undefined));
  const shown = (readable ?? ['*']).map((name) => followServices(muster, name));
  // Subscriptions are answered in order, and the services matter most, so they went first.
  followCluster(muster);
  if (readable === undefined) void followKeys(muster);
  await Promise.all(shown);
  loaded.value = true;
  return muster;
}

function followCluster(muster: Client): void {
  const view = muster.cluster();
  view.on('change', (state) => {
    const before = cluster.value;
    cluster.value = state;
    seeRevision(state.revision);
    if (before && before.leader !== state.leader) {
      const leader = state.members.find((member) => member.leader)?.name;
      const text = leader === undefined ? 'has no leader' : `is led by ${leader} in term ${state.term}`;
      addLines([{ kind: 'cluster', subject: 'cluster', text, revision: undefined }]);
    }
  });
}

async function followServices(muster: Client, name: string): Promise<void> {
  const view = await muster.services.discover(name);
  showDiff({ added: view.all, changed: [], removed: [], revision: view.revision }, true);
  loaded.value = true;
  // Record the time at which the services were painted.
  requestAnimationFrame(() => setTimeout(() => performance.mark('services-shown')));
  view.on('change', (diff) => showDiff(diff, false));
  view.on('stale', (next) => {
    stale.value = next;
  });
}

async function followKeys(muster: Client): Promise<void> {
  // A lasting failure is told once. The page keeps trying, because permissions can be granted while it is open.
  let told = '';
  for (;;) {
    try {
      const watch = muster.watch('', { repair: false, codec: rawCodec });
      for await (const { revision: at, changes } of watch.batches()) {
        told = '';
        seeRevision(at);
        addLines(changes.flatMap((change) => lineOfChange(change, at) ?? []));
      }
    } catch (error) {
      const isDenied = (error as { readonly code?: unknown }).code === 'PERMISSION_DENIED';
      const text = isDenied ? 'shows no keys, because this user may not read all of them' : String(error);
      if (text !== told) addLines([{ kind: 'cluster', subject: 'feed', text, revision: undefined }]);
      told = text;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}
