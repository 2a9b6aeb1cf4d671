import type { ServiceList } from '@muster/contract';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { href, namespace } from '../../shell/location.ts';
import { Card, PageTitle } from '../../ui/layout.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';

export function ServicesPage() {
  const ns = namespace.value;
  const list = usePolled(
    (signal) => json<ServiceList>({ path: '/v1/services', query: { ns } }, signal),
    [ns],
  );
  return (
    <>
      <PageTitle title="Services" />
      <Loaded resource={list} what="the services">
        {({ services }) => (
          <Card title="All services">
            <Table
              label="Services"
              rows={services}
              keyOf={({ name }) => name}
              columns={[
                { title: 'Service', cell: ({ name }) => <a href={href(['services', name])}>{name}</a> },
                { title: 'Instances', class: 'number', cell: ({ instances }) => instances },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}
