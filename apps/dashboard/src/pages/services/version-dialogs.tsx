/** What an operator can do to the shares of a service's versions. */

import type { Instance } from '@muster/contract';
import { patchRollout, putRules, startRollout } from '@muster/sdk/admin';
import { clearShares, describeRoutes, setVersionShare } from '@muster/services';
import { useState } from 'preact/hooks';
import { ActionDialog } from '../../ui/action.tsx';
import { Checkbox, Field, ReasonField } from '../../ui/dialog.tsx';
import { listSome, percent } from '../../ui/format.ts';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { countBy } from './condition.ts';
import { findRolloutChange, findRulesChange, guardRouting } from './guards.ts';
import type { RulesWithRollout } from './routing.ts';
import { computeVersionShares, isRolledBack } from './shares.ts';

/** `seen` is what the operator saw when the dialog opened. */
export type VersionChange = {
  readonly action: 'Start' | 'Set the share' | 'Clear the shares' | 'Promote' | 'Roll back';
  readonly version: string;
  readonly share: number;
  readonly seen: RulesWithRollout;
};

type DialogProps = {
  readonly service: string;
  readonly instances: readonly Instance[];
  readonly change: VersionChange;
  readonly onClose: () => void;
};

export function ChangeDialog(props: DialogProps) {
  if (props.change.action === 'Start') return <StartDialog {...props} />;
  if (props.change.action === 'Clear the shares') return <ClearDialog {...props} />;
  return <ShareDialog {...props} />;
}

function RolledBack({ version, routing }: { readonly version: string; readonly routing: RulesWithRollout }) {
  if (!isRolledBack(routing, version)) return null;

  const { rollout } = routing;
  const reason = rollout?.state === 'rolled-back' && rollout.version === version && rollout.reason;
  return (
    <Notice tone="warn">
      Version {version} was rolled back, and would get calls again. {reason && <q>{reason}</q>}
    </Notice>
  );
}

/** Returns the version to roll out, or why there is none yet, and the fields that ask for it. */
function useNewVersion(instances: readonly Instance[], { version: suggested, seen }: VersionChange) {
  const known = countBy(instances, ({ version }) => version).map(([name]) => name);
  const isOnly = (name: string) => instances.every(({ version }) => version === name);
  const [typed, setTyped] = useState(isOnly(suggested) ? '' : suggested);
  const [confirmed, confirm] = useState<string>();
  const version = typed.trim();
  const isUnknown = version !== '' && !known.includes(version);
  const fields = (
    <>
      <Field
        label="Version"
        name="version"
        required
        autocomplete="off"
        list="known-versions"
        value={typed}
        onText={setTyped}
      />
      <datalist id="known-versions">
        {known.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <RolledBack version={version} routing={seen} />
      {isUnknown && (
        <Notice tone="warn">
          <p>
            No instance has the version {version}.{known.length > 0 && ` They have ${listSome(known)}.`}
          </p>
          <Checkbox
            text="Its instances start later"
            isOn={confirmed === version}
            onChange={(isOn) => confirm(isOn ? version : undefined)}
          />
        </Notice>
      )}
    </>
  );

  if (isUnknown && confirmed !== version)
    return [new Error('Correct the version, or confirm that its instances start later.'), fields] as const;
  if (instances.length > 0 && isOnly(version))
    return [new Error(`All instances have ${version} already. Type the next version.`), fields] as const;
  return [version, fields] as const;
}

function StartDialog({ service, instances, change, onClose }: DialogProps) {
  const [version, versionFields] = useNewVersion(instances, change);
  const [steps, setSteps] = useState('5, 25, 50');
  const [every, setEvery] = useState('1m');
  const [deadline, setDeadline] = useState('10m');
  const [accepted, setAccepted] = useState('');
  const accept = accepted.split(',').flatMap((operation) => operation.trim() || []);
  const body = {
    steps: steps.split(',').map(Number),
    every: every.trim(),
    ...(accept.length > 0 && { accept }),
  };
  const request = () => {
    if (version instanceof Error) return version;
    if (!body.steps.every(Number.isFinite))
      return new Error('The steps must be numbers with commas between them, such as 5, 25, 50.');
    const start = startRollout(
      { ns: namespace.value, service },
      { version, ...body, deadline: deadline.trim() },
    );
    return { ...start, guard: guardRouting(service, change.seen, findRulesChange) };
  };
  return (
    <ActionDialog title={`Start a rollout of ${service}`} verb="Start" request={request} onClose={onClose}>
      <p>
        The version gets each of these shares in turn, and then all calls. It is rolled back if it fails more
        often than the others, answers differently, or is slower.
      </p>
      {versionFields}
      <Field label="Steps, in per cent" name="steps" required value={steps} onText={setSteps} />
      <Field label="Least duration of a step" name="every" required value={every} onText={setEvery} />
      <Field
        label="Deadline of a step that waits"
        name="deadline"
        required
        value={deadline}
        onText={setDeadline}
      />
      <Field
        label="Accept changes of these operations"
        name="accept"
        placeholder="GET /orders/{id}, POST /cart"
        value={accepted}
        onText={setAccepted}
      />
    </ActionDialog>
  );
}

/** Promoting and rolling back are the two ends of a rollout's share. */
function ShareDialog({ service, instances, change, onClose }: DialogProps) {
  const [reason, setReason] = useState('');
  const { routes, affinity, rollout: seen } = change.seen;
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
    : putRules(name, { ...next, ...(affinity && { affinity }) }, { reason: reason || undefined });
  const guard = guardRouting(service, change.seen, ofRollout ? findRolloutChange : findRulesChange);
  return (
    <ActionDialog
      title={verb === 'Set the share' ? `Give ${version} a share of ${share} %` : `${verb} ${version}`}
      verb={verb}
      isDangerous={verb === 'Roll back'}
      request={{ ...request, guard }}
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
      {share > 0 && <RolledBack version={version} routing={change.seen} />}
      <ReasonField value={reason} onText={setReason} />
    </ActionDialog>
  );
}

function ClearDialog({ service, change, onClose }: DialogProps) {
  const [reason, setReason] = useState('');
  const { routes, affinity } = change.seen;
  const next = clearShares(routes);
  const rules = { ...next, ...(affinity && { affinity }) };
  const request = putRules({ ns: namespace.value, service }, rules, { reason: reason || undefined });
  return (
    <ActionDialog
      title={`Clear the shares of ${service}`}
      verb="Clear the shares"
      isDangerous
      request={{ ...request, guard: guardRouting(service, change.seen, findRulesChange) }}
      onClose={onClose}
    >
      <p>
        Every instance then gets calls by its weight, also one of a version that was rolled back.
        {next.routes.length > 0 && ` The rules of ${service} become:`}
      </p>
      {next.routes.length > 0 && <Routes routes={next.routes} />}
      <ReasonField value={reason} onText={setReason} />
    </ActionDialog>
  );
}

const Routes = ({ routes }: Pick<RulesWithRollout, 'routes'>) => (
  <pre>{routes.map((route) => describeRoutes([route])).join('\n')}</pre>
);
