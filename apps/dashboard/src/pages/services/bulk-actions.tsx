/** Drains or resumes all instances that a search has found, such as those of a version, a zone or a host. */
import type { Instance } from '@muster/contract';
import { getRules, listEvents, listInstances, overrideInstance } from '@muster/sdk/admin';
import { compileSearch } from '@muster/services';
import { useEffect, useState } from 'preact/hooks';
import { getErrorMessage } from '../../api/errors.ts';
import type { GuardedRequest } from '../../api/guard.ts';
import { mapInParallel } from '../../api/parallel.ts';
import { hasSettled, useLoaded } from '../../api/resource.ts';
import { json, userName } from '../../api/session.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Badge } from '../../ui/badge.tsx';
import { Checkbox, ReasonField } from '../../ui/dialog.tsx';
import { count, duration, listSome, number } from '../../ui/format.ts';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { mayChangeInstance } from './actions.tsx';
import { nameInLane } from './condition.ts';
import { chooseOwnDrain, type DrainGroup, groupDrains } from './drains/drains.ts';
import { beginOwnDrain, listOwnDrains } from './drains/own-drains.ts';
import { type Forecast, forecastCalls } from './forecast.ts';
import { type FindChange, findStatusChange, guardInstance, nameInstance } from './guards.ts';

const EVENTS_READ = 1000;
const OVERFLOWS_SHOWN = 3;

type Verb = 'Drain' | 'Resume';

type BulkProps = {
  /** The words by which the instances were found. */
  readonly search: string;
  readonly instances: readonly Instance[];
};

type DialogProps = BulkProps & { readonly onClose: () => void };

/** Neither touches an instance in maintenance, which somebody took out of service for another reason. */
const APPLIES: Readonly<Record<Verb, (instance: Instance) => boolean>> = {
  Drain: ({ override, malformed }) => !malformed && (override?.status ?? 'up') === 'up',
  Resume: ({ override }) => override?.status === 'draining',
};

export function BulkActions(props: BulkProps) {
  // The dialog keeps what it opened with, so that nothing is changed that its preview has not shown.
  const [pending, setPending] = useState<BulkProps & { verb: Verb }>();
  const close = () => setPending(undefined);
  return (
    <>
      {(['Drain', 'Resume'] as const).map((verb) => {
        const instances = props.instances.filter(APPLIES[verb]);
        return (
          instances.some(mayChangeInstance) && (
            <button key={verb} type="button" onClick={() => setPending({ ...props, verb, instances })}>
              {verb} {count(instances.length, 'instance')}
            </button>
          )
        );
      })}
      {pending?.verb === 'Drain' && <DrainDialog {...pending} onClose={close} />}
      {pending?.verb === 'Resume' && <ResumeDialog {...pending} onClose={close} />}
    </>
  );
}

function buildRequests(
  { instances, search }: BulkProps,
  status: 'draining' | null,
  reason: string,
): GuardedRequest[] {
  // An id may have come back with another version, or in another zone.
  const matches = compileSearch(search);
  const findMismatch: FindChange<Instance> = (_, now) =>
    matches(now) ? undefined : 'It no longer matches the search';
  return instances.map((instance) => ({
    ...overrideInstance(nameInstance(instance), { status, ...(reason && { reason }) }),
    guard: guardInstance(instance, findStatusChange, findMismatch),
  }));
}

type Preview = Forecast & { readonly name: string; readonly chosen: number };

const COLUMNS: readonly Column<Preview>[] = [
  { title: 'Service', cell: ({ name }) => name },
  { title: 'Instances', class: 'number', cell: ({ chosen }) => number(chosen) },
  {
    title: 'Left to call',
    class: 'number',
    cell: ({ left, before, remote, overflow }) => {
      if (left > 0) return `${number(left)} of ${number(before)}`;
      return remote > 0 && !overflow ? (
        <Badge tone="warn">only {number(remote)} remote</Badge>
      ) : (
        <Badge tone="bad">none</Badge>
      );
    },
  },
];

async function loadPreview(
  service: string,
  chosen: readonly Instance[],
  signal: AbortSignal,
): Promise<Preview> {
  const name = { ns: namespace.value, service };
  const [rules, { instances }] = await Promise.all([
    json(getRules(name), signal),
    json(listInstances(name), signal),
  ]);
  const leaving = new Set(chosen.map(({ id }) => id));
  return { name: service, chosen: chosen.length, ...forecastCalls(rules, instances, leaving) };
}

function DrainDialog(props: DialogProps) {
  const { instances, onClose } = props;
  const [reason, setReason] = useState('');
  const [remember] = useState(beginOwnDrain);
  const { inLanes = [], ordinary = [] } = Object.groupBy(instances, ({ lane }) =>
    lane ? 'inLanes' : 'ordinary',
  );
  const byService = [...Map.groupBy(ordinary, ({ service }) => service)];
  const previews = useLoaded(
    (signal) => mapInParallel(byService, ([service, chosen]) => loadPreview(service, chosen, signal)),
    [],
  );
  if (!hasSettled(previews)) return <span class="muted">Loading the preview…</span>;

  const rows = (previews.data ?? []).toSorted(
    (a, b) => Number(!a.overflow) - Number(!b.overflow) || a.left - b.left || a.remote - b.remote,
  );
  const overflows = rows.flatMap(({ overflow }) => overflow ?? []);
  const emptied = rows.filter(({ left, remote, overflow }) => left === 0 && remote === 0 && !overflow);
  return (
    <ActionDialog
      title={`Drain ${count(instances.length, 'instance')}`}
      verb="Drain"
      isDangerous={emptied.length + overflows.length > 0}
      request={buildRequests(props, 'draining', reason)}
      onDone={remember}
      onClose={onClose}
    >
      <p>
        Callers move to the instances that are left. An instance that registers later under a new id is not
        drained.
      </p>
      {rows.length > 0 && (
        <div class="card">
          <Table label="Preview" columns={COLUMNS} rows={rows} getKey={({ name }) => name} pageSize={6} />
        </div>
      )}
      {inLanes.length > 0 && <p>This includes {listSome(inLanes.map(nameInLane))}.</p>}
      {!previews.data && (
        <Notice tone="warn">It is not known what would be left. {getErrorMessage(previews.error)}</Notice>
      )}
      {overflows.length > 0 && (
        <Notice tone="warn">
          {overflows.slice(0, OVERFLOWS_SHOWN).join(' ')}
          {overflows.length > OVERFLOWS_SHOWN &&
            ` The like holds for ${count(overflows.length - OVERFLOWS_SHOWN, 'more service')}.`}
        </Notice>
      )}
      {emptied.length > 0 && (
        <Notice tone="warn">
          No instance of {emptied.length === 1 ? emptied[0]?.name : count(emptied.length, 'service')} would be
          left to call.
        </Notice>
      )}
      <ReasonField value={reason} onText={setReason} />
    </ActionDialog>
  );
}

/** The instances may have been drained by several people, so it lists their drains, and ends only those that are ticked. */
function ResumeDialog({ instances, search, onClose }: DialogProps) {
  const [reason, setReason] = useState('');
  const [ticked, setTicked] = useState<ReadonlySet<DrainGroup>>();
  const query = { ns: namespace.value, type: ['override'], limit: EVENTS_READ } as const;
  const [drains, setDrains] = useState<readonly DrainGroup[]>();
  useEffect(() => {
    // Without the events, the reasons still tell the drains apart.
    const reading = json(listEvents(query)).catch(() => ({ events: [] }));
    void reading.then(({ events }) => setDrains(groupDrains(instances, events, listOwnDrains())));
  }, []);
  if (!drains) return null;

  const own = chooseOwnDrain(drains, userName.value);
  const isTicked = (drain: DrainGroup) => ticked?.has(drain) ?? drain === own;
  const tick = (drain: DrainGroup, isOn: boolean) =>
    setTicked(new Set(drains.filter((other) => (other === drain ? isOn : isTicked(other)))));
  const chosen = drains.filter(isTicked).flatMap((drain) => drain.instances);
  const request =
    chosen.length > 0
      ? buildRequests({ instances: chosen, search }, null, reason)
      : new Error('Tick the drains that you want to end.');
  const part = chosen.length < instances.length ? `${number(chosen.length)} of ` : '';
  return (
    <ActionDialog
      title={`Resume ${part}${count(instances.length, 'instance')}`}
      verb="Resume"
      request={request}
      onClose={onClose}
    >
      <p>This ends the drains that are ticked. The status that each instance declares applies again.</p>
      {drains.map((drain, at) => (
        <Checkbox
          key={at}
          text={<DrainSummary {...drain} />}
          isOn={isTicked(drain)}
          onChange={(isOn) => tick(drain, isOn)}
        />
      ))}
      <ReasonField value={reason} onText={setReason} />
    </ActionDialog>
  );
}

function DrainSummary({ instances, event, reason, isOwn }: DrainGroup) {
  const author = event?.user ?? (isOwn ? 'you' : event?.address && `somebody at ${event.address}`);
  return (
    <>
      <strong>{listSome(instances.map(nameInLane).sort())}</strong>, drained
      {event && ` ${duration(Math.max(0, Date.now() - Date.parse(event.time)))} ago`}
      {author && ` by ${author}`}
      {reason ? (
        <>
          : <q>{reason}</q>
        </>
      ) : (
        ' without a reason'
      )}
    </>
  );
}
