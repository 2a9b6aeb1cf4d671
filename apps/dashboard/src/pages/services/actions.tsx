/** What an operator can do to an instance. */
import type { Instance, InstancePatch } from '@muster/contract';
import { toLaneNamespace } from '@muster/contract';
import { deregisterInstance, overrideInstance } from '@muster/sdk/admin';
import { isServing, servicesPrefix } from '@muster/services';
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { GuardedRequest } from '../../api/guard.ts';
import { may } from '../../api/permissions.ts';
import type { Resource } from '../../api/resource.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Field, ReasonField } from '../../ui/dialog.tsx';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { nameInLane } from './condition.ts';
import { beginOwnDrain } from './drains/own-drains.ts';
import { forecastCalls } from './forecast.ts';
import {
  findNewRegistration,
  findStatusChange,
  findWeightChange,
  guardInstance,
  nameInstance,
} from './guards.ts';
import type { RulesWithRollout } from './routing.ts';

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
            aria-label={inRow ? `${action} ${nameInLane(instance)}` : undefined}
            onClick={() => (pending.value = { action, instance })}
          >
            {action}
          </button>
        ))}
    </>
  );
}

type ServiceProps = {
  /** The service's instances outside lanes. */
  readonly instances: readonly Instance[];
  readonly routing: Resource<RulesWithRollout>;
};

export function PendingAction(props: ServiceProps) {
  useEffect(() => close, []);
  return pending.value ? <InstanceDialog {...pending.value} {...props} /> : null;
}

type InstanceDialogProps = ServiceProps & { readonly action: Action; readonly instance: Instance };

/** Says what becomes of the service's calls when the instance gets none, if that deserves a warning. */
function warnOfLoss(instance: Instance, { instances, routing }: ServiceProps): string | undefined {
  if (instance.lane || !isServing(instance)) return undefined;

  const rules = routing.data ?? { routes: [] };
  const { before, left, remote, overflow } = forecastCalls(rules, instances, new Set([instance.id]));
  if (overflow) return overflow;
  if (left > 0)
    return routing.data
      ? undefined
      : 'The traffic rules are not known, so the calls may go to a version that was rolled back.';
  if (remote === 0) return `This is the last instance of ${instance.service} that can be called.`;
  if (before === 0) return undefined;
  return `This is the last local instance of ${instance.service} that can be called. Its calls will go to another cluster.`;
}

function InstanceDialog({ action, instance, ...service }: InstanceDialogProps) {
  const [weight, setWeight] = useState(String(instance.weight));
  const [reason, setReason] = useState('');
  const status = instance.override?.status;
  const endsCalls = action === 'Weight' ? weight.trim() !== '' && Number(weight) === 0 : action !== 'Resume';
  const warning = endsCalls && warnOfLoss(instance, service);
  const name = nameInLane(instance);
  const verb = { Weight: 'Set the weight', Maintenance: 'Begin maintenance' }[action as string] ?? action;
  return (
    <ActionDialog
      title={verb === action ? `${action} ${name}` : `${verb} of ${name}`}
      verb={verb}
      isDangerous={action === 'Remove'}
      request={buildRequest(action, instance, weight.trim(), reason)}
      caveat={warning && <Notice tone="warn">{warning}</Notice>}
      onDone={(body) => action === 'Drain' && beginOwnDrain()(body)}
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
