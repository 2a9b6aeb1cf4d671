/** Answers questions from the cache of services, with the indexes that blocking queries need. */

import type { ClientId } from '@muster/admission';
import { setRecent } from '@muster/base';
import { isRefusal, KvError } from '@muster/contract';
import type { KnownService, Registry, ServiceCache } from '@muster/registry';
import { findSpellings } from '../shared/any-case.ts';
import type { AdapterContext } from '../shared/context.ts';
import { Bodies, type Body } from './bodies.ts';
import type { ConsulQuery } from './question.ts';

export type ConsulAnswer = {
  readonly body: Body;
  /** A revision at which the body was as it is now. It is above 0, and rises when the body changes. */
  readonly index: number;
  readonly isCurrent: boolean;
  /** The services that were read. */
  readonly names: readonly string[];
  /** Whether any of them has instances, shown or not. */
  readonly exists: boolean;
};

type Read = KnownService | KvError;

const REMEMBERED_MAX = 1024;
const SPELLINGS_MAX = 16;

export class ConsulAnswers {
  readonly #services: ServiceCache;
  readonly #observers: Registry['observers'];
  readonly #bodies: Bodies;
  /** A spelling is still read when its last instance has gone, because that deletion must raise the index. */
  readonly #spellings = new Map<string, readonly string[]>();
  /** The latest body of each view of a whole namespace, for each user. */
  readonly #latest = new Map<string, { readonly checksum: number; readonly index: number }>();

  constructor({ registry, clock, budget }: AdapterContext) {
    this.#services = registry.cache;
    this.#observers = registry.observers;
    this.#bodies = new Bodies(clock, budget);
  }

  /** Answers at once if a stale answer will do and nothing has changed. Throws or rejects with a `KvError`. */
  answer(question: ConsulQuery, client?: ClientId): ConsulAnswer | Promise<ConsulAnswer> {
    if (question.service === '*') return this.#list(question, client);
    return then(this.#read(question, client), (first) => {
      if (first.exists && !question.isConsistent) return first;
      // The list of spellings may be old, which must not make a service look empty.
      const all = this.#readOne({ ...question, mayLag: false }, '*');
      return all instanceof Promise
        ? all.then((read) => (isKnown(read) ? this.#read(question, client) : first))
        : first;
    });
  }

  /** Covers the services of the namespace that the user may read. */
  #list(question: ConsulQuery, client: ClientId | undefined): ConsulAnswer | Promise<ConsulAnswer> {
    return then(this.#services.listReadable(question, question.isConsistent), ({ names, changedAt }) => {
      const isWhole = names[0] === '*';
      // A part of a namespace would cost the store a read for each of its services.
      const isStale = question.isStale || !isWhole;
      return then(this.#readEach({ ...question, isStale }, names), (reads) => {
        // A list that lacked a service for any other reason would say that it has no instances.
        for (const read of reads)
          if (!isKnown(read) && (read.code !== 'PERMISSION_DENIED' || isWhole)) throw read;
        return this.#merge(question, names, reads, client, changedAt);
      });
    });
  }

  #read(question: ConsulQuery, client: ClientId | undefined): ConsulAnswer | Promise<ConsulAnswer> {
    return then(this.#findNames(question), (names) =>
      then(this.#readEach(question, names), (reads) => this.#merge(question, names, reads, client)),
    );
  }

  #readEach(question: ConsulQuery, names: readonly string[]): Read[] | Promise<Read[]> {
    const reads = names.map((name) => this.#readOne(question, name));
    return reads.some((read) => read instanceof Promise) ? Promise.all(reads) : (reads as Read[]);
  }

  #findNames(question: ConsulQuery): readonly string[] | Promise<readonly string[]> {
    const { ns, service } = question;
    return then(findSpellings(this.#services, question), (current) => {
      const key = `${ns}/${current[0]}`;
      const earlier = this.#spellings.get(key) ?? [];
      if (current.length === 1 && earlier.length === 0 && current[0] === service) return current;
      const names = [...new Set([...current, service, ...earlier.slice(0, SPELLINGS_MAX)])].sort();
      setRecent(this.#spellings, key, names, REMEMBERED_MAX);
      return names;
    });
  }

  #readOne(question: ConsulQuery, service: string): Read | Promise<Read> {
    const read = this.#readFromCache(question, service);
    return read instanceof Promise ? read.catch(KvError.from) : read;
  }

  #readFromCache(
    { ns, credentials, source, mayLag = false, calls, isConsistent, isStale }: ConsulQuery,
    service: string,
  ): KnownService | Promise<KnownService> {
    const query = { ns, service, credentials, source, mayLag, calls };
    if (isConsistent) return this.#services.readConsistent(query);
    return isStale ? this.#services.read(query) : this.#services.readLatest(query);
  }

  #merge(
    question: ConsulQuery,
    asked: readonly string[],
    reads: readonly Read[],
    client: ClientId | undefined,
    askedAt = 0,
  ) {
    const known = reads.filter(isKnown);
    const snapshots = known
      .map(({ snapshot }) => snapshot)
      .filter(({ services }) => services.entries.length > 0);
    const exists = snapshots.length > 0;
    // A user may be permitted only one spelling, and without a quorum an unused one cannot be confirmed as empty.
    for (const [i, read] of reads.entries())
      if (!isKnown(read) && !exists && (!isRefusal(read) || asked[i] === question.service)) throw read;
    const isCurrent = reads.every((read) => (isKnown(read) ? read.isCurrent : isRefusal(read)));
    if (question.isConsistent && !isCurrent) throw unconfirmed();
    const changedAt = Math.max(1, askedAt, ...known.map((state) => state.changedAt));
    const names = asked.filter((_, i) => isKnown(reads[i] as Read));
    if (exists && question.calls !== false && question.service !== '*')
      for (const name of names) this.#observers.noteLookup({ ...question, name });
    return then(this.#bodies.encode(question.view, snapshots, client), (body): ConsulAnswer => {
      const index = question.service === '*' ? this.#computeIndex(question, body, changedAt) : changedAt;
      return { body, index, isCurrent, names, exists };
    });
  }

  /** Most changes in a namespace leave its list of services as it is, so the index stays while the body does. */
  #computeIndex(
    { ns, view, credentials, index: held }: ConsulQuery,
    { checksum }: Body,
    changedAt: number,
  ): number {
    const key = JSON.stringify([ns, view.key, credentials]);
    const latest = this.#latest.get(key);
    const kept = latest?.checksum === checksum ? Math.min(latest.index, changedAt) : changedAt;
    // An index in between comes from another server, which may have seen a body that this one has missed.
    const index = held > kept ? changedAt : kept;
    setRecent(this.#latest, key, { checksum, index }, REMEMBERED_MAX);
    return index;
  }
}

export const unconfirmed = (): KvError =>
  new KvError('NO_LEADER', {
    detail: 'no quorum confirms the answer: without consistent, you get the last known state',
  });

const isKnown = (read: Read): read is KnownService => !(read instanceof KvError);

/** Continues at once unless `value` is a promise. */
function then<T, U>(value: T | Promise<T>, next: (value: T) => U | Promise<U>): U | Promise<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}
