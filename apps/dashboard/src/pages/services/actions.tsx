/** What an operator can do to an instance. */
import type { Instance, InstancePatch, ServiceSummary } from '@muster/contract';
import { deregisterInstance, overrideInstance } from '@muster/sdk/admin';
import { isServing, servicesPrefix, toLaneNamespace } from '@muster/services';
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { GuardedRequest } from '../../api/guard.ts';
import { may } from '../../api/permissions.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Field } from '../../ui/dialog.tsx';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { countCallable } from './condition.ts';
import {
  findNewRegistration,
  findStatusChange,
  findWeightChange,
  guardInstance,
  nameInstance,
} from './guards.ts';

type Action = 'Drain' | 'Resume' | 'Maintenance' | 'Weight' | 'Remove';

const CONSEQUENCES = {
  Drain:
    'Callers move to the other instances, and this one finishes the calls that it has. It stays drained until you resume it, even if it registers again.',
  Maintenance: 'The instance gets no calls until you resume it, even if it registers again.',
  Resume: 'The status that the instance declares applies again.',
  Weight: 'Calls are shared in proportion to the weights, and a weight of 0 gets none.',
  Remove:
    'This deletes the registration. A program that still runs will register again, so drain it to keep calls away.',
} as const;

/** The dialog belongs to the page, so that it stays open if the instance's row moves or goes. */
const pending = signal<{ readonly action: Action; readonly instance: Instance } | undefined>(undefined);

const close = () => {
  pending.value = undefined;
};

export const mayChange = (service: string): boolean =>
  may('write', { prefix: servicesPrefix(namespace.value, service) });

export const mayChangeInstance = ({ service, id, lane }: Instance): boolean =>
  may('write', { prefix: servicesPrefix(toLaneNamespace(namespace.value, lane), service) + id });

export const ReasonField = (props: { readonly value: string; readonly onText: (text: string) => void }) => (
  <Field
    label="Reason, for your colleagues"
    name="reason"
    placeholder="optional"
    maxLength={500}
    {...props}
  />
);

function listActions({ malformed, override }: Instance): readonly Action[] {
  if (malformed) return ['Remove'];
  const status = override?.status;
  return [
    status ? 'Resume' : 'Drain',
    ...(status === 'maintenance' ? [] : (['Maintenance'] as const)),
    'Weight',
    'Remove',
  ];
}

type ActionButtonsProps = { readonly instance: Instance; readonly inRow?: boolean };

/** In a row there is room only for the first. */
export function ActionButtons({ instance, inRow }: ActionButtonsProps) {
  if (!mayChangeInstance(instance)) return null;
  return (
    <>
      {listActions(instance)
        .slice(0, inRow ? 1 : undefined)
        .map((action, index) => (
          // The first button keeps the focus when Drain turns into Resume.
          <button
            key={index === 0 ? 'first' : action}
            type="button"
            aria-label={inRow ? `${action} ${instance.id}` : undefined}
            onClick={() => (pending.value = { action, instance })}
          >
            {action}
          </button>
        ))}
    </>
  );
}

export function PendingAction({ service }: { readonly service: ServiceSummary }) {
  useEffect(() => close, []);
  return pending.value ? <InstanceDialog {...pending.value} service={service} /> : null;
}

type InstanceDialogProps = {
  readonly action: Action;
  readonly instance: Instance;
  readonly service: ServiceSummary;
};

function InstanceDialog({ action, instance, service }: InstanceDialogProps) {
  const [weight, setWeight] = useState(String(instance.weight));
  const [reason, setReason] = useState('');
  const status = instance.override?.status;
  const callable = countCallable(service);
  const isLast =
    (instance.cluster ? callable : service.serving) === 1 &&
    isServing(instance) &&
    (action !== 'Weight' || weight === '0');
  const verb = { Weight: 'Set the weight', Maintenance: 'Begin maintenance' }[action as string] ?? action;
  return (
    <ActionDialog
      title={verb === action ? `${action} ${instance.id}` : `${verb} of ${instance.id}`}
      verb={verb}
      isDangerous={action === 'Remove'}
      request={buildRequest(action, instance, weight.trim(), reason)}
      onClose={close}
    >
      <p>
        {CONSEQUENCES[action]}
        {action === 'Remove' &&
          instance.origin &&
          ` The importer restores it while ${instance.origin} has it.`}
      </p>
      {action !== 'Weight' && status && (
        <p>
          It was set to {status}
          {instance.override?.reason ? (
            <>
              : <q>{instance.override.reason}</q>
            </>
          ) : (
            '.'
          )}
        </p>
      )}
      {action === 'Weight' && (
        <Field
          label="Weight, or nothing for the instance's own"
          name="weight"
          inputMode="decimal"
          value={weight}
          onText={setWeight}
        />
      )}
      {action !== 'Remove' && <ReasonField value={reason} onText={setReason} />}
      {isLast && action !== 'Resume' && (
        <Notice tone="warn">
          This is the last {callable > 1 && 'local '}instance of {instance.service} that can be called.
          {callable > 1 && ' Its calls will go to another cluster.'}
        </Notice>
      )}
    </ActionDialog>
  );
}

function buildRequest(
  action: Action,
  instance: Instance,
  weight: string,
  reason: string,
): GuardedRequest | Error {
  const target = nameInstance(instance);
  if (action === 'Remove')
    return {
      ...deregisterInstance(target),
      guard: guardInstance(instance, findNewRegistration, findStatusChange),
    };
  if (action === 'Weight' && !Number.isFinite(Number(weight)))
    return new Error('The weight must be a number, such as 2 or 0.5.');
  const patches = {
    Drain: { status: 'draining' },
    Maintenance: { status: 'maintenance' },
    Resume: { status: null },
    Weight: { weight: weight === '' ? null : Number(weight) },
  } satisfies Record<string, InstancePatch>;
  const guard = guardInstance(instance, action === 'Weight' ? findWeightChange : findStatusChange);
  return { ...overrideInstance(target, { ...patches[action], ...(reason && { reason }) }), guard };
}
