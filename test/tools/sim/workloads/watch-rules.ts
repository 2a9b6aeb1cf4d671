import type { Event, KeyValue, WatchRequest, WatchResponse } from '@muster/kv';
import { covers } from '../../../suites/model/model-txn.ts';
import { type Change, type History, isSameEvent, isSameState } from '../history.ts';

type Events = Extract<WatchResponse, { type: 'events' }>;

/**
 * Checks one watch against the store's history (etcd's API guarantees). Every matching change must come once, in order,
 * in whole revisions and with the right previous value. A bookmark must not pass an undelivered event.
 */
export class WatchRules {
  readonly #history: History;
  readonly #request: WatchRequest;
  readonly #compactRevision: () => number;
  #isCreated = false;
  /** The first revision of which it has not been told yet, 0 before it is known. */
  next: number;
  events = 0;

  /** `compactRevision` is that of the member that serves the watch. */
  constructor(history: History, request: WatchRequest, compactRevision: () => number) {
    this.#history = history;
    this.#request = request;
    this.#compactRevision = compactRevision;
    this.next = request.startRevision ?? 0;
  }

  /** Checks a response, and returns a description of the problem if there is one. */
  take(response: WatchResponse): string | undefined {
    const revision = response.header.revision as number;
    if (response.type === 'created') return this.#create(revision);
    if (response.type === 'canceled') return this.#end(response.compactRevision, response.reason);
    if (!this.#isCreated) return `${response.type} before it was created`;
    return response.type === 'events' ? this.#deliver(response) : this.#bookmark(revision);
  }

  #create(revision: number): string | undefined {
    if (this.#isCreated) return 'created twice';
    this.#isCreated = true;
    if (this.next === 0) this.next = revision + 1;
    return undefined;
  }

  #deliver({ batch }: Events): string | undefined {
    const { events, lastRevision, headerRevision } = batch;
    if (lastRevision < this.next) return `events of ${lastRevision} behind ${this.next - 1}`;
    if (headerRevision < lastRevision) return `header ${headerRevision} of events up to ${lastRevision}`;
    const wanted = this.#wanted(lastRevision);
    this.next = lastRevision + 1;
    this.events += events.length;
    for (let i = 0; i < Math.max(wanted.length, events.length); i++) {
      const [change, event] = [wanted[i], events[i]];
      if (!change || !event || !isSameEvent(event, change.event)) {
        return `${told(event)} where there was ${told(change?.event)}, of events up to ${lastRevision}`;
      }
      const wrong = this.#checkBefore(event, change);
      if (wrong !== undefined) return wrong;
    }
    return undefined;
  }

  #checkBefore({ prevKv, kv }: Event, { before, event }: Change): string | undefined {
    if (!this.#request.prevKv)
      return prevKv && `a previous value that was not asked for, with ${told(event)}`;
    if (prevKv ? before && isSameState(prevKv, before) : !before) return undefined;
    // A compacted previous value is rightly absent.
    if (!prevKv && kv.modRevision <= this.#compactRevision()) return undefined;
    const of = (state: KeyValue | undefined) => (state ? `one of revision ${state.modRevision}` : 'none');
    return `${of(prevKv)} as the value before ${told(event)}, where there was ${of(before)}`;
  }

  #bookmark(revision: number): string | undefined {
    if (revision < this.next - 1) return `a bookmark at ${revision} behind ${this.next - 1}`;
    const [skipped] = this.#wanted(revision);
    this.next = revision + 1;
    return skipped && `a bookmark at ${revision} and not ${told(skipped.event)}`;
  }

  #end(compactRevision: number, reason: string): string | undefined {
    if (compactRevision === 0) return reason === '' ? 'canceled without a reason' : undefined;
    if (compactRevision > this.#compactRevision())
      return `canceled by a compaction at ${compactRevision} that was not`;
    if (compactRevision > this.next) return undefined;
    return `canceled by the compaction at ${compactRevision}, when ${this.next} was to come`;
  }

  /** Returns the changes still to be delivered up to revision `last`. */
  #wanted(last: number): Change[] {
    const { filters } = this.#request;
    return this.#history
      .between(this.next, last)
      .flatMap(({ changes }) => changes)
      .filter(({ event }) => covers(this.#request, event.kv.key))
      .filter(({ event }) => !filters?.includes(event.type === 'put' ? 'noput' : 'nodelete'));
  }
}

function told(event: Event | undefined): string {
  return event ? `${event.type} at ${event.kv.modRevision}` : 'nothing';
}
