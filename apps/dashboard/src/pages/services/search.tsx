/** Finds instances of any service, such as the one behind an address in a caller's log. */

import { hostAndPort, type Instance, type InstancesAtUrls } from '@muster/contract';
import { listLanes } from '@muster/sdk/admin';
import { compileSearch, toSearchWord } from '@muster/services';
import { pause, usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Dotted } from '../../ui/dotted.tsx';
import { number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { href, hrefWith, namespace } from '../../ui/location.ts';
import { Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { BulkActions } from './bulk-actions.tsx';
import { type ServicesData, useEvidence } from './data.ts';
import { InstanceBadges, InstanceName } from './parts.tsx';

/** The server looks at every instance, so it is asked once the typing pauses, and seldom after that. */
const TYPING_MS = 250;
const SEARCH_EVERY_MS = 5_000;

/** A value is a link to all instances that have it. */
const linkColumn = (title: string, read: (instance: Instance) => string | undefined): Column<Instance> => ({
  title,
  class: 'wide-only label',
  cell: (instance) => {
    const value = read(instance);
    return (
      value && (
        <a href={hrefWith({ q: toSearchWord(title.toLowerCase(), value) })}>
          <Dotted text={value} />
        </a>
      )
    );
  },
});

const listColumns = (find: ReturnType<typeof useEvidence>): Column<Instance>[] => [
  { title: 'Instance', class: 'name', cell: (instance) => <InstanceName instance={instance} /> },
  {
    title: 'Service',
    class: 'label',
    cell: ({ service }) => <a href={href(['services', service])}>{service}</a>,
  },
  { title: 'State', cell: (instance) => <InstanceBadges instance={instance} {...find(instance)} /> },
  linkColumn('Version', ({ version }) => version),
  linkColumn('Zone', ({ zone }) => zone),
  linkColumn('Host', (instance) => hostAndPort(instance)?.host),
];

export function FoundInstances({ search, instances: all }: ServicesData & { readonly search: string }) {
  const query = { ns: namespace.value, q: search };
  const load = async (signal: AbortSignal): Promise<Omit<InstancesAtUrls, 'revision'>> => {
    await pause(TYPING_MS, signal);
    if (!all) return json<InstancesAtUrls>({ path: '/v1/instances', query }, signal);
    const inLanes = await json(listLanes({ ns: query.ns }), signal).catch(() => ({ instances: [] }));
    return { instances: [...all, ...inLanes.instances].filter(compileSearch(search)) };
  };
  const find = useEvidence(query.ns);
  const found = usePolled(load, [query.ns, search], SEARCH_EVERY_MS, [all]);
  const { instances = [], more } = found.data ?? {};
  return (
    <Card title="Instances" aside={!more && <BulkActions search={search} instances={instances} />}>
      <Loaded resource={found} what="the instances of all services">
        {() => (
          <>
            {more && (
              <Notice tone="neutral">
                These are the first {number(instances.length)}. Add a word such as <code>service=orders</code>{' '}
                to see or drain all that match.
              </Notice>
            )}
            <Table
              key={search}
              label="Instances"
              columns={listColumns(find)}
              rows={instances}
              getKey={({ service, id, lane }) => `${service}/${id}/${lane}`}
              empty="No instance matches the search"
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}
