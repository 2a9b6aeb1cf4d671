/** Shows who calls a service, and whether they have seen a drain. */
import { type Call, type Instance, matchesPattern, type Observer, type ObserverList } from '@muster/contract';
import { explainStillCalled } from '@muster/services';
import { useState } from 'preact/hooks';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { count, number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { href, namespace } from '../../ui/location.ts';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { useCalls, useObservers, useTraffic } from './data.ts';
import { listTrafficColumns } from './traffic.tsx';
import type { RatedRow } from './trouble.ts';

const PAGE_SIZE = 8;

/** A service, or a program that registers none. */
type Caller = { name: string; isService: boolean; clients?: number; traffic?: RatedRow };

const COLUMNS: readonly Column<Caller>[] = [
  {
    title: 'Caller',
    class: 'name',
    cell: ({ name, isService, clients }) => (
      <>
        {isService ? <a href={href(['services', name])}>{name}</a> : name}
        {clients && <span class="detail">{count(clients, 'client')}</span>}
      </>
    ),
  },
  ...listTrafficColumns<Caller>(({ traffic }) => traffic).slice(0, 2),
];

/** A caller that has just gone is only in the traffic, and one that reports nothing is only among the calls. */
function groupCallers(calls: readonly Call[], traffic: readonly RatedRow[]): Caller[] {
  const callers = new Map<string, Caller>();
  const find = (given: string | null | undefined, isService: boolean) => {
    const name = given || 'others';
    const key = `${isService} ${name}`;
    return callers.get(key) ?? (callers.set(key, { name, isService }).get(key) as Caller);
  };
  for (const row of traffic) find(row.caller, Boolean(row.caller) && !row.isProgram).traffic = row;
  for (const { from, program, clients } of calls) {
    const caller = find(from ?? program, from !== undefined);
    caller.clients = (caller.clients ?? 0) + clients;
  }
  return [...callers.values()].sort((a, b) => a.name.localeCompare(b.name));
}

export function Callers({
  service,
  title = 'Callers',
}: {
  readonly service: string;
  readonly title?: string;
}) {
  const resource = useCalls(namespace.value, service);
  const traffic = useTraffic(namespace.value, 'caller', service).data?.rows ?? [];
  const [isListed, setListed] = useState(false);
  return (
    <Card title={title} aside={<a href={href(['map'], { service })}>Show on the map</a>}>
      <Loaded resource={resource} what="the callers">
        {({ calls }) => (
          <Table
            label="Callers by service"
            columns={COLUMNS}
            rows={groupCallers(
              calls.filter(({ to }) => matchesPattern(to, service)),
              traffic,
            )}
            getKey={({ name, isService }) => `${isService} ${name}`}
            pageSize={PAGE_SIZE}
            empty="No known caller"
          />
        )}
      </Loaded>
      <details class="clients" onToggle={(event) => setListed(event.currentTarget.open)}>
        <summary>Each client</summary>
        {isListed && <Clients service={service} />}
      </details>
    </Card>
  );
}

function Clients({ service }: { readonly service: string }) {
  return (
    <Loaded resource={useObservers(namespace.value, service)} what="the clients">
      {(report) => (
        <>
          {report.unknown.length > 0 && (
            <Notice tone="neutral">Not listed: {report.unknown.join('; ')}.</Notice>
          )}
          {report.observers.length === 0 && (
            <Empty title="None">Programs that call it through the SDK or xDS are listed here.</Empty>
          )}
          <ObserverTable report={report} />
        </>
      )}
    </Loaded>
  );
}

type DrainProgressProps = { readonly instance: Instance; readonly serving: number };

/** Shows live which callers have seen that the instance is out of service. `serving` counts the instances that are not. */
export function DrainProgress({ instance, serving }: DrainProgressProps) {
  const resource = useObservers(namespace.value, instance.service, instance.modRevision);
  return (
    <Card title={`Drain of ${instance.id}`}>
      <Loaded resource={resource} what="the callers">
        {(report) => {
          const [tone, headline, detail] = describeVerdict(report, instance.id, serving);
          return (
            <>
              <Notice tone={tone}>
                <strong>{headline}</strong> {detail}
              </Notice>
              {report.waiting > 0 && <ObserverTable report={report} isDrain />}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

function describeVerdict(
  { seen, waiting, unknown, stillCalled }: ObserverList,
  id: string,
  serving: number,
): [Tone, string, string] {
  const progress = `${number(seen)} of ${count(seen + waiting, 'caller')} ${seen === 1 ? 'has' : 'have'} seen the drain.`;
  if (serving === 0)
    return [
      'warn',
      `${id} may still get calls.`,
      'No other instance can be called, so the SDK falls back on it.',
    ];
  if (waiting > 0) return ['warn', `Waiting for ${count(waiting, 'caller')}.`, progress];
  const why = explainStillCalled(stillCalled, id);
  if (why) return ['warn', `The drain of ${id} is not finished.`, `${why}.`];
  if (unknown.length > 0)
    return [
      'warn',
      `${id} may still get calls.`,
      `${seen > 0 ? progress : ''} Nothing is known of ${unknown.join('; ')}.`,
    ];
  const others =
    'Calls that have begun run to their end. Web pages, and clients that poll or cache, are not counted.';
  if (seen === 0) return ['good', `No known caller calls ${id}.`, others];
  return ['good', `Nobody calls ${id} any more.`, `${progress} ${others}`];
}

function ObserverTable({ report, isDrain }: { readonly report: ObserverList; readonly isDrain?: boolean }) {
  const { observers, seen, waiting } = report;
  if (observers.length === 0) return null;
  const columns: Column<Observer>[] = [
    {
      title: 'Caller',
      cell: ({ client, services = [] }) => (
        <>
          {services.map((name) => (
            <a key={name} class="line" href={href(['services', name])}>
              {name}
            </a>
          ))}
          <span class={services.length > 0 ? 'detail' : undefined}>{client}</span>
        </>
      ),
    },
    { title: 'Address', class: 'mono whole', cell: ({ address }) => address },
  ];
  const hasSeen = (observer: Observer) => (
    <Badge tone={observer.seen ? 'good' : 'warn'}>{observer.seen ? 'seen' : 'not yet'}</Badge>
  );
  if (isDrain) columns.push({ title: 'Drain', class: 'number', cell: hasSeen });
  const unlisted = seen + waiting - observers.length;
  return (
    <>
      <Table
        label="Callers"
        columns={columns}
        rows={observers}
        getKey={(observer) => String(observers.indexOf(observer))}
        pageSize={PAGE_SIZE}
      />
      {unlisted > 0 && <p class="body muted">{number(unlisted)} more are counted, but not listed.</p>}
    </>
  );
}
