import type { CallList, ServiceSummary } from '@muster/contract';
import { encodeQuery } from '@muster/sdk/admin';
import { useMemo } from 'preact/hooks';
import { getErrorMessage } from '../../api/errors.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { ServiceChoice } from '../../ui/choice.tsx';
import { number, rounded } from '../../ui/format.ts';
import { Card, PageTitle } from '../../ui/layout.tsx';
import { href, namespace, route } from '../../ui/location.ts';
import { EmptyCard, Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { useAssessed, useServices, useTraffic } from '../services/data.ts';
import { showErrors } from '../services/traffic.tsx';
import { needsAttention, type RatedRow } from '../services/trouble.ts';
import { Diagram } from './diagram.tsx';
import { drawnGraph, type Edge, type GraphNode, listEdges } from './graph.ts';
import { describeNodes, type GetState, listTroubled } from './state.ts';
import './map.css';

const CALLS_EVERY_MS = 3_000;
/** `GET /v1/calls` takes at most this many services. */
const ASKED_MAX = 64;
/** This many services in trouble get a button, and a sure place in the picture. */
const TROUBLED_MAX = 8;

/** `#/map`, and `#/map?service=NAME` for one service and its neighbours. */
export function MapPage() {
  const resource = useServices(namespace.value);
  const focus = route.value.query.get('service') || undefined;
  const trail = focus === undefined ? [] : [['Who calls whom', href(['map'])] as const];
  return (
    <>
      <PageTitle
        title={focus === undefined ? 'Who calls whom' : `Calls to and from ${focus}`}
        trail={trail}
        note={`in the namespace ${namespace.value}`}
      >
        <ServiceChoice names={resource.data?.services.map(({ name }) => name) ?? []} />
      </PageTitle>
      <Loaded resource={resource} what="the services of this namespace">
        {({ services, etag }) => <Calls services={services} isPart={!etag} focus={focus} />}
      </Loaded>
    </>
  );
}

type CallsProps = {
  readonly services: readonly ServiceSummary[];
  /** The user may read only these services. */
  readonly isPart: boolean;
  readonly focus: string | undefined;
};

function Calls({ services, isPart, focus }: CallsProps) {
  const ns = namespace.value;
  const names = focus ? [focus] : isPart ? services.map(({ name }) => name) : undefined;
  const asked = (names ?? []).slice(0, ASKED_MAX).map((name) => `&service=${encodeURIComponent(name)}`);
  const path = `/v1/calls${encodeQuery({ ns })}${asked.join('')}`;
  const load = async (signal: AbortSignal): Promise<CallList> =>
    names?.length === 0 ? { calls: [], unknown: [] } : json({ path }, signal);
  const resource = usePolled(load, [path], CALLS_EVERY_MS);
  const traffic = useTraffic(ns, 'caller');
  return (
    <Loaded resource={resource} what="the calls">
      {(list) => (
        <>
          {list.unknown.length > 0 && (
            <Notice tone="warn">
              <strong>Some callers may be missing.</strong> Not shown: {list.unknown.join('; ')}.
            </Notice>
          )}
          {(list.more || asked.length < (names?.length ?? 0)) && (
            <Notice tone="neutral">
              There are too many calls to list them all. Choose a service to see its own.
            </Notice>
          )}
          {isPart && <Notice tone="neutral">Only the services that you may read are named.</Notice>}
          {traffic.error !== undefined && (
            <Notice tone="warn">
              <strong>Rates and errors are missing.</strong> {getErrorMessage(traffic.error)}
            </Notice>
          )}
          <MapAndTable list={list} byCaller={traffic.data?.rows} services={services} focus={focus} />
        </>
      )}
    </Loaded>
  );
}

type MapProps = Omit<CallsProps, 'isPart'> & {
  readonly list: CallList;
  readonly byCaller: readonly RatedRow[] | undefined;
};

function MapAndTable({ list, byCaller, services, focus }: MapProps) {
  const edges = useMemo(() => listEdges(list.calls, byCaller, focus), [list, byCaller, focus]);
  const getState = describeNodes(useAssessed(namespace.value, services, list).services);
  const troubled = listTroubled(edges, getState).slice(0, TROUBLED_MAX);
  const first = [...(focus ? [focus] : []), ...troubled.map(({ name }) => name).sort()];
  const graph = useMemo(() => drawnGraph(edges, first), [edges, first.join()]);
  if (edges.length === 0) return <NoCalls focus={focus} />;
  const search = route.value.query.get('q')?.trim().toLowerCase() ?? '';
  const rank = (edge: Edge) => Number(!needsAttention(getState(edge.to)));
  const rows = edges
    .filter(({ from, to }) => `${from.name} ${to.name}`.toLowerCase().includes(search))
    .sort((a, b) => rank(a) - rank(b));
  return (
    <>
      <figure class="card map">
        <Diagram key={focus} graph={graph} getState={getState} focus={focus} troubled={troubled} />
        <figcaption class="muted">
          {graph.edges.length < edges.length && (
            <strong>
              {number(graph.edges.length)} of {number(edges.length)} arrows are drawn, and the table has the
              others.{' '}
            </strong>
          )}
          An arrow shows the calls per second of the last half minute, and the share that failed. Callers that
          use DNS or poll are not known, and a service without known calls is not drawn.
        </figcaption>
      </figure>
      <Card title="Calls" aside={<Filter label="Caller or service" />}>
        <Table
          key={search}
          label="Calls"
          columns={buildColumns(getState)}
          rows={rows}
          getKey={({ id }) => id}
          empty="No caller or service has such a name"
        />
      </Card>
    </>
  );
}

function buildColumns(getState: GetState): Column<Edge>[] {
  const state = ({ to }: Edge) => {
    const { tone, text } = getState(to);
    return <Badge tone={tone}>{text}</Badge>;
  };
  return [
    { title: 'Caller', class: 'name', cell: ({ from }) => <Name node={from} /> },
    { title: 'Called service', class: 'name', cell: ({ to }) => <Name node={to} /> },
    { title: 'Its state', class: 'wide-only', cell: state },
    { title: 'Clients', class: 'number wide-only', cell: ({ clients }) => number(clients) },
    {
      title: 'Rate',
      class: 'number wide-only',
      cell: ({ traffic }) => traffic && `${rounded(traffic.perSecond)}/s`,
    },
    { title: 'Errors', class: 'number', cell: ({ traffic }) => traffic && showErrors(traffic) },
  ];
}

function Name({ node: { kind, name } }: { readonly node: GraphNode }) {
  if (kind === 'service') return <a href={href(['services', name])}>{name}</a>;
  return (
    <>
      {name} {kind === 'program' && <span class="muted">(program)</span>}
    </>
  );
}

function NoCalls({ focus }: { readonly focus: string | undefined }) {
  return (
    <EmptyCard title={focus === undefined ? 'No calls are known' : `No calls to or from ${focus} are known`}>
      A program appears here while it calls a service through the SDK in Node, or through xDS:
      <pre>{`await muster.fetch('http://${focus ?? 'orders'}.muster/');`}</pre>
    </EmptyCard>
  );
}
