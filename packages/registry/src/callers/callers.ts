/** Tells who calls a service and what they have seen, from the observers of all members. */
import { type ClientId, LIMITS, Limiter } from '@muster/admission';
import { deferred, onAbort, utf8Text, waitAtMost } from '@muster/base';
import { type CallList, KvError, permitted } from '@muster/contract';
import type { StoreContext } from '@muster/etcd';
import type { CallOptions } from '@muster/kv';
import type { Catalog } from '../catalog/catalog.ts';
import { checkAccess } from '../store/instances.ts';
import { type CallsQuestion, mergeCalls, reportCalls } from './calls.ts';
import type { ObserverQuestion, ObserverReport, Observers } from './observers.ts';
import { type AskOthers, describeUnknown, Survey } from './other-members.ts';

/** What only a member of a cluster can offer. A stand-alone gateway and `musterctl` have neither. */
export type MemberOptions = {
  readonly askOthers?: AskOthers;
  /** Lets limits count all tokens of a user together, and lists find a token's roles. */
  readonly findUser?: (token: string) => string | undefined;
};

export type ObserversQuery = {
  readonly ns: string;
  readonly service: string;
  /** The revision that the callers should have seen. The default covers all changes so far. */
  readonly revision?: number | undefined;
  /** The answer waits for up to `ms` until all known callers have seen it, but not after `signal` has fired. */
  readonly wait?: { readonly ms: number; readonly signal?: AbortSignal } | undefined;
};

/** The polling backoff starts low, because most clients acknowledge within milliseconds. */
const POLL_BACKOFF_MS = { first: 5, most: 1_000 };
/** Once all known clients have seen the change, a silent member is asked this many times: it may be busy. */
const SILENT_CHANCES = 2;
/** With more names than this, it is cheaper to ask about the whole namespace first. */
const FEW_NAMES = 8;
/** Each name costs a read. Further ones count as not readable. */
const NAMES_MAX = 256;

export class Callers {
  readonly #context: StoreContext;
  readonly #catalog: Catalog;
  readonly #table: Observers;
  readonly #observerSurvey: Survey<ObserverQuestion, ObserverReport>;
  readonly #callSurvey: Survey<CallsQuestion, CallList>;
  readonly #options: MemberOptions;
  /** Waiting requests count against both, so that neither one service nor one user can take all slots. */
  readonly #heldByService: Limiter;
  readonly #heldByAsker = new Limiter({ capacity: LIMITS.observerWaits.capacity });

  constructor(context: StoreContext, catalog: Catalog, table: Observers, options: MemberOptions) {
    this.#context = context;
    this.#catalog = catalog;
    this.#table = table;
    this.#options = options;
    const observers = { name: 'observers', questionsMax: 32, report: table.reports.bind(table) };
    this.#observerSurvey = new Survey(observers, context.scheduler, options.askOthers);
    function* report([question]: readonly CallsQuestion[]) {
      return question ? [yield* reportCalls(table, question)] : [];
    }
    this.#callSurvey = new Survey(
      { name: 'calls', questionsMax: 1, report },
      context.scheduler,
      options.askOthers,
    );
    this.#heldByService = new Limiter(LIMITS.observerWaits, context.clock);
  }

  /** See `Registry.listObservers`. */
  async listObservers(query: ObserversQuery, call: CallOptions) {
    const { ns, service, wait } = query;
    await this.#context.refuseScopedToken(call);
    const first = await this.#readNewestChange(ns, service, call);
    const revision = query.revision ?? first.revision;
    let { header } = first;
    if (revision > (header.revision ?? 0)) {
      const detail = `query /revision: ${revision} given, but the store is at ${header.revision}: omit it to ask about all changes so far`;
      throw new KvError('FUTURE_REVISION', { detail });
    }
    if (wait?.ms) {
      await this.#hold({ ns, service, revision, named: false }, wait, call);
      // The caller may have lost the permission while waiting.
      ({ header } = await this.#readNewestChange(ns, service, call));
    }
    const list = await this.#collect({ ns, service, revision, named: true }, identify(call));
    const named = list.observers.flatMap(({ services = [] }) => services);
    const readable = await this.#filterReadable(ns, named, call);
    const observers = list.observers.map(({ services: all, ...observer }) => {
      const services = all?.filter((name) => readable.has(name));
      return services?.length ? { ...observer, services } : observer;
    });
    return { header, result: { service, revision, ...list, observers } };
  }

  /** See `Registry.listCalls`. */
  async listCalls({ ns, services }: CallsQuestion, call: CallOptions) {
    const context = this.#context;
    await context.refuseScopedToken(call);
    const [first = '*', ...rest] = new Set(services);
    let { header } = await checkAccess(context.api, { ns, service: first }, call);
    // Only the first check has to wait for the member to catch up.
    for (const service of rest)
      ({ header } = await checkAccess(context.api, { ns, service, serializable: true }, call));
    const answers = await this.#callSurvey.ask({ ns, services }, identify(call));
    const reports = [await context.inSlices(call, reportCalls(this.#table, { ns, services }))];
    for (const { report } of answers ?? []) if (report) reports.push(report);
    const named = () =>
      reports
        .flatMap(({ calls }) => calls.flatMap(({ from, to }) => [from ?? to, to]))
        .filter((name) => name !== '*');
    const readable = services && (await this.#filterReadable(ns, [...services, ...named()], call));
    const mayRead = (name: string) => name === '*' || readable?.has(name) !== false;
    const result = await context.inSlices(
      call,
      mergeCalls(reports, mayRead, describeUnknown(reports, answers)),
    );
    return { header, result };
  }

  /** See `Registry.answerMember`. */
  async answer(question: Uint8Array): Promise<Uint8Array | undefined> {
    const message = JSON.parse(utf8Text(question));
    return (await this.#observerSurvey.answer(message)) ?? this.#callSurvey.answer(message);
  }

  /** Returns those of `names` that the client may read. Call it only after the store has accepted another read with `call`. */
  async #filterReadable(
    ns: string,
    names: readonly string[],
    call: CallOptions,
  ): Promise<ReadonlySet<string>> {
    const all = new Set(names);
    // A store that has served a client without a token has no users.
    if (call.token === undefined) return all;
    const mayRead = (service: string) =>
      permitted(checkAccess(this.#context.api, { ns, service, serializable: true }, call));
    if (all.size > FEW_NAMES && (await mayRead('*'))) return all;
    const readable = new Set<string>();
    for (const name of [...all].slice(0, NAMES_MAX)) if (await mayRead(name)) readable.add(name);
    return readable;
  }

  /** This read is also the permission check: listing a service's callers requires read access to the service. */
  async #readNewestChange(ns: string, service: string, call: CallOptions) {
    // A deletion leaves no revision in the keys, so only the store's own covers it. But the watches of a stand-alone
    // gateway reach that one late, and its reports never claim `allSeen` anyway.
    if (this.#options.askOthers === undefined) {
      const { header, snapshot } = await this.#catalog.read({ ns, service }, call);
      return { header, revision: snapshot.services.modRevision };
    }
    const { header } = await checkAccess(this.#context.api, { ns, service }, call);
    return { header, revision: header.revision ?? 0 };
  }

  /** Polls until all known clients have seen the change, the time is up or the signal fires. */
  async #hold(
    question: ObserverQuestion,
    wait: NonNullable<ObserversQuery['wait']>,
    call: CallOptions,
  ): Promise<void> {
    const { clock } = this.#context;
    const clientId = identify(call);
    const leave = this.#takeSlot(question, clientId, call.token);
    const over = deferred<true>();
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

  /** Returns the function that frees the slot. It is not a stream's slot, since anybody's watches can fill those. */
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
    const others = await this.#observerSurvey.ask(question, clientId);
    const { scheduler } = this.#context;
    await scheduler.yield(clientId);
    const reports = await scheduler.run(this.#table.reports([question]), clientId);
    for (const { report } of others ?? []) if (report) reports.push(report);
    const unknown = describeUnknown(reports, others);
    const waiting = reports.reduce((sum, report) => sum + report.waiting, 0);
    const reconnecting = reports.some((report) => report.reconnecting);
    const linger = Math.max(...reports.map((report) => report.linger ?? 0));
    return {
      allSeen: waiting === 0 && unknown.length === 0,
      seen: reports.reduce((sum, report) => sum + report.seen, 0),
      waiting,
      unknown,
      ...(reconnecting && { reconnecting }),
      ...(linger > 0 && { linger }),
      ...(others?.some(({ report }) => report === undefined) && { memberSilent: true }),
      observers: reports
        .flatMap(({ observers }) => observers)
        .sort((a, b) => Number(a.seen) - Number(b.seen)),
    };
  }
}

/** A call that names no client counts as one of its own. */
const identify = (call: CallOptions): ClientId => call.caller ?? { address: '', connection: call };
