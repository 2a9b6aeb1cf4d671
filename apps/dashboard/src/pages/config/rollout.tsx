/** Shows the latest change of a layer on its way to the readers. */
import { type ConfigRollout, describeHiding, type LayerId, toRolloutExitStatus } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { label, visible } from '../../api/raw-names.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { ReasonField } from '../../ui/dialog.tsx';
import { count, duration, number } from '../../ui/format.ts';
import { Card, Facts } from '../../ui/layout.tsx';
import { Loaded, Notice } from '../../ui/states.tsx';
import { findChangedLayer, ifMissing, isOpen, mayPublish, nameAuthor, nameLayer } from './layer.ts';
import { ReaderTable, UnknownServers } from './readers.tsx';
import { Counts, StateBadge } from './states.tsx';
import { When } from './when.tsx';
import './config.css';

const ROLLOUT_EVERY_MS = 500;
const ENDINGS = {
  promoted: { verb: 'Promote', effect: 'All readers take the value at once, without the rest of its trial.' },
  'rolled-back': { verb: 'Stop', effect: 'The readers that try the value go back to the promoted one.' },
} as const;

type Ending = { readonly state: keyof typeof ENDINGS; readonly id: string };

type Resource = ReturnType<typeof useLatestChange>;

/** Its data is `null` if the layer has no recent change. */
export function useLatestChange(layer: LayerId) {
  const load = (signal: AbortSignal) => json(configs.rollout(layer), signal).catch(ifMissing);
  return usePolled(load, [], ROLLOUT_EVERY_MS);
}

export function RolloutCard({ layer, resource }: { readonly layer: LayerId; readonly resource: Resource }) {
  const [ending, end] = useState<Ending>();

  const offer = (state: Ending['state'], id: string) => (
    <button type="button" class="small" onClick={() => end({ state, id })}>
      {ENDINGS[state].verb}
    </button>
  );
  const show = (rollout: ConfigRollout) => {
    const mayEnd = isOpen(rollout) && mayPublish(layer);
    const aside = (
      <>
        <StateBadge state={rollout.held && rollout.state === 'refused' ? 'held-back' : rollout.state} />
        {mayEnd && offer('promoted', rollout.id)}
        {mayEnd && offer('rolled-back', rollout.id)}
      </>
    );
    return (
      <Card title="Last change" aside={aside}>
        {isOpen(rollout) && <Steps rollout={rollout} />}
        <Details layer={layer} rollout={rollout} />
        <Hidings rollout={rollout} />
        <UnknownServers servers={rollout.unknown} />
        {rollout.attention.length > 0 && (
          <ReaderTable label="Answers to the change" readers={rollout.attention} />
        )}
      </Card>
    );
  };
  return (
    <>
      <Loaded resource={resource} what="the last change">
        {(rollout) => rollout && show(rollout)}
      </Loaded>
      {ending && <EndDialog layer={layer} {...ending} onClose={() => end(undefined)} />}
    </>
  );
}

function EndDialog({
  layer,
  state,
  id,
  onClose,
}: Ending & { readonly layer: LayerId; readonly onClose: () => void }) {
  const [reason, setReason] = useState('');
  const { verb, effect } = ENDINGS[state];
  return (
    <ActionDialog
      title={`${verb} the change of ${label(nameLayer(layer))}`}
      verb={verb}
      request={configs.endRollout(layer, state, id, { wait: 0, reason })}
      onClose={onClose}
    >
      <p>{effect}</p>
      <ReasonField value={reason} onText={setReason} />
    </ActionDialog>
  );
}

function Hidings({ rollout: { state, now, hidden = [] } }: { readonly rollout: ConfigRollout }) {
  if (hidden.length === 0 || (state !== 'promoted' && state !== 'trial')) return null;

  const sentences = hidden.map((hiding) => `The change ${visible(describeHiding(hiding))}.`);
  return <Notice tone={now ? 'bad' : 'warn'}>{sentences.join(' ')}</Notice>;
}

function Steps({ rollout: { state, step = 0, steps = [], every = 0 } }: { readonly rollout: ConfigRollout }) {
  const trials = steps.map((share) => `About ${share} % try it for ${duration(every * 1000)}`);
  const current = state === 'offered' ? 0 : step + 1;
  return (
    <ol class="config-steps" aria-label="Steps">
      {['Every reader checks it', ...trials, 'All take it'].map((text, index) => (
        <li key={text} aria-current={index === current ? 'step' : undefined}>
          {text}
        </li>
      ))}
    </ol>
  );
}

const listFields = (paths: readonly string[] = []) => paths.length > 0 && paths.map(label).join(', ');

function Details({ layer, rollout }: { readonly layer: LayerId; readonly rollout: ConfigRollout }) {
  const { layers, by, note, reason, evidence, minCalls, services = [] } = rollout;
  const own = findChangedLayer(rollout, layer);
  const others = layers.length > 1 ? `, together with ${count(layers.length - 1, 'other layer')}` : '';
  const isEverywhere = toRolloutExitStatus(rollout) === 0 && rollout.readers.total > 0 && !rollout.hidden;

  const trials = services.map(({ service = 'Other readers', trial, reason: finding }) => (
    <div key={service}>
      {service}: {trial.map(label).join(', ')} {finding && <span class="muted">{visible(finding)}</span>}
    </div>
  ));
  return (
    <Facts
      facts={[
        ['Version', own && `${own.version}${own.deleted ? ', which deletes the layer' : ''}${others}`],
        ['Began', <When key="" at={rollout.startedAt} />],
        ['Author', nameAuthor({ by, for: rollout.for })],
        ['Note', note && label(note)],
        [
          isOpen(rollout) ? 'Progress' : 'Outcome',
          reason ? visible(reason) : isEverywhere && 'Every reader has it.',
        ],
        ['Evidence', evidence && `It was ${visible(evidence)}.`],
        ['Calls demanded', minCalls !== undefined && number(minCalls)],
        ['Readers', <Counts key="" counts={rollout.readers} />],
        ['Trial', trials.length > 0 && trials],
        ['Fields that are gone', listFields(own?.fields.removed)],
        ['New fields that no reader keeps', listFields(rollout.ignored)],
      ]}
    />
  );
}
