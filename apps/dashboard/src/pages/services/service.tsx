import { compileSearch, hostAndPort, type Instance, type ServiceSummary } from '@muster/contract';
import { useMemo } from 'preact/hooks';
import { number } from '../../ui/format.ts';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { href, hrefWith, namespace, route } from '../../ui/location.ts';
import { Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { ActionButtons, mayChange, PendingAction } from './actions.tsx';
import { BulkActions } from './bulk-actions.tsx';
import { Callers, DrainProgress } from './callers.tsx';
import { countBy, countCallable, explainHealth, sortedInstances, summarizeService } from './condition.ts';
import { useEvents, useInstances, useReports, useTraffic } from './data.ts';
import { Lanes } from './lanes.tsx';
import { StaleOrigins } from './origins.tsx';
import { InstanceBadges, InstanceName, RecentEvents, ServiceBadges, trailTo } from './parts.tsx';
import { ProxyLink } from './proxy-link.tsx';
import { Diagnosis, listTrafficColumns, TrafficCharts, TrafficGaps } from './traffic.tsx';
import { assessServices, isFailing } from './trouble.ts';
import { Versions } from './versions.tsx';

/** Each of these asks all members for their callers. The page of an instance always shows its drain. */
const DRAINS_SHOWN = 2;
const VALUES_SHOWN = 8;

const COLUMNS: readonly Column<Instance>[] = [
  { title: 'Instance', class: 'name', cell: (instance) => <InstanceName instance={instance} /> },
  {
    title: 'State',
    cell: (instance) => (
      <>
        <InstanceBadges instance={instance} />
        {(instance.verdict ?? instance.healthReason) && instance.health !== 'passing' && (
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

export function ServicePage({ service }: { readonly service: string }) {
  const resource = useInstances(namespace.value, service);
  const counted = useMemo(() => resource.data && summarizeService(service, resource.data), [resource.data]);
  const reports = useReports(namespace.value, service);
  const events = useEvents({ ns: namespace.value, service });
  const summary = counted && assessServices([counted], reports).find(({ name }) => name === service);
  const serving = summary?.serving ?? 0;
  const origins = useMemo(() => countBy(resource.data ?? [], ({ origin }) => origin), [resource.data]);
  const note = summary && (
    <>
      {number(serving)} of {number(summary.instances)} can be called
      {summary.remote && `, and ${number(summary.remote.serving)} remote`} <ServiceBadges service={summary} />
    </>
  );
  return (
    <>
      <PageTitle title={service} trail={trailTo()} note={note}>
        <ProxyLink service={service} />
        <a class="button" href={href(['history'], { service })}>
          History
        </a>
      </PageTitle>
      <Loaded resource={resource} what={`the service ${service}`}>
        {(instances) => (
          <>
            {summary && (serving === 0 || summary.failing.length > 0) && (
              <Notice tone="bad">
                <strong>
                  <Diagnosis service={summary} />
                </strong>
              </Notice>
            )}
            {origins.length > 0 && <StaleOrigins names={origins.map(([name]) => name)} />}
            <TrafficGaps resource={reports.traffic} />
            <TrafficCharts service={service} events={events.data ?? []} />
            <div class="columns">
              <div class="stack">
                {newestDrains(instances).map((instance) => (
                  <DrainProgress
                    key={instance.id}
                    instance={instance}
                    serving={counted ? countCallable(counted) : 0}
                  />
                ))}
                <Versions service={service} instances={instances} traffic={reports.byVersion} />
                {instances.length > 0 && <Spread instances={instances} />}
                {summary && <Instances summary={summary} instances={instances} />}
                <Lanes service={service} />
              </div>
              <div class="stack">
                <RecentEvents resource={events} service={service} />
                <Callers service={service} />
              </div>
            </div>
          </>
        )}
      </Loaded>
      {counted && <PendingAction service={counted} />}
    </>
  );
}

/** The drains that operators have begun. An instance that shuts down waits for its callers by itself. */
function newestDrains(instances: readonly Instance[]): Instance[] {
  const drained = instances.filter(({ override }) => override?.status === 'draining');
  return drained.sort((a, b) => b.modRevision - a.modRevision).slice(0, DRAINS_SHOWN);
}

type InstancesProps = { readonly summary: ServiceSummary; readonly instances: readonly Instance[] };

function Instances({ summary, instances }: InstancesProps) {
  const search = route.value.query.get('q')?.trim() ?? '';
  const traffic = useTraffic(namespace.value, 'instance', summary.name).data?.rows;
  const byId = useMemo(() => new Map(traffic?.map((row) => [row.instance, row])), [traffic]);
  const matching = useMemo(() => instances.filter(compileSearch(search)), [instances, search]);
  const rows = useMemo(
    () => sortedInstances(matching, new Set(traffic?.filter(isFailing).map(({ instance }) => instance))),
    [matching, traffic],
  );
  const columns = [
    ...COLUMNS,
    ...(byId.size > 0 ? listTrafficColumns<Instance>(({ id }) => byId.get(id)) : []),
    ...(mayChange(summary.name) ? [ACTION] : []),
  ];
  const controls = (
    <>
      {search && <BulkActions instances={rows} services={[summary]} />}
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
        {counts.slice(0, VALUES_SHOWN).map(([value, count]) => (
          <a key={value} class="chip" href={hrefWith({ q: `${field}=${value}` })}>
            {value} <span class="muted">× {number(count)}</span>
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
