/** A reduction leaves parts out of a seed's run. This file converts it to and from flags. */
import type { Settings } from './settings.ts';

/** Overrides for the settings that the seed chose. */
export type Reduction = Partial<
  Pick<Settings, 'workloads' | 'faults' | 'injections' | 'clients' | 'members' | 'faultMs'>
>;

/** For `parseArgs`. */
export const REDUCTION_FLAGS = {
  workloads: { type: 'string' },
  /** Kinds of faults, each as likely as the others. */
  faults: { type: 'string' },
  /** Numbers of the faults that are put in, as the timeline names them. */
  injections: { type: 'string' },
  clients: { type: 'string' },
  members: { type: 'string' },
  /** Milliseconds after which all faults end. */
  until: { type: 'string' },
} as const;

const NONE = 'none';

export function reductionOf(flags: Partial<Record<keyof typeof REDUCTION_FLAGS, string>>): Reduction {
  const { workloads, faults, injections, clients, members, until } = flags;
  const listOf = (text: string) => (text === NONE ? [] : text.split(','));
  return {
    ...(workloads !== undefined && { workloads: listOf(workloads) }),
    ...(faults !== undefined && {
      faults: Object.fromEntries(listOf(faults).map((name) => [name, 1])),
    }),
    ...(injections !== undefined && { injections: listOf(injections).map(Number) }),
    ...(clients !== undefined && { clients: Number(clients) }),
    ...(members !== undefined && { members: Number(members) }),
    ...(until !== undefined && { faultMs: Number(until) }),
  };
}

/** The command that replays a seed with nothing but what is left. */
export function commandOf(seed: number, left: Reduction): string {
  const { workloads, faults, injections, clients, members, faultMs } = left;
  const kinds = faults && Object.keys(faults);
  const flags = { workloads, faults: kinds, injections, clients, members, until: faultMs };
  const texts = Object.entries(flags)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `--${name} ${String(value) || NONE}`);
  return ['npm run sim -- --seed', seed, ...texts].join(' ');
}
