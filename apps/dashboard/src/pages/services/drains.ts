/** Tells the drains of several operators apart, so that one of them can be ended alone. */
import type { Instance, RegistryEvent } from '@muster/contract';

/** The requests of one dialog or command follow each other more closely than this. */
const PAUSE_MS = 5_000;

/** The instances that one person has drained at one go. */
export type Drain = {
  readonly reason: string | undefined;
  /** The event of its last instance, which has the author and the time. There is none for a lane, or for an old drain. */
  readonly event: RegistryEvent | undefined;
  readonly instances: Instance[];
};

const isDraining = (override: string | undefined) => override?.startsWith('status=draining') === true;

/** Groups drained instances by their reason, their author and their time. Both `events` and the result have the newest first. */
export function groupDrains(instances: readonly Instance[], events: readonly RegistryEvent[]): Drain[] {
  const starts = events.filter(({ from, to }) => isDraining(to) && !isDraining(from));
  const latest = new Map(starts.toReversed().map((event) => [`${event.service}/${event.instance}`, event]));
  const dated = instances.map((instance) => {
    const event = instance.lane ? undefined : latest.get(`${instance.service}/${instance.id}`);
    return { instance, event, timeMs: event ? Date.parse(event.time) : 0 };
  });

  const drains: Drain[] = [];
  const open = new Map<string, { drain: Drain; timeMs: number }>();
  for (const { instance, event, timeMs } of dated.sort((a, b) => b.timeMs - a.timeMs)) {
    const reason = instance.override?.reason;
    const key = JSON.stringify([reason, event?.user, event?.address]);
    const later = open.get(key);
    const drain = later && later.timeMs - timeMs < PAUSE_MS ? later.drain : { reason, event, instances: [] };
    if (drain !== later?.drain) drains.push(drain);
    drain.instances.push(instance);
    open.set(key, { drain, timeMs });
  }
  return drains;
}

/** Chooses the drain that Resume ends unless the person chooses others: the only one, or else the latest of this user. */
export function chooseOwnDrain(drains: readonly Drain[], user: string | undefined): Drain | undefined {
  return drains.length === 1 ? drains[0] : drains.find(({ event }) => event && event.user === user);
}
