import type { RegistryEvent } from '@muster/contract';

/** The overview reads `read` events to show `shown`. One service gets more than `perService` of those only if room is left. */
export const RECENT_EVENTS = { read: 200, shown: 10, perService: 4 };

/** Chooses the newest events, so that a service in a crash loop leaves room for the others. Both lists have the newest first. */
export function selectRecentEvents(events: readonly RegistryEvent[]): RegistryEvent[] {
  const byService = [...Map.groupBy(events, ({ service }) => service).values()];
  const surplus = new Set(byService.flatMap((own) => own.slice(RECENT_EVENTS.perService)));
  const ranked = events.toSorted((a, b) => Number(surplus.has(a)) - Number(surplus.has(b)));

  const chosen = new Set(ranked.slice(0, RECENT_EVENTS.shown));
  return events.filter((event) => chosen.has(event));
}
