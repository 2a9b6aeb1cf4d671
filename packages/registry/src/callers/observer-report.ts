/** Counts the subscriptions to a service into one server's report on who has seen a revision. */
import type { Steps } from '@muster/base';
import {
  matchesPattern,
  type Observer,
  type ObserverList,
  type StillCalled,
  type SyncFrame,
} from '@muster/contract';
import { type ReportedGaps, type ReportGap, reportGaps } from '../presence/gaps.ts';
import type { CallerLogin } from './logins.ts';
import { listServices, type ObserverClient, POLLER, type TrackedObserver } from './observer.ts';
import { mergeStillCalled } from './still-called.ts';

/**
 * A disconnected client may keep calling from its stale view, so drains wait this long for it. After that, the client has most likely
 * died or moved to another server, but it counts as unknown until `CALLER_RETURN_MS` have passed.
 */
const LOST_MS = 2_000;
/**
 * Callers that acknowledge nothing need this long to turn to other instances. Proxies ask DNS every second or two, and Traefik applies
 * changes every two seconds.
 */
const LINGER_SECONDS = 3;
/** One server's report names at most this many observers. */
const NAMED_MAX = 100;
/** One step of a report looks at this many subscriptions. */
export const STEP_ENTRIES = 512;

export type ObserverQuestion = {
  readonly ns: string;
  readonly service: string;
  readonly revision: number;
  /** Whether the report lists the observers as well as counting them. */
  readonly named: boolean;
  /** Leaves out importers. Two clusters that import each other would otherwise wait for each other. */
  readonly isLocal?: boolean;
};

export type ObserverReport = Pick<
  ObserverList,
  'seen' | 'waiting' | 'reconnecting' | 'linger' | 'stillCalled' | 'observers'
> &
  ReportedGaps & {
    /** The ids of the clusters whose importers are connected to this server, and the ids of the clusters whose importers have left. */
    readonly importers?: { readonly present: readonly string[]; readonly lost: readonly string[] };
  };

/** What a server knows of a service's callers that have no subscription with it. */
export type AbsentCallers = {
  /** Whether callers that the server does not know may be about to reconnect. */
  readonly reconnecting: boolean;
  /** Whether a client has looked the service up lately. */
  readonly isPolled: boolean;
  /** The ids of the clusters whose importers have left. */
  readonly lostImporters: readonly string[];
};

export type CallerCounts = {
  /** The importing clusters, each with whether all of its callers are known. */
  readonly importers: Map<string, boolean>;
  /** The revision that each client has seen. */
  readonly clients: Map<ObserverClient, number>;
  /** The revision that each client has seen, for clients that have been disconnected for more than `LOST_MS`. */
  readonly gone: Map<ObserverClient, number>;
  /** The number of subscriptions that acknowledge nothing. */
  silent: number;
  /** The number of subscriptions beyond the limit, which were not looked at. */
  skipped: number;
  /** The limit on the subscriptions that were looked at. */
  readonly countMax: number;
  readonly logins: Map<ObserverClient, CallerLogin>;
  /** Whether a client waits in a long poll of the service. */
  hasLongPoll: boolean;
};

/** The counts serve all questions about the service, whatever their revisions. */
export function* countCallers(
  { ns, service }: ObserverQuestion,
  entries: readonly TrackedObserver[],
  countMax: number,
  nowMs: number,
): Steps<CallerCounts> {
  const callers: CallerCounts = {
    importers: new Map(),
    clients: new Map(),
    gone: new Map(),
    silent: 0,
    skipped: 0,
    countMax,
    logins: new Map(),
    hasLongPoll: false,
  };
  let counted = 0;
  for (const [at, entry] of entries.entries()) {
    if (at % STEP_ENTRIES === 0) yield;
    const { client, login, seen, lostAtMs = nowMs, permission } = entry;
    const hasBegun = permission?.mayHaveView !== false;
    if (login.isCallerOf(ns, service) === false || (!hasBegun && entry.isDenied)) continue;
    if (client === POLLER) callers.hasLongPoll = true;
    // Subscriptions that have not begun do not count against the limit, or they could crowd out the permitted subscriptions.
    else if (hasBegun && ++counted > countMax) callers.skipped++;
    else {
      const upTo = hasBegun && client.sync ? countImporter(callers, entry, client.sync, service) : seen?.();
      const group = nowMs - lostAtMs < LOST_MS ? callers.clients : callers.gone;
      if (upTo === undefined) callers.silent++;
      else group.set(client, Math.min(upTo, group.get(client) ?? upTo));
      callers.logins.set(client, login);
    }
  }
  return callers;
}

export function buildReport(
  { ns, service, revision, named }: ObserverQuestion,
  callers: CallerCounts,
  absent: AbsentCallers,
): ObserverReport {
  const { clients, gone, silent, skipped, countMax, importers } = callers;
  const { reconnecting, lostImporters: lost } = absent;
  const isPolled = absent.isPolled || callers.hasLongPoll;
  const unsure = [...importers].flatMap(([cluster, isKnown]) => (isKnown ? [] : cluster));

  const gaps: ReportGap[] = [{ kind: 'silent', count: silent }];
  if (isPolled) gaps.push({ kind: 'polling' });
  gaps.push({ kind: 'unchecked', count: skipped, limit: countMax });
  gaps.push({ kind: 'lost', count: countBehind(gone, revision) });
  if (reconnecting) gaps.push({ kind: 'reconnecting' });
  for (const cluster of unsure) gaps.push({ kind: 'imported', cluster });

  const waiting = countBehind(clients, revision);
  const stillCalled = named ? listStillCalled(callers, ns, service) : [];
  return {
    seen: clients.size - waiting,
    waiting,
    ...reportGaps(gaps),
    ...(reconnecting && { reconnecting }),
    ...((isPolled || silent + unsure.length > 0) && { linger: LINGER_SECONDS }),
    ...(importers.size + lost.length > 0 && { importers: { present: [...importers.keys()], lost } }),
    ...(stillCalled.length > 0 && { stillCalled }),
    observers: named ? listObservers(callers, ns, revision) : [],
  };
}

/** Returns the revision that the callers behind an importer have seen. */
function countImporter(
  { importers }: CallerCounts,
  entry: TrackedObserver,
  sync: SyncFrame,
  service: string,
): number {
  const exceptions = sync.services.filter(({ name }) => matchesPattern(name, service));
  if (entry.lostAtMs === undefined) importers.set(sync.cluster, !exceptions.some(({ unknown }) => unknown));
  return Math.min(entry.seen?.() ?? 0, ...exceptions.flatMap(({ seen }) => seen ?? []));
}

function countBehind(clients: ReadonlyMap<ObserverClient, number>, revision: number): number {
  let count = 0;
  for (const upTo of clients.values()) if (upTo < revision) count++;
  return count;
}

function listStillCalled({ clients }: CallerCounts, ns: string, service: string): StillCalled[] {
  return mergeStillCalled(
    [...clients.keys()].flatMap((client) => client.listStillCalled?.(ns, service) ?? []),
  );
}

/** Clients that have not seen the revision come first. */
function listObservers({ clients, logins }: CallerCounts, ns: string, revision: number): Observer[] {
  const names: Observer[] = [];
  for (const seen of [false, true]) {
    for (const [observer, upTo] of clients) {
      if (names.length === NAMED_MAX) return names;
      if (upTo >= revision !== seen) continue;
      const { address } = observer;
      const user = logins.get(observer)?.user;
      const client = user ? `${user} (${observer.client})` : observer.client;
      const services = [...listServices(observer, ns, user)];
      names.push({ client, address, revision: upTo, seen, ...(services.length > 0 && { services }) });
    }
  }
  return names;
}
