import { type InstancesAtUrls, isNamespace, type NamespaceList, type ServiceSummary } from '@muster/contract';
import { encodeQuery } from '@muster/sdk/admin';
import { useEffect, useMemo } from 'preact/hooks';
import { endpoint } from '../../api/endpoint.ts';
import { getErrorStatus } from '../../api/errors.ts';
import { permissions } from '../../api/permissions.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { number } from '../../ui/format.ts';
import { PageTitle } from '../../ui/layout.tsx';
import { href, namespace, route, setQuery } from '../../ui/location.ts';
import { Empty, EmptyCard, Loaded } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { sortedServices, toneOfService } from './condition.ts';
import { useServices } from './data.ts';
import { Departures } from './departures.tsx';
import { InstanceBadges, ServiceBadges, ServingBar } from './parts.tsx';
import { hasProxy, ProxyLink } from './proxy-link.tsx';

const NAMESPACES_EVERY_MS = 15_000;
const ADDRESS = /^(\w+:\/\/)?([\w.-]+|\[[\da-f:.]+\]):\d{1,5}\/?$/i;

const COLUMNS: readonly Column<ServiceSummary>[] = [
  { title: 'Service', cell: ({ name }) => <a href={href(['services', name])}>{name}</a> },
  { title: 'State', cell: (service) => <ServiceBadges service={service} /> },
  {
    title: 'Can be called',
    class: 'number',
    cell: (service) => (
      <>
        {number(service.serving)} of {number(service.instances)}
        <ServingBar service={service} />
      </>
    ),
  },
];

const LINK: Column<ServiceSummary> = {
  title: 'Address',
  class: 'wide-only',
  cell: ({ name }) => <ProxyLink service={name} />,
};

export function Overview() {
  const resource = useServices(namespace.value);
  // A user who may read nothing of the default namespace starts in one that the permissions name.
  const start =
    getErrorStatus(resource.error) === 403 && !route.value.query.has('ns') && permittedNamespaces()[0];
  useEffect(() => void (start && setQuery({ ns: start })), [start]);
  return (
    <>
      <PageTitle title="Services" note={resource.data && !resource.data.etag && 'that you may read'}>
        <NamespaceChoice />
        <Filter label="Service or host:port" />
      </PageTitle>
      <Loaded resource={resource} what="the services of this namespace">
        {({ services, etag }) => (
          <div class={etag ? 'columns' : 'stack'}>
            <Services services={services} />
            {etag && <Departures service="*" />}
          </div>
        )}
      </Loaded>
    </>
  );
}

function Services({ services }: { readonly services: readonly ServiceSummary[] }) {
  const search = route.value.query.get('q')?.trim().toLowerCase() ?? '';
  const sorted = useMemo(() => sortedServices(services), [services]);
  const rows = sorted.filter(({ name }) => name.toLowerCase().includes(search));
  // The benchmark reads the time at which the rows were painted.
  useEffect(() => void performance.mark('services-shown'), []);
  if (services.length === 0) return <NoServices />;
  return (
    <div class="stack">
      <Totals services={services} />
      <div class="card">
        {rows.length > 0 && (
          <Table
            key={search}
            label="Services"
            columns={hasProxy() ? [...COLUMNS, LINK] : COLUMNS}
            rows={rows}
            getKey={({ name }) => name}
          />
        )}
        {rows.length === 0 &&
          (ADDRESS.test(search) ? (
            <AtAddress address={search} />
          ) : (
            <Empty title="No service has such a name" />
          ))}
      </div>
    </div>
  );
}

function Totals({ services }: { readonly services: readonly ServiceSummary[] }) {
  const sum = (field: 'serving' | 'instances') => services.reduce((total, one) => total + one[field], 0);
  const troubled = services.filter((one) => toneOfService(one) === 'bad').length;
  return (
    <div class="totals">
      <p class="card">
        <strong>{number(services.length)}</strong> {services.length === 1 ? 'service' : 'services'}
      </p>
      <p class="card">
        <strong>
          {number(sum('serving'))} <small>of {number(sum('instances'))}</small>
        </strong>{' '}
        instances can be called
      </p>
      <p class="card" data-tone={troubled > 0 ? 'bad' : 'good'}>
        <strong>{number(troubled)}</strong> {troubled === 1 ? 'service needs' : 'services need'} attention
      </p>
    </div>
  );
}

function NoServices() {
  const ns = namespace.value;
  const url = `${endpoint.value}/v1/services/orders/instances/a${encodeQuery({ ns: ns === 'default' ? undefined : ns })}`;
  return (
    <EmptyCard title="No service is registered">
      A service appears here with its first instance. This registers one for a minute:
      <pre>{`curl -X PUT '${url}' \\\n  -H 'content-type: application/json' \\\n  -d '{"url": "http://10.0.0.7:8080", "ttl": "1m"}'`}</pre>
    </EmptyCard>
  );
}

/** Finds the instances behind an address, such as one from a caller's log. */
function AtAddress({ address }: { readonly address: string }) {
  const query = { ns: namespace.value, url: address.includes('://') ? address : `http://${address}` };
  const found = usePolled(
    (signal) => json<InstancesAtUrls>({ path: '/v1/instances', query }, signal),
    [query.ns, address],
  );
  return (
    <Loaded resource={found} what="the instances of all services">
      {({ instances }) =>
        instances.length === 0 ? (
          <Empty title="No instance has this address" />
        ) : (
          <Table
            label="Instances at this address"
            rows={instances}
            getKey={({ service, id }) => `${service}/${id}`}
            columns={[
              {
                title: 'Instance',
                cell: ({ service, id }) => <a href={href(['services', service, id])}>{id}</a>,
              },
              {
                title: 'Service',
                cell: ({ service }) => <a href={href(['services', service])}>{service}</a>,
              },
              { title: 'State', cell: (instance) => <InstanceBadges instance={instance} /> },
            ]}
          />
        )
      }
    </Loaded>
  );
}

function permittedNamespaces(): string[] {
  return permissions.value
    .flatMap(({ start }) => /^\/muster\/([^/]+)\//.exec(start)?.[1] ?? [])
    .filter(isNamespace);
}

/** Offers the namespaces that the server lists and those that the user's permissions name. */
function NamespaceChoice() {
  const load = (signal: AbortSignal) =>
    json<NamespaceList>({ path: '/v1/namespaces' }, signal).catch(() => undefined);
  const listed = usePolled(load, [], NAMESPACES_EVERY_MS).data?.namespaces ?? [];
  const names = new Set(['default', namespace.value, ...listed, ...permittedNamespaces()].sort());
  return (
    <label class="controls muted">
      Namespace
      <select
        value={namespace.value}
        onChange={(event) => location.assign(href(['services'], { ns: event.currentTarget.value }))}
      >
        {[...names].map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </label>
  );
}
