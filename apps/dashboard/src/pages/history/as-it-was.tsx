/** The services, or one service's instances, at the chosen revision. */
import type { History, HistoryDiff, Instance, ServiceDiff } from '@muster/contract';
import { count, number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { href, hrefWith, namespace, route } from '../../ui/location.ts';
import { Loaded } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { formatAddress } from '../services/condition.ts';
import { InstanceBadges } from '../services/parts.tsx';
import { CountBadges, sumCounts } from './changes.tsx';
import { usePastInstances } from './data.ts';

const serving = ({ instances, serving }: ServiceDiff['before']) =>
  instances === 0 ? <span class="muted">none</span> : `${number(serving)} of ${number(instances)}`;

const SERVICE_COLUMNS: readonly Column<ServiceDiff>[] = [
  { title: 'Service', cell: ({ name }) => <a href={hrefWith({ service: name })}>{name}</a> },
  { title: 'Serving then', class: 'number', cell: ({ before }) => serving(before) },
  { title: 'Serving now', class: 'number', cell: ({ after }) => serving(after) },
  {
    title: 'Since then',
    class: 'wide-only since',
    cell: (one) => (sumCounts(one) > 0 ? <CountBadges counts={one} /> : <span class="muted">unchanged</span>),
  },
];

const INSTANCE_COLUMNS: readonly Column<Instance>[] = [
  { title: 'Instance', cell: ({ service, id }) => <a href={href(['services', service, id])}>{id}</a> },
  { title: 'State', cell: (instance) => <InstanceBadges instance={instance} /> },
  { title: 'Address', class: 'mono', cell: formatAddress },
  { title: 'Version', class: 'wide-only', cell: ({ version }) => version },
  { title: 'Zone', class: 'wide-only', cell: ({ zone }) => zone },
  { title: 'Weight', class: 'number wide-only', cell: ({ weight }) => number(weight) },
];

export function ServicesAsTheyWere({ diff: { services, more } }: { readonly diff: HistoryDiff }) {
  return (
    <Card title="Services as they were">
      <Table
        label="Services as they were"
        columns={SERVICE_COLUMNS}
        rows={services}
        getKey={({ name }) => name}
        pageSize={20}
        empty="No service was registered"
      />
      {more && (
        <p class="unlisted muted">
          Only {count(services.length, 'service')} are listed, beginning with those that differ.
        </p>
      )}
    </Card>
  );
}

type Props = { readonly service: string; readonly history: History; readonly diff: HistoryDiff };

export function InstancesAsTheyWere({ service, history, diff }: Props) {
  const from = route.value.query.get('from') ?? '';
  const resource = usePastInstances(namespace.value, service, history, from);
  const before = diff.services[0]?.before;
  return (
    <Card
      title="Instances as they were"
      aside={!!before?.instances && <span class="muted">{serving(before)} serving</span>}
    >
      <Loaded resource={resource} what="the instances">
        {({ instances, next }) => (
          <>
            <Table
              label="Instances as they were"
              columns={INSTANCE_COLUMNS}
              rows={instances}
              getKey={({ id }) => id}
              empty={`${service} had no ${before?.instances ? 'further ' : ''}instance`}
            />
            {(from || next) && (
              <div class="pager">
                <span class="muted">In the order of their ids</span>
                {from && (
                  <a class="button" href={hrefWith({ from: undefined })}>
                    First
                  </a>
                )}
                {next && (
                  <a class="button" href={hrefWith({ from: next })}>
                    Next
                  </a>
                )}
              </div>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}
