/** Sorts the readers of a topic into the groups of a report. */
import { listLayers, toLayerId, toLayerKey } from '../store/layer-id.ts';
import { assessReader, type SelectionView } from './desired-state.ts';
import { isPathPublic, isReasonPublic } from './discretion.ts';
import {
  HIDDEN_REASON,
  type ReaderIdentity,
  type ReaderReport,
  type ReaderRow,
  type ReaderSummary,
} from './reports.ts';
import type { Stamp } from './source.ts';
import type { ReaderSubscription, ReaderTopic } from './subscription.ts';
import { isNewer } from './tag.ts';

/** An HTTP reader is `resting` between two polls. */
export type Presence = ReaderRow['presence'] | 'resting';

export type ReaderAssessment = ReturnType<typeof assessReader>;

/** The topic must have a view. `locate` returns `undefined` for a subscription that does not count. `forAll` replaces the readers' own answers. */
export function groupReaders(
  topic: ReaderTopic,
  changeId: string | undefined,
  locate: (subscription: ReaderSubscription) => Presence | undefined,
  forAll?: ReaderAssessment,
): ReaderReport['groups'] {
  const groups = new Map<string, [ReaderSummary, ReaderIdentity[]]>();
  for (const subscription of topic.subscriptions) {
    const { reader, state, ignored, lastReason, isUncounted } = subscription;
    const presence = reader && locate(subscription);
    if (reader === undefined || presence === undefined) continue;

    const assessment = forAll ?? assessReader(topic.view as SelectionView, state, reader.id, changeId);
    const { current, proposed, trial, reason, fields } = assessment;
    const answers = [current, proposed, ignored, reason, JSON.stringify(fields), lastReason, isUncounted];
    const key = [presence, subscription.wasCutOff, trial, state.used?.text, ...answers].join('\n');

    const group = groups.getOrInsertComputed(key, () => [
      summarizeReader(subscription, assessment, presence),
      [],
    ]);
    group[1].push([reader.id, reader.instances, reader.address ?? '', reader.login ?? '']);
  }
  return [...groups.values()];
}

function summarizeReader(
  { topic, state, ignored, lastReason, isUncounted, wasCutOff }: ReaderSubscription,
  { fields, ...assessment }: ReaderAssessment,
  presence: Presence,
): ReaderSummary {
  const { names, ns, lane } = topic.selection;
  const { promoted, proposals } = topic.view as SelectionView;
  const values = [promoted, ...proposals].map(({ value }) => value);
  const versions = values.flatMap((value) => value.versions);
  const secrets = versions.filter(({ secret }) => secret).map(toLayerId);
  const isSecret = secrets.length > 0;
  const hidesReason = isSecret && assessment.reason !== undefined && !isReasonPublic(fields, values);
  // Until it has accepted this change, its word is about an earlier one.
  const hasAccepted = ['accepted', 'taking', 'taken'].includes(assessment.proposed ?? '');

  return {
    names,
    ns,
    ...(lane !== undefined && { lane }),
    layers: state.used?.layers ?? [],
    ...(presence === 'resting' ? { presence: 'connected', isResting: true } : { presence }),
    ...assessment,
    ...(wasCutOff && { wasCutOff }),
    ...(ignored && { ignored: isSecret ? ignored.filter((path) => isPathPublic(path, values)) : ignored }),
    ...(isUncounted && hasAccepted && { isUncounted }),
    ...(hidesReason && { reason: HIDDEN_REASON }),
    ...(isSecret && lastReason !== undefined && { hidden: { reason: lastReason, secrets } }),
    ...(assessment.current === 'ahead' && { aheadIn: listNewerLayers(topic, state.used?.stamps ?? []) }),
  };
}

function listNewerLayers({ selection, view }: ReaderTopic, own: readonly Stamp[]): string[] {
  const stored = (view as SelectionView).promoted.value.stamps;
  return listLayers(selection)
    .filter((_, i) => isNewer(own[i] as Stamp, stored[i] as Stamp))
    .map(toLayerKey);
}
