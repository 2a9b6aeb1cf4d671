/** Says in words what an event means. */
import { DEFAULT_NAMESPACE, type EventType, type RegistryEvent } from '@muster/contract';
import type { Tone } from '../status/conditions.ts';
import { wordAccessEvent, wordBackupEvent, wordSecretEvent } from './describe-audit.ts';
import { wordRules } from './describe-rules.ts';
import type { Wording } from './wording.ts';

const TYPES: Readonly<Record<EventType, true>> = {
  registered: true,
  deregistered: true,
  expired: true,
  health: true,
  status: true,
  updated: true,
  override: true,
  config: true,
  rules: true,
  rollout: true,
  sync: true,
  secret: true,
  access: true,
  backup: true,
  restore: true,
  gap: true,
};

export const EVENT_TYPES = Object.keys(TYPES) as readonly EventType[];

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

export function wordEvent(event: RegistryEvent): Wording {
  const { type, service, instance, version, config, layer, state, origin, from, to } = event;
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
    case 'override':
      return wordOverrideEvent(say, parseOverride(from), parseOverride(to));
    case 'config':
      return wordConfigEvent(say, { layer, state, to });
    case 'rules':
      return say(to === undefined ? 'had its traffic rules removed' : wordRules(to));
    case 'rollout':
      if (to === 'rolled-back') return say(`had version ${version} rolled back`, 'bad');
      return to === 'promoted'
        ? say(`had version ${version} promoted`, 'good')
        : say(`sends ${to} of its calls to version ${version}`);
    case 'sync':
      return say(SYNC_STATES[to ?? ''] ?? 'is out of sync', to === 'synced' ? 'good' : 'bad');
    case 'secret':
      return wordSecretEvent(event, namePlace(layer));
    case 'access':
      return wordAccessEvent(event);
    case 'backup':
      return wordBackupEvent(event);
    case 'restore':
      return {
        subject: 'The store',
        predicate: 'was restored from a backup or from a copy, and may lack later changes',
        tone: 'warn',
      };
    case 'gap':
      return say('are missing: the store was compacted while no server was recording', 'warn');
    default:
      // A page may outlive an upgrade of its servers.
      return {
        subject: 'An event',
        predicate: `of the type ${type satisfies never} was recorded`,
        tone: 'neutral',
      };
  }
}

/** Returns an event as plain text, with its namespace, its author and its reason. */
export function formatEventSentence(event: RegistryEvent & { readonly ns?: string }): string {
  const { ns = DEFAULT_NAMESPACE, user, address, reason } = event;
  const { subject, predicate, byline = 'by' } = wordEvent(event);
  const place = ns === DEFAULT_NAMESPACE ? '' : `In ${ns}: `;
  const author =
    (user ?? address) ? ` ${byline} ${user ?? 'somebody'}${address ? ` at ${address}` : ''}` : '';
  const sentence = `${place}${subject} ${predicate}${author}`.replace(/\.$/, '');
  return reason ? `${sentence}: "${reason}".` : `${sentence}.`;
}

/** Returns the words for a layer's namespace and lane, which are none for the default layer. */
function namePlace(layer: RegistryEvent['layer']): string {
  const place = layer?.lane ? `the lane ${layer.lane} of ${layer.ns}` : (layer?.ns ?? DEFAULT_NAMESPACE);
  return place === DEFAULT_NAMESPACE ? '' : ` in ${place}`;
}

type Override = { readonly [Field in 'status' | 'weight' | 'tags']?: string };

/** Reads `status=draining, weight=2`. */
function parseOverride(text = ''): Override {
  const fields = text.split(/, (?=(?:status|weight|tags)=)/);
  return Object.fromEntries(fields.map((field) => field.split(/=(.*)/s)));
}

/** An event has the whole override before and after, and only their difference is what the operator has done. */
function wordOverrideEvent(
  say: (predicate: string, tone?: Tone) => Wording,
  from: Override,
  to: Override,
): Wording {
  const changed = (['status', 'weight', 'tags'] as const).filter((field) => from[field] !== to[field]);
  const values = changed.flatMap((field) => {
    if (to[field] === undefined) return [];
    return field === 'status' ? to.status : `${field} ${to[field] || 'none'}`;
  });
  const cleared = changed.filter((field) => field !== 'status' && to[field] === undefined);
  const isResumed = changed.includes('status') && to.status === undefined;
  const deeds = [
    isResumed && 'was resumed',
    values.length > 0 && `was set to ${values.join(', ')}`,
    cleared.length > 0 && `got its own ${cleared.join(' and ')} back`,
  ];
  const tone = isResumed ? 'good' : getStateTone(changed.includes('status') ? to.status : undefined);
  return say(deeds.filter(Boolean).join(', and ') || 'got another reason for its override', tone);
}

function wordConfigEvent(
  say: (predicate: string, tone?: Tone) => Wording,
  { layer, state = 'promoted', to }: { [Name in 'layer' | 'state' | 'to']: RegistryEvent[Name] | undefined },
): Wording {
  const where = namePlace(layer);
  if (to === undefined) return say(`was deleted as a configuration${where}`);
  if (state === 'promoted') return say(`was configured${where}: ${to}`);

  const outcome = `${to.replace(/,.*/, '')} was ${state.replace('-', ' ')}`;
  const wording = say(`was not changed${where}: ${outcome}.`, state === 'replaced' ? 'neutral' : 'bad');
  return { ...wording, byline: 'It was written by' };
}
