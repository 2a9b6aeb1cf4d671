/** The states of versions, changes and readers, in the words of `musterd ctl config`. */
import type { ConfigReader, ConfigRolloutState, ConfigVersion, ReaderCounts } from '@muster/contract';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { number } from '../../ui/format.ts';

type State = ConfigRolloutState | ConfigVersion['state'] | ConfigReader['state'] | 'held-back';

const TONES: Readonly<Record<State, Tone>> = {
  offered: 'warn',
  trial: 'warn',
  promoted: 'good',
  refused: 'bad',
  'held-back': 'warn',
  'rolled-back': 'bad',
  replaced: 'neutral',
  unchanged: 'neutral',
  planned: 'neutral',
  taken: 'good',
  taking: 'neutral',
  checking: 'neutral',
  accepted: 'neutral',
  silent: 'warn',
  behind: 'warn',
  ahead: 'warn',
};

const COUNTED = ['taken', 'accepted', 'refused', 'silent', 'behind', 'ahead'] as const;

export function StateBadge({ state }: { readonly state: State }) {
  return <Badge tone={TONES[state]}>{state.replace('-', ' ')}</Badge>;
}

export function Counts({ counts }: { readonly counts: ReaderCounts }) {
  if (counts.total === 0) return <span class="muted">no readers</span>;

  const busy = COUNTED.reduce((rest, state) => rest - counts[state], counts.total);
  return (
    <span class="badges">
      {COUNTED.filter((state) => counts[state] > 0).map((state) => (
        <Badge key={state} tone={TONES[state]}>
          {number(counts[state])} {state}
        </Badge>
      ))}
      {busy > 0 && <Badge tone="neutral">{number(busy)} checking or taking</Badge>}
    </span>
  );
}
