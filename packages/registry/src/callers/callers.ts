/** Tells which clients call a service and which revision each has seen, by adding up the observers of all servers. */
import { type ClientId, LIMITS, Limiter } from '@muster/admission';
import { onAbort, type Steps, waitAtMost } from '@muster/base';
import { KvError, listPatterns } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { StoreContext } from '@muster/store-access';
import { describeUnknown } from '../presence/gaps.ts';
import { checkAccess } from '../store/instances.ts';
import { identify, type PeerQueries, type QueryPeers } from '../store/peer-queries.ts';
import { ReadAccess } from '../store/read-access.ts';
import { type CallsQuestion, mergeCalls, reportCalls } from './calls.ts';
import type { ObserverQuestion, ObserverReport } from './observer-report.ts';
import type { Observers } from './observers.ts';
import { mergeStillCalled } from './still-called.ts';

/** The options that only a server can give to a `Registry`. */
export type ServerOnlyOptions = {
  readonly queryPeers?: QueryPeers;
  /** Asks a stand-alone gateway's watches for progress. Otherwise they do not hear of revisions that change none of their keys. It never rejects. */
  readonly catchUp?: (question: ObserverQuestion) => Promise<void> | undefined;
  /** Returns the user of a token, which only a member can. Limits then count all tokens of a user together, and lists find a token's roles. */
  readonly findUser?: (token: string) => string | undefined;
};

export type ObserversQuery = {
  readonly ns: string;
  readonly service: string;
  /** The revision that the callers should have seen. The default covers all changes so far. */
  readonly revision?: number | undefined;
  /** Leaves out the callers in the clusters that import this cluster. */
  readonly isLocal?: boolean;
  /** The answer waits for up to `ms` until all known callers have seen the revision, but not after `signal` has fired. */
  readonly wait?: { readonly ms: number; readonly signal?: AbortSignal } | undefined;
};

/** The polling backoff starts low, because most clients acknowledge within milliseconds. */
const POLL_BACKOFF_MS = { first: 5, most: 1_000 };
/** Once all known clients have seen the change, a member that does not answer is asked this many times, because it may only be busy. */
const SILENT_CHANCES = 2;

export class Callers {
  readonly #context: StoreContext;
  readonly #table: Observers;
  readonly #observerQuery;
  readonly #callQuery;
  readonly #options: ServerOnlyOptions;
  /** A waiting request counts against both limiters, so that neither one service nor one user can take all slots. */
  readonly #heldByService: Limiter;
  readonly #heldByAsker = new Limiter({ capacity: LIMITS.observerWaits.capacity });

  constructor(context: StoreContext, table: Observers, peerQueries: PeerQueries, options: ServerOnlyOptions) {
    this.#context = context;
    this.#table = table;
    this.#options = options;
    this.#observerQuery = peerQueries.add({
      name: 'observers',
      questionsMax: 32,
      report: this.#report.bind(this),
    });
    this.#callQuery = peerQueries.addSingle('calls', (question: CallsQuestion) =>
      reportCalls(table, question),
    );
    this.#heldByService = new Limiter(LIMITS.observerWaits, context.clock);
  }

  /** See `Registry.listObservers`. */
  async listObservers(query: ObserversQuery, call: EtcdCallOptions) {
    const { ns, service, wait, isLocal = false } = query;
    let access = await ReadAccess.check(this.#context, { ns, service }, call);
    const { header } = access;
    // A deletion leaves no revision in the service's keys, so only the store's revision is sure to cover it.
    const revision = query.revision ?? header.revision ?? 0;
    if (revision > (header.revision ?? 0)) {
      const detail = `query /revision: ${revision} given, but the store is at ${header.revision}: omit it to ask about all changes so far`;
      throw new KvError('FUTURE_REVISION', { detail });
    }
    if (wait?.ms) {
      await this.#hold({ ns, service, revision, isLocal, named: false }, wait, call);
      // The caller may have lost the permission while waiting.
      access = await ReadAccess.check(this.#context, { ns, service }, call);
    }
    const list = await this.#collect({ ns, service, revision, isLocal, named: true }, identify(call));
    const named = list.observers.flatMap(({ services = [] }) => services);
    const readable = await access.filter(named);
    const observers = list.observers.map(({ services: all, ...observer }) => {
      const services = all?.filter((name) => readable.has(name));
      return services?.length ? { ...observer, services } : observer;
    });
    return { header: access.header, result: { service, revision, ...list, observers } };
  }

  /** See `Registry.listCalls`. */
  async listCalls({ ns, services }: CallsQuestion, call: EtcdCallOptions) {
    const context = this.#context;
    await context.refuseScopedToken(call);
    const [first = '*', ...rest] = new Set(services);
    let { header } = await checkAccess(context.api, { ns, service: first }, call);
    // Only the first check has to wait for the member to catch up.
    for (const service of rest)
      ({ header } = await checkAccess(context.api, { ns, service, serializable: true }, call));
    const answers = await this.#callQuery.ask({ ns, services }, identify(call));
    const reports = [await context.inSlices(call, reportCalls(this.#table, { ns, services }))];
    for (const { report } of answers ?? []) if (report) reports.push(report);
    const named = () => reports.flatMap(({ calls }) => calls.flatMap(({ from, to }) => [from ?? to, to]));
    const readable =
      services && (await new ReadAccess(context, ns, call, header).filter([...services, ...named()]));
    // A prefix of a name that the client has given tells it nothing new.
    const given = new Set(services?.flatMap(listPatterns));
    const mayRead = (name: string) => given.has(name) || readable?.has(name) !== false;
    const result = await context.inSlices(
      call,
      mergeCalls(reports, mayRead, describeUnknown(reports, answers)),
    );
    return { header, result };
  }

  *#report(questions: readonly ObserverQuestion[]): Steps<ObserverReport[] | Promise<ObserverReport[]>> {
    const waits = questions.flatMap((question) => this.#options.catchUp?.(question) ?? []);
    const reports = this.#table.reports(questions);
    if (waits.length === 0) return yield* reports;
    return Promise.all(waits).then(async () => this.#context.scheduler.run(reports, { connection: this }));
  }

  /** Polls until all known clients have seen the change, the time is up or the signal fires. */
  async #hold(
    question: ObserverQuestion,
    wait: NonNullable<ObserversQuery['wait']>,
    call: EtcdCallOptions,
  ): Promise<void> {
    const { clock } = this.#context;
    const clientId = identify(call);
    const leave = this.#takeSlot(question, clientId, call.token);
    const over = Promise.withResolvers<true>();
    const timer = clock.schedule(wait.ms, () => over.resolve(true));
    const forget = onAbort(wait.signal, () => over.resolve(true));
    try {
      let chances = SILENT_CHANCES;
      for (let pauseMs = POLL_BACKOFF_MS.first; ; pauseMs = Math.min(2 * pauseMs, POLL_BACKOFF_MS.most)) {
        const { waiting, reconnecting, memberSilent } = await this.#collect(question, clientId);
        if (waiting === 0 && !reconnecting && (!memberSilent || --chances === 0)) return;
        if (await waitAtMost(clock, pauseMs, over.promise)) return;
      }
    } finally {
      clock.cancel(timer);
      forget();
      leave();
    }
  }

  /** Takes a slot for a waiting request, and returns the function that frees it. The slots of streams would not do, since any watch can fill them. */
  #takeSlot(
    { ns, service }: ObserverQuestion,
    { address = '' }: ClientId,
    token: string | undefined,
  ): () => void {
    const name = `${ns}/${service}`;
    // A token whose user a member does not know may be invented. A stand-alone gateway takes each token for a user.
    const user = token && (this.#options.findUser ? this.#options.findUser(token) : token);
    const asker = user ? `user ${user}` : address;
    if (!this.#heldByService.admits(name) || !this.#heldByAsker.admits(asker)) {
      const detail = `too many requests are waiting (limit ${LIMITS.observerWaits.capacity}): omit wait, or retry later`;
      throw new KvError('RATE_LIMITED', { detail });
    }
    this.#heldByService.take(name);
    this.#heldByAsker.take(asker);
    return () => {
      this.#heldByService.release(name);
      this.#heldByAsker.release(asker);
    };
  }

  async #collect(question: ObserverQuestion, clientId: ClientId) {
    const others = await this.#observerQuery.ask(question, clientId);
    const { scheduler } = this.#context;
    await scheduler.yield(clientId);
    const reports = await scheduler.run(this.#report([question]), clientId);
    for (const { report } of others ?? []) if (report) reports.push(report);
    const unknown = [...describeUnknown(reports, others), ...describeLostImporters(reports)];
    const waiting = reports.reduce((sum, report) => sum + report.waiting, 0);
    const reconnecting = reports.some((report) => report.reconnecting);
    const linger = Math.max(...reports.map((report) => report.linger ?? 0));
    const stillCalled = mergeStillCalled(reports.flatMap((report) => report.stillCalled ?? []));
    return {
      allSeen: waiting === 0 && unknown.length === 0 && stillCalled.length === 0,
      seen: reports.reduce((sum, report) => sum + report.seen, 0),
      waiting,
      unknown,
      ...(reconnecting && { reconnecting }),
      ...(linger > 0 && { linger }),
      ...(stillCalled.length > 0 && { stillCalled }),
      ...(others?.some(({ report }) => report === undefined) && { memberSilent: true }),
      observers: reports
        .flatMap(({ observers }) => observers)
        .sort((a, b) => Number(a.seen) - Number(b.seen)),
    };
  }
}

/** Describes the clusters whose importers are connected nowhere. An importer that has left one server may be connected to another server. */
function describeLostImporters(reports: readonly ObserverReport[]): string[] {
  const lost = new Set(reports.flatMap(({ importers }) => importers?.lost ?? []));
  for (const id of reports.flatMap(({ importers }) => importers?.present ?? [])) lost.delete(id);
  return [...lost].map((id) => `callers in the importing cluster ${id}, whose importer is not connected`);
}
