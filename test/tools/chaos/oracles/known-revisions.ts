/** The store's history as it came to light: what watchers were told, and what was acknowledged with a revision. */
import type { Operation, Seen } from '../../../suites/model/history.ts';
import type { WatchedEvent, WatchRecord } from '../workloads/watch-record.ts';

type Known = { readonly events: readonly WatchedEvent[]; readonly text: string; readonly by: string };
type Version = { readonly revision: number; readonly seen: Seen };

export class KnownRevisions {
  /** What contradicts itself. */
  readonly contradictions: string[] = [];
  readonly #events = new Map<number, Known>();
  readonly #versions = new Map<string, Version[]>();
  readonly #covered: readonly (readonly [first: number, last: number])[];

  constructor(records: readonly WatchRecord[], history: readonly Operation[]) {
    for (const { watcher, segments } of records) {
      for (const { deliveries } of segments) {
        for (const delivery of deliveries) {
          if (delivery.type === 'events') this.#add(delivery.revision, delivery.events, watcher);
        }
      }
    }
    for (const operation of history) {
      const events = eventsOf(operation);
      if (!operation.answer || events.length === 0) continue;
      this.#add(operation.answer.revision, events, `an acknowledged ${operation.label} operation`);
    }
    const stretches = records.flatMap(({ segments }) =>
      segments.map(({ start, deliveries }) => {
        const last = Math.max(start - 1, ...deliveries.map(({ revision }) => revision));
        return [start, last] as const;
      }),
    );
    this.#covered = merged(stretches);
    this.#replay();
  }

  get revisions(): readonly number[] {
    return [...this.#events.keys()];
  }

  eventsAt(revision: number): readonly WatchedEvent[] {
    return this.#events.get(revision)?.events ?? [];
  }

  describe(revision: number): string {
    const known = this.#events.get(revision);
    return known ? `${known.text} of ${known.by}` : 'nothing';
  }

  /** Whether some watcher, or one after the other, saw all from the beginning up to there: then no write is hidden. */
  isWholeUpTo(revision: number): boolean {
    const [first] = this.#covered;
    return first !== undefined && revision <= first[1];
  }

  /** The key as it was at that revision. */
  at(key: string, revision: number): Seen {
    return this.#versions.get(key)?.findLast((version) => version.revision <= revision)?.seen;
  }

  #add(revision: number, events: readonly WatchedEvent[], by: string): void {
    const text = JSON.stringify(events.map(({ type, key, value }) => [type, key, value]));
    const known = this.#events.get(revision);
    if (!known) this.#events.set(revision, { events, text, by });
    else if (known.text !== text) {
      this.contradictions.push(`revision ${revision}: ${known.text} of ${known.by}, ${text} of ${by}`);
    }
  }

  #replay(): void {
    for (const revision of this.revisions.toSorted((a, b) => a - b)) {
      for (const { type, key, value = '' } of this.eventsAt(revision)) {
        const versions = this.#versions.get(key) ?? [];
        this.#versions.set(key, versions);
        const before = versions.at(-1)?.seen;
        const createRevision = before?.createRevision ?? revision;
        const version = (before?.version ?? 0) + 1;
        const seen = type === 'put' ? { value, modRevision: revision, createRevision, version } : undefined;
        versions.push({ revision, seen });
      }
    }
  }
}

function merged(stretches: (readonly [number, number])[]): [number, number][] {
  const out: [number, number][] = [];
  for (const [first, last] of stretches.toSorted((a, b) => a[0] - b[0])) {
    const open = out.at(-1);
    if (open && first <= open[1] + 1) open[1] = Math.max(open[1], last);
    else out.push([first, last]);
  }
  return out;
}

/** What an acknowledged operation did. */
export function eventsOf({ success, failure = [], answer }: Operation): WatchedEvent[] {
  if (!answer) return [];
  const actions = answer.succeeded === false ? failure : success;
  return actions.flatMap((action, i): WatchedEvent[] => {
    if (action.type === 'put') return [{ type: 'put', key: action.key, value: action.value }];
    const result = answer.results[i];
    const deleted = result?.type === 'delete' && result.deleted > 0;
    return action.type === 'delete' && deleted ? [{ type: 'delete', key: action.key }] : [];
  });
}
