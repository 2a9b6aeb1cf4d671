/** `/v1/services/{name}/observers` lists a service's callers and whether they have seen its latest change. */

import { type ClientId, LIMITS, Limiter } from '@muster/admission';
import { deferred, waitAtMost } from '@muster/base';
import { KvError, type ObserverList } from '@muster/contract';
import type { ResponseHeader } from '@muster/kv';
import { serviceSpan } from '@muster/registry';
import type { Reply } from '../../http/reply.ts';
import { clientIdIn } from '../../http/request-body.ts';
import { getRevision, type V1Context, type V1Deps } from '../context/context.ts';
import { readableServices } from '../context/readable-services.ts';
import type { ObserverQuestion, Observers } from '../observers/observers.ts';
import type { PeerObservers } from '../observers/peer-observers.ts';
import { unknownCallers } from '../observers/unknown-callers.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { V1Request } from '../routing/router.ts';
import { readNamespace } from './services.ts';
import { parseWait } from './wait-params.ts';

type ObserversRequest = V1Request<'listObservers'>;
type Found = Omit<ObserverList, 'service' | 'revision'>;

/** The polling backoff starts low, because most clients acknowledge within milliseconds. */
const POLL_BACKOFF_MS = { first: 5, most: 1_000 };
/** Once all known clients have seen the change, a silent member is asked this many times: it may be busy. */
const SILENT_CHANCES = 2;

export class ObserversRoute {
  readonly #context: V1Context;
  readonly #table: Observers;
  /** Absent in a standalone gateway. */
  readonly #others: PeerObservers<'observers'> | undefined;
  readonly #findUser: V1Deps['findUser'];
  /** Waiting requests count against both, so that neither one service nor one user can take all slots. */
  readonly #heldByService: Limiter;
  readonly #heldByAsker: Limiter;

  constructor(
    context: V1Context,
    table: Observers,
    others: PeerObservers<'observers'> | undefined,
    findUser: V1Deps['findUser'],
  ) {
    this.#findUser = findUser;
    this.#context = context;
    this.#heldByService = new Limiter(LIMITS.observerWaits, context.clock);
    this.#heldByAsker = new Limiter({ capacity: LIMITS.observerWaits.capacity });
    this.#table = table;
    this.#others = others;
  }

  async list(request: ObserversRequest): Promise<Reply> {
    const { waitMs = 0 } = parseWait(request);
    const ns = readNamespace(request);
    const service = request.path('name');
    const clientId = request.call.caller ?? clientIdIn(request.hono);
    await this.#context.refuseScopedToken(request.call);
    const first = await this.#newestChange(ns, service, request);
    const revision = request.query.revision ?? first.revision;
    let { header } = first;
    if (revision > getRevision(header)) {
      const detail = `query /revision: ${revision} given, but the store is at ${getRevision(header)}: omit it to ask about all changes so far`;
      throw new KvError('FUTURE_REVISION', { detail });
    }
    if (waitMs > 0) {
      await this.#hold({ ns, service, revision, named: false }, clientId, waitMs, request);
      // The caller may have lost the permission while waiting.
      ({ header } = await this.#newestChange(ns, service, request));
    }
    const list = await this.#collect({ ns, service, revision, named: true }, clientId);
    const named = list.observers.flatMap(({ services = [] }) => services);
    const readable = await readableServices(this.#context, ns, named, request.call);
    const observers = list.observers.map(({ services: all, ...observer }) => {
      const services = all?.filter((name) => readable.has(name));
      return services?.length ? { ...observer, services } : observer;
    });
    return json({ service, revision, ...list, observers }, 200, storeHeaders(this.#context, header));
  }

  /** This read is also the permission check: listing a service's callers requires read access to the service. */
  async #newestChange(
    ns: string,
    service: string,
    { call }: ObserversRequest,
  ): Promise<{ readonly header: ResponseHeader; readonly revision: number }> {
    const { api, catalog } = this.#context;
    // A deletion leaves no revision in the keys, so only the store's own covers it. But the watches of a stand-alone
    // gateway reach that one late, and its reports never claim `allSeen` anyway.
    if (this.#others === undefined) {
      const { header, snapshot } = await catalog.read({ ns, service }, call);
      return { header, revision: snapshot.services.modRevision };
    }
    const { header } = await api.range(
      { ...serviceSpan(ns, service), countOnly: true, uncounted: true },
      call,
    );
    return { header, revision: getRevision(header) };
  }

  /** Polls until all known clients have seen the change, the time is up, the client leaves or the server stops. */
  async #hold(
    question: ObserverQuestion,
    clientId: ClientId,
    waitMs: number,
    request: ObserversRequest,
  ): Promise<void> {
    const { clock, limits } = this.#context;
    const leave = this.#takeSlot(question, clientId, request.call.token);
    const over = deferred<true>();
    const end = () => over.resolve(true);
    const timer = clock.schedule(Math.min(waitMs, limits.longPollSeconds * 1000), end);
    const forget = this.#context.onRelease(end);
    request.signal()?.addEventListener('abort', end, { once: true });
    if (request.signal()?.aborted) end();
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
    const user = token && (this.#findUser ? this.#findUser(token) : token);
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

  async #collect(question: ObserverQuestion, clientId: ClientId): Promise<Found> {
    const others = await this.#others?.ask(question, clientId);
    const { scheduler } = this.#context;
    await scheduler.yield(clientId);
    const reports = await scheduler.run(this.#table.reports([question]), clientId);
    for (const { report } of others ?? []) if (report) reports.push(report);
    const unknown = unknownCallers(reports, others);
    const waiting = reports.reduce((sum, report) => sum + report.waiting, 0);
    const reconnecting = reports.some((report) => report.reconnecting);
    return {
      allSeen: waiting === 0 && unknown.length === 0,
      seen: reports.reduce((sum, report) => sum + report.seen, 0),
      waiting,
      unknown,
      ...(reconnecting && { reconnecting }),
      ...(others?.some(({ report }) => report === undefined) && { memberSilent: true }),
      observers: reports
        .flatMap(({ observers }) => observers)
        .sort((a, b) => Number(a.seen) - Number(b.seen)),
    };
  }
}
