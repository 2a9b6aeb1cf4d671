/** Holds blocking queries until their answer changes. Those with the same question share one watch and its reads. */
import { type ClientId, getScheduler, type Release } from '@muster/admission';
import type { Timer } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CacheSubscription } from '@muster/registry';
import { findSpellings } from '../shared/any-case.ts';
import type { AdapterContext } from '../shared/context.ts';
import { type ConsulAnswer, type ConsulAnswers, unconfirmed } from './answers.ts';
import type { ConsulQuery } from './question.ts';

/** The gateway's count of long polls, and its signal to answer them. */
export type LongPolls = {
  takeStream(call: { readonly source?: string }): Release;
  onRelease(release: () => void): () => void;
};

/** The response, which emits `close` if its client leaves. */
type HeldResponse = {
  readonly destroyed: boolean;
  on(event: 'close', listener: () => void): unknown;
  off(event: 'close', listener: () => void): unknown;
};

type Context = AdapterContext & { readonly longPolls: LongPolls };
type Waiter = { readonly checksum: number; readonly wake: (outcome?: ConsulAnswer | KvError) => void };

/** As in Consul, a wait is longer by up to this part, so that clients do not stay in step. */
const JITTER = 1 / 16;
/** No watch tells a user who may read only a part of a namespace of a further service, so such a list is read this often. */
const PART_POLL_MS = 500;

export class BlockingQueries {
  readonly #context: Context;
  readonly #answers: ConsulAnswers;
  readonly #watches = new Map<string, Watch>();

  constructor(context: Context, answers: ConsulAnswers) {
    this.#context = context;
    this.#answers = answers;
  }

  /** Resolves with the next answer, or with the current one when the time is up, the client leaves or the server stops. */
  async answer(question: ConsulQuery, client: ClientId, res: HeldResponse): Promise<ConsulAnswer> {
    const release = this.#context.longPolls.takeStream({ source: question.source ?? '' });
    try {
      const first = await this.#answers.answer(question, client);
      const isNews = question.index < first.index || (await this.#isFromOtherStore(question, first));
      if (isNews || res.destroyed) return first;
      const outcome = await this.#wait(question, first, res);
      if (outcome === undefined) return res.destroyed ? first : await this.#answers.answer(question, client);
      if (outcome instanceof KvError) throw outcome;
      if (question.isConsistent && !outcome.isCurrent) throw unconfirmed();
      return outcome;
    } finally {
      release();
    }
  }

  /** An index that the store has not reached is from Consul, or from before a wipe. Its client would miss every change. */
  async #isFromOtherStore(
    question: ConsulQuery,
    { index, names, isCurrent }: ConsulAnswer,
  ): Promise<boolean> {
    if (question.index <= index || !isCurrent || names.length === 0) return false;
    const services = this.#context.registry.cache;
    const query = { ...question, service: names[0] as string };
    const subscription = services.subscribe(query, () => {});
    try {
      const isAhead = () => question.index > subscription.revision;
      return isAhead() && (await services.readConsistent(query)).isCurrent && isAhead();
    } finally {
      subscription.close();
    }
  }

  async #wait(
    question: ConsulQuery,
    { body, names }: ConsulAnswer,
    res: HeldResponse,
  ): Promise<ConsulAnswer | KvError | undefined> {
    const { clock, prng, longPolls, registry } = this.#context;
    const { ns, service, view, credentials } = question;
    const key = JSON.stringify([ns, service, view.key, credentials, question.calls]);
    const watch = this.#watches.getOrInsertComputed(
      key,
      () => new Watch(this.#context, this.#answers, question),
    );
    const woken = Promise.withResolvers<ConsulAnswer | KvError | undefined>();
    const waiter = { checksum: body.checksum, wake: woken.resolve };
    const end = (): void => woken.resolve(undefined);
    const timer = clock.schedule(question.waitMs * (1 + JITTER * prng.float()), end);
    const unregister = longPolls.onRelease(end);
    res.on('close', end);
    watch.add(waiter);
    const called = question.calls === false ? [] : names;
    const polls = called.map((name) => registry.observers.addLongPoll({ ns, name, credentials }));
    const outcome = await woken.promise;
    for (const leave of polls) leave();
    clock.cancel(timer);
    unregister();
    res.off('close', end);
    if (watch.remove(waiter)) this.#watches.delete(key);
    // Thousands wake together.
    await getScheduler(clock).yield();
    return outcome;
  }
}

class Watch {
  readonly #context: Context;
  readonly #answers: ConsulAnswers;
  readonly #question: ConsulQuery;
  readonly #waiters = new Set<Waiter>();
  readonly #subscriptions = new Map<string, CacheSubscription>();
  #isDue = false;
  #isReading = false;
  #poll: Timer | undefined;

  constructor(context: Context, answers: ConsulAnswers, question: ConsulQuery) {
    this.#context = context;
    this.#answers = answers;
    this.#question = { ...question, index: 0, isConsistent: false, isStale: true };
  }

  add(waiter: Waiter): void {
    this.#waiters.add(waiter);
    void this.#check();
  }

  /** Returns true if that was the last one, which closes the watch. */
  remove(waiter: Waiter): boolean {
    this.#waiters.delete(waiter);
    if (this.#waiters.size > 0) return false;
    if (this.#poll) this.#context.clock.cancel(this.#poll);
    for (const subscription of this.#subscriptions.values()) subscription.close();
    return true;
  }

  async #check(): Promise<void> {
    this.#isDue = true;
    if (this.#isReading) return;
    this.#isReading = true;
    while (this.#isDue && this.#waiters.size > 0) {
      await getScheduler(this.#context.clock).yield();
      this.#isDue = false;
      // Those who come during the read may have a newer answer.
      const waiters = [...this.#waiters];
      try {
        const answer = await this.#answers.answer(this.#question);
        if (this.#waiters.size > 0) this.#follow(answer);
        for (const { checksum, wake } of waiters) if (checksum !== answer.body.checksum) wake(answer);
      } catch (error) {
        for (const { wake } of waiters) wake(KvError.from(error));
      }
    }
    this.#isReading = false;
  }

  #follow({ names, exists }: ConsulAnswer): void {
    const services = this.#context.registry.cache;
    const subscribe = (service: string, listener: () => void): void => {
      if (this.#subscriptions.has(service)) return;
      this.#subscriptions.set(service, services.subscribe({ ...this.#question, service }, listener));
      this.#isDue = true;
    };
    for (const name of names) subscribe(name, () => void this.#check());
    if (this.#question.service === '*') {
      const { clock } = this.#context;
      if (this.#poll) clock.cancel(this.#poll);
      if (names[0] !== '*') this.#poll = clock.schedule(PART_POLL_MS, () => void this.#check());
      return;
    }
    // A service without instances may appear in any spelling, which only a user who may list the namespace can learn.
    if (exists || !services.peek({ ...this.#question, service: '*' }, Number.POSITIVE_INFINITY)) return;
    subscribe('*', () => {
      const spellings = findSpellings(services, this.#question);
      if (Array.isArray(spellings) && spellings.some((name) => !this.#subscriptions.has(name)))
        void this.#check();
    });
  }
}
