/** Drains or resumes all instances that a search has found, such as those of a version, a zone or a host. */
import type { Instance, ServiceSummary } from '@muster/contract';
import { listEvents, overrideInstance } from '@muster/sdk/admin';
import { compileSearch } from '@muster/services';
import { useEffect, useState } from 'preact/hooks';
import type { GuardedRequest } from '../../api/guard.ts';
import { json, userName } from '../../api/session.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Badge } from '../../ui/badge.tsx';
import { Checkbox } from '../../ui/dialog.tsx';
import { count, duration, listSome, number } from '../../ui/format.ts';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { mayChangeInstance, ReasonField } from './actions.tsx';
import { summarizeService } from './condition.ts';
import { chooseOwnDrain, type Drain, groupDrains } from './drains.ts';
import { type FindChange, findStatusChange, guardInstance, nameInstance } from './guards.ts';

const EVENTS_READ = 1000;

type Verb = 'Drain' | 'Resume';

type BulkProps = {
  /** The words by which the instances were found. */
  readonly search: string;
  readonly instances: readonly Instance[];
  readonly services: readonly ServiceSummary[];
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
  { instances, search }: Omit<BulkProps, 'services'>,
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

const nameInLane = ({ id, lane }: Instance) => (lane ? `${id} in the lane ${lane}` : id);

type Preview = {
  readonly name: string;
  readonly chosen: number;
  readonly left: number;
  readonly before: number;
  /** The serving instances that are left in other clusters, which `left` and `before` do not count. */
  readonly remote: number;
};

const COLUMNS: readonly Column<Preview>[] = [
  { title: 'Service', cell: ({ name }) => name },
  { title: 'Instances', class: 'number', cell: ({ chosen }) => number(chosen) },
  {
    title: 'Left to call',
    class: 'number',
    cell: ({ left, before, remote }) => {
      if (left > 0) return `${number(left)} of ${number(before)}`;
      return remote > 0 ? (
        <Badge tone="warn">only {number(remote)} remote</Badge>
      ) : (
        <Badge tone="bad">none</Badge>
      );
    },
  },
];

function DrainDialog(props: DialogProps) {
  const { instances, services, onClose } = props;
  const [reason, setReason] = useState('');
  const summaries = new Map(services.map((summary) => [summary.name, summary]));
  const { inLanes = [], ordinary = [] } = Object.groupBy(instances, ({ lane }) =>
    lane ? 'inLanes' : 'ordinary',
  );
  const rows = [...Map.groupBy(ordinary, ({ service }) => service)]
    .map(([name, own]) => {
      const { serving: before = 0, remote } = summaries.get(name) ?? {};
      const lost = summarizeService(name, own);
      return {
        name,
        chosen: own.length,
        before,
        left: before - lost.serving,
        remote: (remote?.serving ?? 0) - (lost.remote?.serving ?? 0),
      };
    })
    .sort((a, b) => a.left - b.left || a.remote - b.remote);
  const emptied = rows.filter(({ left, remote }) => left <= 0 && remote <= 0);
  return (
    <ActionDialog
      title={`Drain ${count(instances.length, 'instance')}`}
      verb="Drain"
      isDangerous={emptied.length > 0}
      request={buildRequests(props, 'draining', reason)}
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
  const [ticked, setTicked] = useState<ReadonlySet<Drain>>();
  const query = { ns: namespace.value, type: ['override'], limit: EVENTS_READ } as const;
  const [drains, setDrains] = useState<readonly Drain[]>();
  useEffect(() => {
    // Without the events, the reasons still tell the drains apart.
    const reading = json(listEvents(query)).catch(() => ({ events: [] }));
    void reading.then(({ events }) => setDrains(groupDrains(instances, events)));
  }, []);
  if (!drains) return null;

  const own = chooseOwnDrain(drains, userName.value);
  const isTicked = (drain: Drain) => ticked?.has(drain) ?? drain === own;
  const tick = (drain: Drain, isOn: boolean) =>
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

function DrainSummary({ instances, event, reason }: Drain) {
  const author = event?.user ?? (event?.address && `somebody at ${event.address}`);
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
