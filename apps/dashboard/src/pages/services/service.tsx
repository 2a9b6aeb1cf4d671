import type { Instance } from '@muster/contract';
import { useMemo } from 'preact/hooks';
import { number } from '../../ui/format.ts';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { href, hrefWith, namespace, route } from '../../ui/location.ts';
import { Empty, Loaded } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { ActionButtons, mayChange, PendingAction } from './actions.tsx';
import { Callers, DrainProgress } from './callers.tsx';
import {
  countBy,
  formatAddress,
  healthReason,
  matcher,
  sortedInstances,
  summarizeService,
} from './condition.ts';
import { useInstances } from './data.ts';
import { Departures } from './departures.tsx';
import { InstanceBadges, ServiceBadges, trailTo } from './parts.tsx';
import { ProxyLink } from './proxy-link.tsx';

/** Each of these asks all members for their callers. The page of an instance always shows its drain. */
const DRAINS_SHOWN = 2;
const VALUES_SHOWN = 8;

const COLUMNS: readonly Column<Instance>[] = [
  {
    title: 'Instance',
    class: 'name',
    cell: (one) => (
      <>
        <a href={href(['services', one.service, one.id])}>{one.id}</a>
        <span class="detail mono">{formatAddress(one)}</span>
      </>
    ),
  },
  {
    title: 'State',
    cell: (one) => (
      <>
        <InstanceBadges instance={one} />
        {one.verdict && one.health !== 'passing' && <span class="detail">{healthReason(one)}</span>}
      </>
    ),
  },
  { title: 'Version', class: 'wide-only label', cell: ({ version }) => version },
  { title: 'Zone', class: 'wide-only label', cell: ({ zone }) => zone },
  { title: 'Weight', class: 'wide-only number', cell: ({ weight }) => number(weight) },
];

const ACTION: Column<Instance> = {
  title: 'Action',
  class: 'number',
  cell: (one) => <ActionButtons instance={one} inRow />,
};

export function ServicePage({ service }: { readonly service: string }) {
  const resource = useInstances(namespace.value, service);
  const summary = useMemo(() => resource.data && summarizeService(service, resource.data), [resource.data]);
  const serving = summary?.serving ?? 0;
  const note = summary && (
    <>
      {number(serving)} of {number(summary.instances)} can be called <ServiceBadges service={summary} />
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
          <div class="columns">
            <div class="stack">
              {newestDrains(instances).map((one) => (
                <DrainProgress key={one.id} instance={one} serving={serving} />
              ))}
              <Instances service={service} instances={instances} />
            </div>
            <div class="stack">
              {instances.length > 0 && <Spread instances={instances} />}
              <Callers service={service} />
              <Departures service={service} />
            </div>
          </div>
        )}
      </Loaded>
      <PendingAction serving={serving} />
    </>
  );
}

/** The drains that operators have begun. An instance that shuts down waits for its callers by itself. */
function newestDrains(instances: readonly Instance[]): Instance[] {
  const drained = instances.filter(({ override }) => override?.status === 'draining');
  return drained.sort((a, b) => b.modRevision - a.modRevision).slice(0, DRAINS_SHOWN);
}

type InstancesProps = { readonly service: string; readonly instances: readonly Instance[] };

function Instances({ service, instances }: InstancesProps) {
  const search = route.value.query.get('q') ?? '';
  const sorted = useMemo(() => sortedInstances(instances), [instances]);
  const rows = useMemo(() => sorted.filter(matcher(search)), [sorted, search]);
  const columns = mayChange(service) ? [...COLUMNS, ACTION] : COLUMNS;
  return (
    <Card title="Instances" aside={<Filter label="Filter the instances" />}>
      {rows.length > 0 ? (
        <Table
          key={search}
          label="Instances"
          columns={columns}
          rows={rows}
          getKey={({ id }) => id}
          pageSize={20}
        />
      ) : (
        <Empty
          title={instances.length > 0 ? 'No instance matches the filter' : 'No instance is registered'}
        />
      )}
    </Card>
  );
}

/** Counts the instances by version and by zone. Each value is a link that filters them. */
function Spread({ instances }: { readonly instances: readonly Instance[] }) {
  const listValues = (field: 'version' | 'zone') => {
    const counts = countBy(instances, (one) => one[field]);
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
        ]}
      />
    </Card>
  );
}
