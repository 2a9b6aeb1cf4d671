/** Answers queries for events, and has them recorded. */
import { onAbort, type Steps, sortInSteps, waitAtMost } from '@muster/base';
import {
  DEFAULT_NAMESPACE,
  type EventList,
  type EventType,
  formatEpoch,
  isRefusal,
  KvError,
  permitted,
  type RegistryEvent,
  toConfigLayerKey,
  toLaneNamespace,
} from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, ResponseHeader } from '@muster/kv';
import { EVENTS_PREFIX, EVENTS_SPAN } from '@muster/services';
import type { StoreContext } from '@muster/store-access';
import { ServerSession } from '../election/session.ts';
import { ReadAccess } from '../store/read-access.ts';
import { EVERYWHERE } from './derive.ts';
import {
  decodeChunk,
  type EventChunk,
  EventLog,
  getPosition,
  getRevision,
  isByOperator,
  type StoredEvent,
} from './event-log.ts';
import { type EventNote, Notes } from './notes.ts';
import { type EventLimits, Recorder } from './recorder.ts';
import { type Receiver, Webhook } from './webhook.ts';

export const EVENT_LIMITS: EventLimits = { eventLimit: 20_000, eventRetentionMs: 7 * 86_400_000 };

/** The fields are those of `GET /v1/events`. */
export type EventQuery = {
  readonly ns: string;
  readonly service?: string | undefined;
  readonly instance?: string | undefined;
  readonly type?: readonly EventType[] | undefined;
  readonly byOperator?: boolean | undefined;
  /** Milliseconds since 1970. */
  readonly sinceMs?: number | undefined;
  readonly limit?: number | undefined;
  readonly before?: string | undefined;
  readonly after?: string | undefined;
  /** With `after`, the answer waits for up to `ms` until there is an event, but not after `signal` has fired. */
  readonly wait?: { readonly ms: number; readonly signal?: AbortSignal } | undefined;
};

const PAGE_EVENTS = 100;
/** Neither a reader nor a compaction waits longer for pending events to be written. */
const FLUSH_MS = 3000;
/** A server that stops waits this long to hand its webhooks over. */
const RESIGN_MS = 1000;
const REMEDY = `start this gateway with --token-user NAME:PASSWORD, for a user who may read /muster/, and write ${EVENTS_PREFIX}`;

export class Events {
  readonly #context: StoreContext;
  readonly #session: ServerSession;
  readonly #log: EventLog;
  readonly #limits: EventLimits;
  readonly #closed = new AbortController();
  #recorder: Recorder | undefined;
  #notes: Notes | undefined;
  #webhooks: readonly Promise<void>[] = [];
  /** The flush after this server's latest notes. */
  #flushed: Promise<void> | undefined;

  /** `own` is the API that calls with the server's own permissions. */
  constructor(context: StoreContext, own: EtcdApi, limits: EventLimits) {
    this.#context = context;
    this.#session = new ServerSession({ ...context, api: own }, undefined, REMEDY);
    this.#log = new EventLog(this.#session);
    this.#limits = limits;
  }

  /** Begins to record events, and to send them to `receivers`. A server that `isElected` writes them sooner than the other servers. */
  record(isElected: () => boolean, receivers: readonly Receiver[] = []): void {
    if (this.#limits.eventLimit === 0 || this.#recorder) return;

    const recorder = new Recorder(this.#session, this.#log, this.#limits, isElected);
    this.#recorder = recorder;
    this.#notes = new Notes(this.#session, () => {
      this.#flushed = recorder.flush();
    });
    if (receivers.length > 0) void this.#notes.open();
    const { signal } = this.#closed;
    this.#webhooks = receivers.map((receiver) => new Webhook(this.#session, this.#log, receiver).run(signal));
  }

  /** Records an event that no change of a key shows. It resolves when the store has it, or soon if the store is away, and never rejects. */
  note(note: EventNote): Promise<unknown> | undefined {
    return this.#notes?.add(note);
  }

  /** Resolves when the notes that this server has stored cause no further writes. */
  flush(): Promise<unknown> | undefined {
    return this.#await(this.#flushed);
  }

  /** Runs a compaction after the changes that it removes have been recorded. If they cannot be recorded in time, it runs all the same. */
  async guardCompaction<T>(compact: () => Promise<T>): Promise<T> {
    await this.#await(this.#recorder?.flush());
    const result = await compact();
    await this.#await(this.#recorder?.review());
    return result;
  }

  /** See `Registry.listEvents`. */
  async list(query: EventQuery, call: EtcdCallOptions, context = this.#context) {
    const { clock } = context;
    const endMs = clock.nowMs() + (query.wait?.ms ?? 0);
    const woken = { now: Promise.withResolvers<undefined>() };
    const forget = onAbort(query.wait?.signal, () => woken.now.resolve(undefined));
    try {
      for (let isFirst = true; ; isFirst = false) {
        // The permission may be lost during a wait.
        const access = await ReadAccess.check(context, { ns: query.ns, service: query.service ?? '*' }, call);
        if (isFirst) await this.#await(this.#notes?.open());
        if (isFirst) await this.#await(this.#recorder?.flush());
        const header = await this.#log.sync().catch(explainRefusal);
        const { changed } = this.#log;
        const result = await this.#readPage(query, header, access, call);
        if (result.events.length > 0 || clock.nowMs() >= endMs || query.wait?.signal?.aborted)
          return { header, result };
        woken.now = Promise.withResolvers();
        await waitAtMost(clock, endMs - clock.nowMs(), Promise.race([changed, woken.now.promise]));
      }
    } finally {
      forget();
    }
  }

  reconnected(): void {
    this.#log.close();
    void this.#recorder?.review();
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#notes?.close();
    const resigned = waitAtMost(this.#context.clock, RESIGN_MS, Promise.all(this.#webhooks));
    await Promise.all([this.#recorder?.close(), resigned]);
    this.#log.close();
  }

  #await(work: Promise<void> | undefined): Promise<unknown> | undefined {
    return work && waitAtMost(this.#context.clock, FLUSH_MS, work);
  }

  /** A client that may read the keys of the events learns nothing more from their list. */
  async #mayReadAll(call: EtcdCallOptions): Promise<boolean> {
    const request = { ...EVENTS_SPAN, countOnly: true, uncounted: true, serializable: true };
    return (await permitted(this.#context.api.range(request, call))) !== undefined;
  }

  async #readPage(
    query: EventQuery,
    header: ResponseHeader,
    access: ReadAccess,
    call: EtcdCallOptions,
  ): Promise<EventList> {
    const { ns, service, instance, type, limit = PAGE_EVENTS } = query;
    const sinceMs = Math.max(
      query.sinceMs ?? 0,
      this.#context.clock.wallMs() - this.#limits.eventRetentionMs,
    );
    const before = parseCursor(query.before, header);
    const after = parseCursor(query.after, header);
    const { position: end, chunks: all } = this.#log;
    const chunks = [...all.values()].filter(
      (chunk) =>
        (chunk.ns === ns || chunk.ns === EVERYWHERE) &&
        (service === undefined ||
          chunk.service === service ||
          chunk.service === '' ||
          chunk.ns === EVERYWHERE) &&
        chunk.timeMs >= sinceMs &&
        (!chunk.isNote || chunk.position <= end) &&
        chunk.position > (after ?? ''),
    );
    const readable = await access.filter(
      chunks.flatMap((chunk) => (chunk.ns === ns ? chunk.service || '*' : [])),
    );
    const hidden = await findHiddenLayers(chunks, ns, access);
    const isAuditor = chunks.some(isConfidential) && (await this.#mayReadAll(call));
    const isOfService = (event: StoredEvent) =>
      (service ?? event.service) === event.service || event.services?.includes(`${ns}/${service}`) === true;
    const accepts = (event: StoredEvent) =>
      (isOfWholeStore(event) || (isOfService(event) && (instance ?? event.instance) === event.instance)) &&
      (type?.includes(event.type) ?? true) &&
      (!query.byOperator || isByOperator(event)) &&
      isSeenFrom(ns, event) &&
      !hidden.has(findLayerKey(event) ?? '') &&
      Date.parse(event.time) >= sinceMs &&
      getPosition(event) > (after ?? '') &&
      (before === undefined || getPosition(event) < before);
    const shown = chunks.filter((chunk) =>
      isConfidential(chunk) ? isAuditor : chunk.ns !== ns || readable.has(chunk.service || '*'),
    );
    const enough = after === undefined ? limit + 1 : Number.POSITIVE_INFINITY;
    const found = await this.#context.inSlices(call, findNewest(shown, accepts, enough));
    const page = after === undefined ? found.slice(0, limit) : found.slice(-limit);
    const formatCursor = (position: string) => `${formatEpoch(header)}.${position}`;
    const isCut = found.length > limit;
    const events: RegistryEvent[] = [];
    for (const event of page) events.push(await showEvent(event, ns, access));
    return {
      events,
      cursor: formatCursor(isCut && after !== undefined ? getPosition(page[0] as StoredEvent) : end),
      ...(isCut && after === undefined && { next: formatCursor(getPosition(page.at(-1) as StoredEvent)) }),
    };
  }
}

/** Reads of secrets, changes of access and backups name users and their addresses. */
const isConfidential = ({ isNote, stream }: EventChunk): boolean => isNote && stream !== 'restore';

/** Such an event says that the history of every service has a hole. */
const isOfWholeStore = ({ type }: StoredEvent): boolean => type === 'gap' || type === 'restore';

/** The events of a default layer are listed in every namespace. */
const isSeenFrom = (ns: string, { layer }: StoredEvent): boolean =>
  !layer || layer.ns === ns || layer.ns === DEFAULT_NAMESPACE;

/** Finds the layers whose changes the client may not read. */
async function findHiddenLayers(chunks: readonly EventChunk[], ns: string, access: ReadAccess) {
  const hidden = new Set<string>();
  for (const chunk of chunks.filter((candidate) => candidate.ns === EVERYWHERE && !candidate.isNote))
    for (const event of decodeChunk(chunk).filter((candidate) => isSeenFrom(ns, candidate))) {
      const key = findLayerKey(event);
      if (key && !(await access.mayReadConfig(key))) hidden.add(key);
    }
  return hidden;
}

/** A stored event names the services of all namespaces, each as `NS/SERVICE`. */
async function showEvent({ index: _, services: all, ...event }: StoredEvent, ns: string, access: ReadAccess) {
  const names = all?.flatMap((name) => (name.startsWith(`${ns}/`) ? name.slice(ns.length + 1) : []));
  const services = names ? [...(await access.filter(names))] : [];
  return services.length > 0 ? { ...event, services } : event;
}

/** Returns the key that a client must be permitted to read, to see the event of a configuration. */
function findLayerKey({ config, layer }: StoredEvent): string | undefined {
  return config && toConfigLayerKey(config, toLaneNamespace(layer?.ns ?? DEFAULT_NAMESPACE, layer?.lane));
}

/** Lists the accepted events, newest first. Beyond the first `enough` events, the list may have gaps. */
function* findNewest(
  chunks: EventChunk[],
  accepts: (event: StoredEvent) => boolean,
  enough: number,
): Steps<StoredEvent[]> {
  const newestFirst = (a: StoredEvent, b: StoredEvent) => b.revision - a.revision || b.index - a.index;
  let found: StoredEvent[] = [];
  let oldestNeeded = '';
  for (const chunk of yield* sortInSteps(chunks, (a, b) => (a.position < b.position ? 1 : -1))) {
    if (chunk.position < oldestNeeded) break;
    found.push(...decodeChunk(chunk).filter(accepts));
    if (found.length >= 2 * enough) {
      found = found.sort(newestFirst).slice(0, enough);
      oldestNeeded = getPosition(found.at(-1) as StoredEvent);
    }
    yield;
  }
  return yield* sortInSteps(found, newestFirst);
}

function parseCursor(cursor: string | undefined, header: ResponseHeader): string | undefined {
  if (cursor === undefined) return undefined;
  const [, epoch, position] = /^([\w-]+)\.(\d{16}\.\d{7})$/.exec(cursor) ?? [];
  if (position === undefined)
    throw new KvError('BAD_REQUEST', {
      detail: 'query: before and after take the next or the cursor of a list of events',
    });
  if (epoch === formatEpoch(header) && getRevision(position) <= (header.revision ?? 0)) return position;
  throw new KvError('FOREIGN_EPOCH', {
    detail: 'the cursor is from a store that has been replaced since: omit it',
  });
}

/** A refusal of the server's own login must not look like a refusal of the client's login. */
function explainRefusal(error: unknown): never {
  throw isRefusal(error)
    ? new KvError('NOT_CAPABLE', { detail: `the events cannot be read: ${REMEDY}` })
    : error;
}
