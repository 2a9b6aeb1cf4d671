/** Tells the drains of several operators apart, so that one of them can be ended alone. */
import type { Instance, RegistryEvent } from '@muster/contract';

/** The requests of one dialog or command follow each other more closely than this. */
const PAUSE_MS = 5_000;

/** A drain that was made in this browser. */
export type OwnDrain = {
  /** When its first instance was drained, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The revisions of its writes. */
  readonly revisions: readonly number[];
};

/** The instances that one person has drained at one go. */
export type DrainGroup = {
  readonly reason: string | undefined;
  /** The event of its last instance, which has the author and the time. There is none for a lane, or for an old drain. */
  readonly event: RegistryEvent | undefined;
  /** It was made in this browser. */
  readonly isOwn: boolean;
  readonly instances: Instance[];
};

const isDraining = (override: string | undefined) => override?.includes('status=draining') === true;

/** Groups drained instances by their reason, their author and their time. Both `events` and the result have the newest first. */
export function groupDrains(
  instances: readonly Instance[],
  events: readonly RegistryEvent[],
  ownDrains: readonly OwnDrain[],
): DrainGroup[] {
  const starts = events.filter(({ from, to }) => isDraining(to) && !isDraining(from));
  const latest = new Map(starts.toReversed().map((event) => [`${event.service}/${event.instance}`, event]));
  const ownByRevision = new Map(ownDrains.flatMap((own) => own.revisions.map((revision) => [revision, own])));
  const dated = instances.map((instance) => {
    const event = instance.lane ? undefined : latest.get(`${instance.service}/${instance.id}`);
    const own = ownByRevision.get(event?.revision ?? instance.modRevision);
    return { instance, event, own, timeMs: event ? Date.parse(event.time) : (own?.timeMs ?? 0) };
  });

  const drains: DrainGroup[] = [];
  const open = new Map<string, { drain: DrainGroup; timeMs: number }>();
  for (const { instance, event, own, timeMs } of dated.sort((a, b) => b.timeMs - a.timeMs)) {
    const reason = instance.override?.reason;
    const key = JSON.stringify(own?.timeMs ?? [reason, event?.user, event?.address]);
    const later = open.get(key);
    const isPart = later && (own || later.timeMs - timeMs < PAUSE_MS);
    const drain = isPart ? later.drain : { reason, event, isOwn: own !== undefined, instances: [] };
    if (!isPart) drains.push(drain);
    drain.instances.push(instance);
    open.set(key, { drain, timeMs });
  }
  return drains;
}

/** Chooses the drain that Resume ends unless the person chooses others: the only one, or else the latest that is known to be theirs. */
export function chooseOwnDrain(
  drains: readonly DrainGroup[],
  user: string | undefined,
): DrainGroup | undefined {
  if (drains.length === 1) return drains[0];
  return drains.find(({ isOwn, event }) => isOwn || (user !== undefined && event?.user === user));
}
