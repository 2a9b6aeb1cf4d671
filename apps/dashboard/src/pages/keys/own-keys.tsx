/** The keys that Muster keeps for itself. A write by hand would pass by its checks and its history, so the console only shows them. */
import { CONFIG_STORE_PREFIX } from '@muster/contract';
import { EVENTS_PREFIX, REGISTRY_PREFIX, ROUTING_PREFIX } from '@muster/services';
import { href } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';

type Area = {
  readonly prefix: string;
  /** What the keys hold. */
  readonly what: string;
  /** The view that shows or changes it, as its name and its path. */
  readonly view?: readonly [string, string];
};

const AREAS: readonly Area[] = [
  { prefix: CONFIG_STORE_PREFIX, what: 'configurations', view: ['Config', 'config'] },
  { prefix: EVENTS_PREFIX, what: 'events', view: ['History', 'history'] },
  { prefix: `${ROUTING_PREFIX}rules/`, what: 'traffic rules and rollouts', view: ['Services', 'services'] },
  { prefix: `${REGISTRY_PREFIX}_`, what: 'servers and their checks' },
  { prefix: '/muster-secrets/', what: 'servers and their secrets' },
];

/** `name` is a key or a prefix. */
export const findOwnArea = (name: string): Area | undefined =>
  AREAS.find(({ prefix }) => name.startsWith(prefix));

export const describeOwnArea = ({ prefix, what }: Area): string =>
  `Muster keeps its own records of ${what} under ${prefix}, so these keys cannot be changed here.`;

export function OwnKeysNotice({ name }: { readonly name: string }) {
  const area = findOwnArea(name);
  if (!area) return null;
  return (
    <Notice tone="neutral">
      {describeOwnArea(area)} {area.view && <a href={href([area.view[1]])}>Go to {area.view[0]}.</a>}
    </Notice>
  );
}
