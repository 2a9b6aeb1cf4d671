/** Says in words what an event means. */
import { DEFAULT_NAMESPACE, type RegistryEvent } from '@muster/contract';
import type { Tone } from './badge.tsx';

/** The tones of the values of `health` and `status`. */
const TONES = new Map<string | undefined, Tone>([
  ['passing', 'good'],
  ['up', 'good'],
  ['warning', 'warn'],
  ['draining', 'warn'],
  ['critical', 'bad'],
  ['down', 'bad'],
]);

const getStateTone = (state: string | undefined): Tone => TONES.get(state) ?? 'neutral';

export const SYNC_STATES: Readonly<Record<string, string>> = {
  synced: 'is in sync',
  unreachable: 'cannot be reached',
  refused: 'refuses the importer',
  empty: 'has lost its instances',
  stopped: 'is no longer followed',
};

/** The subject and the predicate make a sentence. The tone is that of the state to which the event has led. */
type Wording = { readonly subject: string; readonly predicate: string; readonly tone: Tone };

export function wordEvent({
  type,
  service,
  instance,
  version,
  config,
  layer,
  state,
  origin,
  from,
  to,
}: RegistryEvent): Wording {
  const subject =
    type === 'gap'
      ? 'Events'
      : (config ?? (origin && `The origin ${origin}`) ?? [service, instance].filter(Boolean).join('/'));
  const say = (predicate: string, tone: Tone = 'neutral') => ({ subject, predicate, tone });
  const before = from ? ` from ${from}` : '';
  switch (type) {
    case 'registered': {
      const registered = to ? `registered as ${to}` : 'registered';
      return say(version ? `${registered} with version ${version}` : registered, getStateTone(to ?? 'up'));
    }
    case 'deregistered':
      return say('deregistered');
    case 'expired':
      return say('expired: its lease was not renewed', 'bad');
    case 'health':
    case 'status':
      return say(`went${before} to ${to}`, getStateTone(to));
    case 'updated':
      return say(`changed${before} to ${to ?? 'nothing'}`);
    case 'override': {
      if (to === undefined) return say(`had its override${from ? ` ${from}` : ''} cleared`, 'good');
      const text = to.replace('status=', '').replace('weight=', 'weight ');
      return say(`was set to ${text}`, getStateTone(/status=(\w+)/.exec(to)?.[1]));
    }
    case 'config':
      return wordConfigEvent(say, { layer, state, to });
    case 'rules':
      return say(to === undefined ? 'had its traffic rules removed' : `got the traffic rules ${to}`);
    case 'rollout':
      if (to === 'rolled-back') return say(`had version ${version} rolled back`, 'bad');
      return to === 'promoted'
        ? say(`had version ${version} promoted`, 'good')
        : say(`sends ${to} of its calls to version ${version}`);
    case 'sync':
      return say(SYNC_STATES[to ?? ''] ?? 'is out of sync', to === 'synced' ? 'good' : 'bad');
    case 'gap':
      return say('are missing: the store was compacted while no server was recording', 'warn');
  }
}

function wordConfigEvent(
  say: (predicate: string, tone?: Tone) => Wording,
  { layer, state = 'promoted', to }: { [Name in 'layer' | 'state' | 'to']: RegistryEvent[Name] | undefined },
): Wording {
  const place = layer?.lane ? `the lane ${layer.lane} of ${layer.ns}` : (layer?.ns ?? DEFAULT_NAMESPACE);
  const where = place === DEFAULT_NAMESPACE ? '' : ` in ${place}`;
  if (to === undefined) return say(`was deleted as a configuration${where}`);
  if (state === 'promoted') return say(`was configured${where}: ${to}`);
  return say(`was not changed${where}: ${to}`, state === 'replaced' ? 'neutral' : 'bad');
}
