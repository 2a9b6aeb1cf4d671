/** What an operator can do to the shares of a service's versions. */

import type { Instance, Rollout } from '@muster/contract';
import { patchRollout, putRules, startRollout } from '@muster/sdk/admin';
import { clearShares, describeRoutes, setVersionShare } from '@muster/services';
import { useState } from 'preact/hooks';
import { ActionDialog } from '../../ui/action.tsx';
import { Field } from '../../ui/dialog.tsx';
import { percent } from '../../ui/format.ts';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { ReasonField } from './actions.tsx';
import { computeVersionShares, type Routing } from './routing.ts';

/** `rollout` is the one that the operator saw when the dialog opened. */
export type Change = {
  readonly action: 'Start' | 'Set the share' | 'Clear the shares' | 'Promote' | 'Roll back';
  readonly version: string;
  readonly share: number;
  readonly rollout: Rollout | undefined;
};

type DialogProps = Routing & {
  readonly service: string;
  readonly instances: readonly Instance[];
  readonly change: Change;
  readonly onClose: () => void;
};

export function ChangeDialog(props: DialogProps) {
  if (props.change.action === 'Start') return <StartDialog {...props} />;
  if (props.change.action === 'Clear the shares') return <ClearDialog {...props} />;
  return <ShareDialog {...props} />;
}

function StartDialog({ service, change, onClose }: DialogProps) {
  const [version, setVersion] = useState(change.version);
  const [steps, setSteps] = useState('5, 25, 50');
  const [every, setEvery] = useState('1m');
  const [deadline, setDeadline] = useState('10m');
  const [accepted, setAccepted] = useState('');
  const accept = accepted.split(',').flatMap((operation) => operation.trim() || []);
  const body = {
    version: version.trim(),
    steps: steps.split(',').map(Number),
    every: every.trim(),
    ...(accept.length > 0 && { accept }),
  };
  const request = body.steps.every(Number.isFinite)
    ? startRollout({ ns: namespace.value, service }, { ...body, deadline: deadline.trim() })
    : new Error('The steps must be numbers with commas between them, such as 5, 25, 50.');
  return (
    <ActionDialog title={`Start a rollout of ${service}`} verb="Start" request={request} onClose={onClose}>
      <p>
        The version gets each of these shares in turn, and then all calls. It is rolled back if it fails more
        often than the others, answers differently, or is slower.
      </p>
      <Field label="Version" required value={version} onText={setVersion} />
      <Field label="Steps, in per cent" required value={steps} onText={setSteps} />
      <Field label="Least duration of a step" required value={every} onText={setEvery} />
      <Field label="Deadline of a step that waits" required value={deadline} onText={setDeadline} />
      <Field
        label="Accept changes of these operations"
        placeholder="GET /orders/{id}, POST /cart"
        value={accepted}
        onText={setAccepted}
      />
    </ActionDialog>
  );
}

/** Promoting and rolling back are the two ends of a rollout's share. */
function ShareDialog({ service, instances, routes, affinity, rollout, change, onClose }: DialogProps) {
  const [reason, setReason] = useState('');
  const seen = change.rollout;
  const ofRollout = change.action !== 'Set the share' || seen?.state === 'running' ? seen : undefined;
  const { version } = ofRollout ?? change;
  const share = { Promote: 100, 'Roll back': 0 }[change.action as string] ?? change.share;
  const state = share === 100 ? 'promoted' : share === 0 ? 'rolled-back' : undefined;
  const verb = ofRollout && state ? (share === 0 ? 'Roll back' : 'Promote') : 'Set the share';
  const name = { ns: namespace.value, service };
  const next = setVersionShare(routes, version, share, ofRollout ? undefined : instances);
  const actual = computeVersionShares(next, instances).get(version) ?? 0;
  const request = ofRollout
    ? patchRollout(name, { ...(state ? { state } : { share }), ...(reason && { reason }) })
    : putRules(name, { ...next, ...(affinity && { affinity }) });
  // A click that was meant for a running rollout must not undo its rollback.
  const isOutdated = rollout?.state !== seen?.state || rollout?.startedAt !== seen?.startedAt;
  return (
    <ActionDialog
      title={verb === 'Set the share' ? `Give ${version} a share of ${share} %` : `${verb} ${version}`}
      verb={verb}
      isDangerous={verb === 'Roll back'}
      request={
        isOutdated ? new Error('The rollout has changed meanwhile. Cancel, and look at it again.') : request
      }
      onClose={onClose}
    >
      <p>
        {ofRollout && (state ? 'This ends the rollout. ' : 'The rollout goes on from this share. ')}
        The rules of {service} become:
      </p>
      <Routes routes={next.routes} />
      {Math.abs(100 * actual - share) > 1 && (
        <Notice tone="warn">
          With the instances that are serving now, {version} gets {percent(actual)} of the calls.
        </Notice>
      )}
      {ofRollout && <ReasonField value={reason} onText={setReason} />}
    </ActionDialog>
  );
}

function ClearDialog({ service, routes, affinity, onClose }: DialogProps) {
  const next = clearShares(routes);
  const request = putRules({ ns: namespace.value, service }, { ...next, ...(affinity && { affinity }) });
  return (
    <ActionDialog
      title={`Clear the shares of ${service}`}
      verb="Clear the shares"
      isDangerous
      request={request}
      onClose={onClose}
    >
      <p>
        Every instance then gets calls by its weight, also one of a version that was rolled back.
        {next.routes.length > 0 && ` The rules of ${service} become:`}
      </p>
      {next.routes.length > 0 && <Routes routes={next.routes} />}
    </ActionDialog>
  );
}

const Routes = ({ routes }: Pick<Routing, 'routes'>) => (
  <pre>{routes.map((route) => describeRoutes([route])).join('\n')}</pre>
);
