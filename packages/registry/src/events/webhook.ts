/**
 * Sends the events to one receiver, in order and at least once. The servers that name the receiver elect a sender, which keeps its
 * position in the store.
 */
import { getScheduler } from '@muster/admission';
import { backoffDelayMs, type Steps, sleep, sortInSteps, utf8, utf8Text, Waiters } from '@muster/base';
import { type EventType, ifAbsent } from '@muster/contract';
import type { Compare } from '@muster/kv';
import { EVENTS_PREFIX, formatEventSentence } from '@muster/services';
import { campaign } from '../election/election.ts';
import type { ServerSession } from '../election/session.ts';
import { EVERYWHERE } from './derive.ts';
import {
  decodeChunk,
  type EventChunk,
  type EventLog,
  formatPosition,
  getPosition,
  isByOperator,
  type StoredEvent,
} from './event-log.ts';

/** An event as a receiver gets it. `id` is the same in each attempt. */
export type WebhookDelivery = {
  readonly id: string;
  /** The event as a sentence of plain text. */
  readonly text: string;
  readonly event: Omit<StoredEvent, 'index'> & { readonly ns?: string };
};

export type Receiver = {
  /** Names the receiver in keys. It is the same at all servers, and reveals no address. */
  readonly id: string;
  /** Names the receiver in the log. */
  readonly name: string;
  /** The types that it gets. By default it gets what people have done, and each refusal and rollback. */
  readonly types: readonly EventType[] | 'all' | undefined;
  /** Resolves when the receiver has accepted the event. */
  send(delivery: WebhookDelivery, signal: AbortSignal): Promise<void>;
};

const BACKOFF = { firstMs: 500, maxMs: 30_000 };
/** The sender asks the store this often, even if its watch shows nothing new. */
const POLL_MS = 60_000;

export class Webhook {
  readonly #session: ServerSession;
  readonly #log: EventLog;
  readonly #receiver: Receiver;
  readonly #prefix: string;
  readonly #positionKey: Uint8Array;
  /** A receiver that is new gets the events from this time on. */
  readonly #startMs: number;

  constructor(session: ServerSession, log: EventLog, receiver: Receiver) {
    this.#session = session;
    this.#log = log;
    this.#receiver = receiver;
    this.#prefix = `${EVENTS_PREFIX}webhooks/${receiver.id}`;
    this.#positionKey = utf8(`${this.#prefix}/position`);
    this.#startMs = session.context.clock.wallMs();
  }

  /** Stands for election until the signal fires, and then resigns. It never rejects. */
  run(signal: AbortSignal): Promise<void> {
    const session = this.#session;
    const message = `cannot send events to ${this.#receiver.name}`;
    const candidate = {
      election: `${this.#prefix}/senders`,
      name: '',
      enter() {},
      start: (fence: readonly Compare[], _: bigint, ended: AbortSignal) => {
        void session.repeat(message, ended, () => this.#sendAll(fence, ended));
        return () => 0;
      },
    };
    return session.repeat(message, signal, async () => {
      await this.#readPosition();
      await campaign(session, candidate, signal);
    });
  }

  /** Rejects if the store fails. The next attempt then begins at the stored position. */
  async #sendAll(fence: readonly Compare[], ended: AbortSignal): Promise<void> {
    const { clock } = this.#session.context;
    let position = await this.#readPosition();
    while (!ended.aborted) {
      await this.#log.sync();
      const { changed, position: end } = this.#log;
      for (const { chunk, event } of await this.#findAfter(position)) {
        await this.#deliver(toDelivery(chunk, event), ended);
        if (!ended.aborted) await this.#savePosition(getPosition(event), fence, ended);
        if (ended.aborted) return;
      }

      // Events that the receiver does not get cost no write.
      if (end > position) position = end;
      const news = new Waiters();
      void changed.then(() => news.wake());
      await news.wait(clock, POLL_MS, ended);
    }
  }

  #findAfter(position: string) {
    const { chunks, position: end } = this.#log;
    const { types } = this.#receiver;
    const isWanted = (event: StoredEvent) =>
      types === 'all' || (types?.includes(event.type) ?? isByOperator(event));
    const accepts = (event: StoredEvent) =>
      getPosition(event) > position && getPosition(event) <= end && isWanted(event);
    const later = [...chunks.values()].filter((chunk) => chunk.position > position);
    return getScheduler(this.#session.context.clock).run(findOldest(later, accepts), { connection: this });
  }

  /** Resolves when the receiver has the event, or the signal has fired. */
  async #deliver(delivery: WebhookDelivery, signal: AbortSignal): Promise<void> {
    const { clock, prng } = this.#session.context;
    for (let attempt = 0; !signal.aborted; attempt++) {
      try {
        return await this.#receiver.send(delivery, signal);
      } catch (error) {
        if (signal.aborted) return;
        const fields = { error: (error as Error).message, waitingSince: delivery.event.time };
        this.#session.warn(fields, `the webhook at ${this.#receiver.name} takes no events`);
      }
      await sleep(clock, backoffDelayMs(BACKOFF, attempt, prng), signal);
    }
  }

  /** Keeps trying, because starting over would send the event again and again while the store is full. */
  async #savePosition(position: string, fence: readonly Compare[], signal: AbortSignal): Promise<void> {
    const saved = new AbortController();
    const put = { key: this.#positionKey, value: utf8(position) };
    await this.#session.repeat('cannot record events', AbortSignal.any([signal, saved.signal]), async () => {
      await this.#session.txn({ compare: [...fence], success: [{ type: 'put', put }], failure: [] });
      saved.abort();
    });
  }

  /** Resolves with the position of the last event that the receiver has, which it first stores for a new receiver. */
  async #readPosition(): Promise<string> {
    const key = this.#positionKey;
    for (;;) {
      const [stored] = (await this.#session.range({ key })).kvs;
      if (stored) return utf8Text(stored.value);

      await this.#log.sync();
      const earlier = [...this.#log.chunks.values()].filter(({ timeMs }) => timeMs < this.#startMs);
      const position =
        earlier
          .map((chunk) => chunk.position)
          .sort()
          .at(-1) ?? formatPosition(0);
      const put = { key, value: utf8(position) };
      await this.#session.txn({ compare: [ifAbsent(key)], success: [{ type: 'put', put }], failure: [] });
    }
  }
}

function* findOldest(
  chunks: readonly EventChunk[],
  accepts: (event: StoredEvent) => boolean,
): Steps<Found[]> {
  const found: Found[] = [];
  for (const chunk of chunks) {
    found.push(
      ...decodeChunk(chunk)
        .filter(accepts)
        .map((event) => ({ chunk, event })),
    );
    yield;
  }
  return yield* sortInSteps(
    found,
    ({ event: a }, { event: b }) => a.revision - b.revision || a.index - b.index,
  );
}

type Found = { readonly chunk: EventChunk; readonly event: StoredEvent };

/** The time is part of the id, because a restored store may use a revision again. */
function toDelivery({ ns }: EventChunk, { index, ...event }: StoredEvent): WebhookDelivery {
  const id = `evt_${event.revision}_${index}_${Date.parse(event.time)}`;
  const placed = ns === EVERYWHERE ? event : { ...event, ns };
  return { id, text: formatEventSentence(placed), event: placed };
}
