import { isNamespace, type NamespaceList } from '@muster/contract';
import { encodeQuery } from '@muster/sdk/admin';
import { useEffect } from 'preact/hooks';
import { endpoint } from '../../api/endpoint.ts';
import { getErrorStatus } from '../../api/errors.ts';
import { permissions } from '../../api/permissions.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { number } from '../../ui/format.ts';
import { PageTitle } from '../../ui/layout.tsx';
import { href, namespace, route, setQuery } from '../../ui/location.ts';
import { EmptyCard, Loaded } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { countCallable, describeWorkers } from './condition.ts';
import { type ServicesData, useAssessed, useCalls, useEvents, useServices } from './data.ts';
import { StaleOrigins } from './origins.tsx';
import { RecentEvents, ServiceBadges } from './parts.tsx';
import { hasProxy, ProxyLink } from './proxy-link.tsx';
import { RECENT_EVENTS } from './recent-events.ts';
import { FoundInstances } from './search.tsx';
import { Diagnosis, listTrafficColumns, TrafficGaps } from './traffic.tsx';
import { type AssessedService, needsAttention } from './trouble.ts';

const NAMESPACES_EVERY_MS = 15_000;
const VERSIONS_SHOWN = 3;

const COLUMNS: readonly Column<AssessedService>[] = [
  { title: 'Service', class: 'name', cell: ({ name }) => <a href={href(['services', name])}>{name}</a> },
  {
    title: 'State',
    cell: (service) => (
      <>
        <ServiceBadges service={service} />
        <span class="detail" data-tone={service.tone}>
          <Diagnosis service={service} />
        </span>
      </>
    ),
  },
  { title: 'Versions', class: 'wide-only label', cell: (service) => <Versions service={service} /> },
  ...listTrafficColumns<AssessedService>(({ traffic }) => traffic),
  {
    title: 'Serving',
    class: 'number wide-only',
    cell: (service) => (
      <>
        {describeWorkers(service) ?? `${number(service.serving)} of ${number(service.instances)}`}
        {service.remote && <span class="detail">+ {number(service.remote.serving)} remote</span>}
      </>
    ),
  },
];

const LINK: Column<AssessedService> = {
  title: 'Address',
  class: 'wide-only',
  cell: (service) => <ProxyLink service={service} />,
};

function Versions({ service: { versions = {}, traffic } }: { readonly service: AssessedService }) {
  const bad = traffic?.problems?.flatMap(({ by, label }) => (by === 'version' ? label : [])) ?? [];
  const names = [...new Set([...bad, ...Object.keys(versions)])];
  return (
    <span class="versions">
      {names.slice(0, VERSIONS_SHOWN).map((name) => (
        <span key={name} class={bad.includes(name) ? 'failing' : undefined}>
          {name}
        </span>
      ))}
      {names.length > VERSIONS_SHOWN && (
        <span class="muted">and {number(names.length - VERSIONS_SHOWN)} more</span>
      )}
    </span>
  );
}

export function Overview() {
  const resource = useServices(namespace.value);
  const events = useEvents({ ns: namespace.value, limit: RECENT_EVENTS.read });
  // A user who may read nothing of the default namespace starts in one that the permissions name.
  const start =
    getErrorStatus(resource.error) === 403 && !route.value.query.has('ns') && permittedNamespaces()[0];
  useEffect(() => void (start && setQuery({ ns: start })), [start]);
  return (
    <>
      <PageTitle title="Services" note={resource.data && !resource.data.etag && 'that you may read'}>
        <NamespaceChoice />
        <Filter label="Name, version, zone, tag, address" />
      </PageTitle>
      <StaleOrigins />
      <Loaded resource={resource} what="the services of this namespace">
        {(data) => (
          <div class="columns overview">
            <ServiceTable {...data} />
            <RecentEvents resource={events} />
          </div>
        )}
      </Loaded>
    </>
  );
}

function ServiceTable(props: ServicesData) {
  const search = route.value.query.get('q')?.trim() ?? '';
  const ns = namespace.value;
  const { services, traffic, isComplete } = useAssessed(ns, props.services, useCalls(ns).data);
  const rows = services.filter(({ name }) => name.toLowerCase().includes(search.toLowerCase()));
  // The benchmark reads the time at which the rows were painted.
  useEffect(() => void performance.mark('services-shown'), []);
  if (services.length === 0 && !search) return <NoServices />;
  return (
    <div class="stack">
      <Totals services={services} isComplete={isComplete} />
      <TrafficGaps resource={traffic} />
      {rows.length > 0 && (
        <div class="card">
          <Table
            key={search}
            label="Services"
            columns={hasProxy() ? [...COLUMNS, LINK] : COLUMNS}
            rows={rows}
            getKey={({ name }) => name}
          />
        </div>
      )}
      {search && <FoundInstances {...props} search={search} />}
    </div>
  );
}

function Totals({ services, isComplete }: Omit<ReturnType<typeof useAssessed>, 'traffic'>) {
  const troubled = services.filter(needsAttention).length;
  const worst = services.find(({ tone }) => tone !== 'neutral');
  return (
    <div class="totals">
      <p class="card">
        <strong>{number(services.length)}</strong> {services.length === 1 ? 'service' : 'services'}
      </p>
      <p class="card">
        <strong>{number(services.filter(countCallable).length)}</strong> of them can be called
      </p>
      <p class="card" data-tone={worst?.tone}>
        <strong>{isComplete ? number(troubled) : troubled ? `≥ ${number(troubled)}` : '?'}</strong>{' '}
        {troubled === 1 ? 'service needs' : 'services need'} attention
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
