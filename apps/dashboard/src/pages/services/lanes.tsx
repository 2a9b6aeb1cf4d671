import type { Instance, Lanes as LaneList } from '@muster/contract';
import { listLanes } from '@muster/sdk/admin';
import { compileSearch } from '@muster/services';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Card } from '../../ui/layout.tsx';
import { route } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { ActionButtons, mayChangeInstance } from './actions.tsx';
import { Address, InstanceBadges } from './parts.tsx';

/** The answer covers the whole namespace. */
const POLL_MS = 5_000;

const COLUMNS: readonly Column<LaneList['instances'][number]>[] = [
  {
    title: 'Lane',
    class: 'label',
    cell: (instance) => (
      <>
        {instance.lane}{' '}
        <span class="detail">
          <Address instance={instance} />
        </span>
      </>
    ),
  },
  { title: 'Instance', class: 'wide-only', cell: ({ id }) => id },
  { title: 'State', cell: (instance) => <InstanceBadges instance={instance} /> },
  { title: 'Calls', class: 'wide-only', cell: ({ calls }) => calls },
  {
    title: 'Last reached',
    class: 'wide-only',
    cell: ({ lastReached }) => lastReached?.join(', ') || 'no service',
  },
];

const ACTION: Column<Instance> = {
  title: 'Action',
  class: 'number',
  cell: (instance) => <ActionButtons instance={instance} inRow />,
};

/** Reads a service's instances in lanes. */
export function useLanes(ns: string, service: string): LaneList | undefined {
  const { data } = usePolled((signal) => json(listLanes({ ns, traffic: true }), signal), [ns], POLL_MS);
  return data && { ...data, instances: data.instances.filter((instance) => instance.service === service) };
}

/** Lists a service's instances in lanes, if it has any. No other view counts them, because they get no ordinary calls. */
export function Lanes({ allowed, instances: own }: LaneList) {
  if (own.length === 0) return null;
  const rows = own.filter(compileSearch(route.value.query.get('q') ?? ''));
  return (
    <Card title="Lanes">
      {!allowed && <Notice tone="warn">Lanes are off in this namespace, so these get no calls.</Notice>}
      <Table
        label="Lanes"
        columns={own.some(mayChangeInstance) ? [...COLUMNS, ACTION] : COLUMNS}
        rows={rows}
        getKey={({ lane, id }) => `${lane}/${id}`}
        empty="No instance in a lane matches the filter"
      />
    </Card>
  );
}
