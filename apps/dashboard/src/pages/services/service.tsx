import { hostAndPort, type Instance } from '@muster/contract';
import { compileSearch, toSearchWord } from '@muster/services';
import { useMemo } from 'preact/hooks';
import { hasSettled } from '../../api/resource.ts';
import { Dotted } from '../../ui/dotted.tsx';
import { count, number } from '../../ui/format.ts';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { href, hrefWith, namespace, route } from '../../ui/location.ts';
import { Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { ActionButtons, mayChange, PendingAction } from './actions.tsx';
import { BulkActions } from './bulk-actions.tsx';
import { Callers, DrainProgress } from './callers.tsx';
import {
  countBy,
  countCallable,
  describeWorkers,
  explainHealth,
  sortedInstances,
  summarizeService,
} from './condition.ts';
import { useAssessed, useCalls, useEvents, useEvidence, useInstances } from './data.ts';
import { Lanes, useLanes } from './lanes.tsx';
import { StaleOrigins } from './origins.tsx';
import { InstanceBadges, InstanceName, RecentEvents, ServiceBadges, trailTo } from './parts.tsx';
import { ProxyLink } from './proxy-link.tsx';
import { useRouting } from './routing.ts';
import { Diagnosis, listTrafficColumns, Operations, TrafficCharts, TrafficGaps } from './traffic.tsx';
import { UnknownService } from './unknown-service.tsx';
import { Versions } from './versions.tsx';

/** Each of these asks all members for their callers. The page of an instance always shows its drain. */
const DRAINS_SHOWN = 2;
const VALUES_SHOWN = 8;

const listColumns = (find: ReturnType<typeof useEvidence>): Column<Instance>[] => [
  { title: 'Instance', class: 'name', cell: (instance) => <InstanceName instance={instance} /> },
  {
    title: 'State',
    cell: (instance) => (
      <>
        <InstanceBadges instance={instance} {...find(instance)} />
        {(instance.verdict ?? instance.healthReason) &&
          (instance.health !== 'passing' || instance.status === 'down') && (
            <span class="detail">{explainHealth(instance)}</span>
          )}
        {instance.override?.reason && <q class="detail">{instance.override.reason}</q>}
        {instance.weight !== 1 && instance.weight !== 0 && (
          <span class="detail">weight {number(instance.weight)}</span>
        )}
      </>
    ),
  },
  { title: 'Version', class: 'wide-only label', cell: ({ version }) => version },
  { title: 'Zone', class: 'wide-only label', cell: ({ zone }) => zone },
];

const ACTION: Column<Instance> = {
  title: 'Action',
  class: 'number',
  cell: (instance) => <ActionButtons instance={instance} inRow />,
};

/** Follows a service. It has no `summary` while nothing shows that it exists, and `isUnknown` once all sources have said so. */
function useService(service: string) {
  const resource = useInstances(namespace.value, service);
  const counted = useMemo(() => resource.data && summarizeService(service, resource.data), [resource.data]);
  const calls = useCalls(namespace.value, service);
  const { services, traffic } = useAssessed(namespace.value, counted ? [counted] : [], calls.data, service);
  const events = useEvents({ ns: namespace.value, service });
  const routing = useRouting(namespace.value, service);
  const lanes = useLanes(namespace.value, service);
  const assessed = counted && services.find(({ name }) => name === service);
  // Without an instance, a service is unavailable only if it has had one or is missed.
  const hasTraces = Boolean(
    resource.data?.length ||
      calls.data?.calls.length ||
      assessed?.traffic ||
      events.data?.some(({ instance }) => instance),
  );
  const isUnknown = !hasTraces && !lanes?.instances.length && [calls, events].every(hasSettled);
  const summary = hasTraces ? assessed : undefined;
  return { resource, counted, summary, isUnknown, traffic, events, routing, lanes };
}

export function ServicePage({ service }: { readonly service: string }) {
  const { resource, counted, summary, isUnknown, traffic, events, routing, lanes } = useService(service);
  const serving = summary?.serving ?? 0;
  const origins = useMemo(() => countBy(resource.data ?? [], ({ origin }) => origin), [resource.data]);
  const note = summary && (
    <>
      {describeWorkers(summary) ?? `${number(serving)} of ${number(summary.instances)} can be called`}
      {summary.remote && `, and ${number(summary.remote.serving)} remote`} <ServiceBadges service={summary} />
    </>
  );
  return (
    <>
      <PageTitle title={service} trail={trailTo()} note={note}>
        {summary && <ProxyLink service={summary} />}
        <a class="button" href={href(['history'], { service })}>
          History
        </a>
      </PageTitle>
      <Loaded resource={resource} what={`the service ${service}`}>
        {(instances) => (
          <>
            {isUnknown && <UnknownService service={service} />}
            {summary &&
              (['unavailable', 'on fallback', 'reachable'].includes(summary.state) ||
                summary.crash ||
                summary.traffic?.problems) && (
                <Notice tone={summary.tone}>
                  <strong>
                    <Diagnosis service={summary} />
                  </strong>
                </Notice>
              )}
            {origins.length > 0 && <StaleOrigins names={origins.map(([name]) => name)} />}
            <TrafficGaps resource={traffic} />
            <TrafficCharts service={service} events={events.data ?? []} />
            <div class="columns">
              <div class="stack">
                {listDrains(instances)
                  .slice(0, DRAINS_SHOWN)
                  .map((instance) => (
                    <DrainProgress
                      key={instance.id}
                      instance={instance}
                      serving={counted ? countCallable(counted) : 0}
                    />
                  ))}
                <OtherDrains drains={listDrains(instances).slice(DRAINS_SHOWN)} />
                <Versions service={service} instances={instances} routing={routing} />
                {instances.length > 0 && <Spread instances={instances} />}
                <Instances service={service} instances={instances} inLanes={lanes?.instances ?? []} />
                <Operations service={service} />
                {lanes && <Lanes {...lanes} />}
              </div>
              <div class="stack">
                <RecentEvents resource={events} service={service} />
                <Callers service={service} />
              </div>
            </div>
          </>
        )}
      </Loaded>
      {resource.data && <PendingAction instances={resource.data} routing={routing} />}
    </>
  );
}

/** The drains that operators have begun, the newest first. An instance that shuts down waits for its callers by itself. */
function listDrains(instances: readonly Instance[]): Instance[] {
  const drained = instances.filter(({ override }) => override?.status === 'draining');
  return drained.sort((a, b) => b.modRevision - a.modRevision);
}

function OtherDrains({ drains }: { readonly drains: readonly Instance[] }) {
  if (drains.length === 0) return null;
  return (
    <p class="muted">
      The progress of {count(drains.length, 'earlier drain')} is on the page of each instance.
    </p>
  );
}

type InstancesProps = {
  readonly service: string;
  readonly instances: readonly Instance[];
  /** They have a card of their own, but a drain of what the filter finds includes them. */
  readonly inLanes: readonly Instance[];
};

function Instances({ service, instances, inLanes }: InstancesProps) {
  const search = route.value.query.get('q')?.trim() ?? '';
  const find = useEvidence(namespace.value, service);
  const matching = useMemo(() => instances.filter(compileSearch(search)), [instances, search]);
  const rows = useMemo(() => sortedInstances(matching, find), [matching, find]);
  const findTraffic = (instance: Instance) => find(instance).traffic;
  const columns = [
    ...listColumns(find),
    ...(instances.some(findTraffic) ? listTrafficColumns(findTraffic) : []),
    ...(mayChange(service) ? [ACTION] : []),
  ];
  const controls = (
    <>
      {search && (
        <BulkActions search={search} instances={[...rows, ...inLanes.filter(compileSearch(search))]} />
      )}
      <Filter label="Filter the instances" />
    </>
  );
  return (
    <Card title="Instances" aside={controls}>
      <Table
        key={search}
        label="Instances"
        columns={columns}
        rows={rows}
        getKey={({ id }) => id}
        pageSize={20}
        empty={instances.length > 0 ? 'No instance matches the filter' : 'No instance is registered'}
      />
    </Card>
  );
}

/** Counts the instances by version, zone, host and origin. Each value is a link that filters them, so that they can be drained at once. */
function Spread({ instances }: { readonly instances: readonly Instance[] }) {
  const listValues = (field: 'version' | 'zone' | 'host' | 'origin') => {
    const counts = countBy(instances, (instance) =>
      field === 'host' ? hostAndPort(instance)?.host : instance[field],
    );
    if (counts.length === 0) return <span class="muted">none given</span>;
    return (
      <span class="badges">
        {counts.slice(0, VALUES_SHOWN).map(([value, times]) => (
          <a key={value} class="chip" href={hrefWith({ q: toSearchWord(field, value) })}>
            <Dotted text={value} /> <span class="muted">× {number(times)}</span>
          </a>
        ))}
        {counts.length > VALUES_SHOWN && `and ${number(counts.length - VALUES_SHOWN)} more`}
      </span>
    );
  };
  return (
    <Card title="Deployment">
      <Facts
        facts={[
          ['Versions', listValues('version')],
          ['Zones', listValues('zone')],
          ['Hosts', listValues('host')],
          ['Origins', instances.some(({ origin }) => origin) && listValues('origin')],
        ]}
      />
    </Card>
  );
}
