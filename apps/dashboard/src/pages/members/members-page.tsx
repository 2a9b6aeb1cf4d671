/** `#/members` shows the cluster, and `#/members/ID` or `#/members/NAME` one member. */
import { getClusterStatus, listMembers } from '@muster/sdk/admin';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { Swatch } from '../../ui/chart.tsx';
import { count, number } from '../../ui/format.ts';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { href, route } from '../../ui/location.ts';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Alarms } from './alarms.tsx';
import { Charts } from './charts.tsx';
import {
  buildRows,
  describeHealth,
  describeRole,
  describeTrouble,
  forgetHealth,
  type MemberRow,
} from './rows.ts';
import { countedBytes, type StatusSample, withSample } from './samples.ts';
import { bytes } from './units.ts';
import './members.css';

/** A server takes up to 2 s for a sample. Health that is much older is not shown. */
const TIMEOUT_MS = 5_000;

/** It outlasts the view, so that the charts are still there after a look at another. */
let collected: readonly StatusSample[] = [];

async function load(signal: AbortSignal) {
  const [state, status] = await Promise.all([
    json(listMembers(), signal, TIMEOUT_MS),
    json(getClusterStatus(), signal, TIMEOUT_MS).then((sample) => {
      collected = withSample(collected, sample, Date.now());
      return sample;
    }),
  ]);
  return { state, status, rows: buildRows(state, status), samples: collected };
}

export function MembersPage() {
  const resource = usePolled(load, []);
  const [, wanted] = route.value.segments;
  const { state, rows: lastRows = [] } = resource.data ?? {};
  const isCurrent = resource.error === undefined;
  const rows = isCurrent ? lastRows : lastRows.map(forgetHealth);
  const chosen = rows.find(({ id }) => id === wanted) ?? rows.find(({ name }) => name === wanted);
  const summary =
    state &&
    `${count(rows.length, 'member')}, term ${number(state.term)}, revision ${number(state.revision)}`;
  return (
    <>
      {wanted === undefined ? (
        <PageTitle title="Members" note={summary} />
      ) : (
        <PageTitle
          title={chosen?.name ?? wanted}
          trail={[['Members', href(['members'])]]}
          note={chosen && <Health row={chosen} />}
        />
      )}
      <Loaded resource={resource} what="the members">
        {({ state, status, samples }) => {
          if (wanted !== undefined && chosen === undefined)
            return <Empty title="There is no such member">It may have been removed from the cluster.</Empty>;
          const trouble = isCurrent && describeTrouble(rows, status.readLatencyMs !== null);
          return (
            <div class="stack members-page">
              {trouble && (
                <Notice tone={trouble[0]}>
                  <strong>{trouble[1]}</strong> {trouble[2]}
                </Notice>
              )}
              <Alarms alarms={status.alarms} rows={rows} revision={state.revision} />
              {chosen ? (
                <Details row={chosen} />
              ) : (
                <div class="card">
                  <Table label="Members" columns={COLUMNS} rows={rows} getKey={({ id }) => id} />
                </div>
              )}
              <Charts samples={samples} rows={chosen ? [chosen] : rows} />
            </div>
          );
        }}
      </Loaded>
    </>
  );
}

function Health({ row }: { readonly row: MemberRow }) {
  const [tone, text] = describeHealth(row);
  return <Badge tone={tone}>{text}</Badge>;
}

/** Shows the size against the quota. etcd before 3.6 does not report its quota. */
function Size({ row }: { readonly row: MemberRow }) {
  const size = countedBytes(row);
  const quota = row.status?.dbSizeQuota ?? 0;
  if (size === undefined || quota <= 0) return <>{size === undefined ? '–' : bytes(size)}</>;
  const share = Math.min(1, size / quota);
  return (
    <span class="quota" data-tone={share >= 0.9 ? 'bad' : share >= 0.75 ? 'warn' : 'good'}>
      <span>
        {bytes(size)} <span class="muted">of {bytes(quota)}</span>
      </span>
      <span class="track">
        <span style={{ width: `${100 * share}%` }} />
      </span>
    </span>
  );
}

const getVersion = ({ status, metrics }: MemberRow): string | undefined =>
  metrics?.musterVersion === undefined
    ? status && `etcd ${status.version}`
    : `Muster ${metrics.musterVersion} (${metrics.musterCommit ?? 'unknown'})`;

const lines = (urls: readonly string[]) =>
  urls.map((url) => (
    <div key={url}>
      <code>{url}</code>
    </div>
  ));

const COLUMNS: readonly Column<MemberRow>[] = [
  {
    title: 'Member',
    cell: (row) => (
      <>
        <Swatch colour={row.colour} /> <a href={href(['members', row.id])}>{row.name}</a>
        <div class="role muted">{describeRole(row)}</div>
      </>
    ),
  },
  { title: 'Health', cell: (row) => <Health row={row} /> },
  { title: 'Version', class: 'wide-only', cell: (row) => getVersion(row) ?? '–' },
  { title: 'Client URLs', class: 'wide-only', cell: ({ clientUrls }) => lines(clientUrls) },
  { title: 'Lag', class: 'number', cell: ({ lag }) => (lag === undefined ? '–' : number(lag)) },
  { title: 'Size', class: 'number', cell: (row) => <Size row={row} /> },
];

function Details({ row }: { readonly row: MemberRow }) {
  const { status, lag } = row;
  return (
    <div class="halves">
      <Card title="Membership">
        <Facts
          facts={[
            ['Role', describeRole(row)],
            ['Id', <code key="id">{row.id}</code>],
            ['Version', getVersion(row)],
            ['Client URLs', row.clientUrls.length > 0 && lines(row.clientUrls)],
            ['Peer URLs', lines(row.peerUrls)],
          ]}
        />
      </Card>
      <Card title="Store">
        {status === undefined ? (
          <Empty title="No status">
            The member has not answered. It is down, cut off, or of an earlier version.
          </Empty>
        ) : (
          <Facts
            facts={[
              [
                'Lag',
                lag !== undefined && `${number(lag)} ${lag === 1 ? 'entry' : 'entries'} behind the leader`,
              ],
              [
                'Log',
                `term ${number(status.term)}, ${number(status.appliedIndex)} of ${number(status.raftIndex)} entries applied`,
              ],
              ['Revision', number(status.revision)],
              ['File', `${bytes(status.dbSize)}, of which ${bytes(status.dbSizeInUse)} in use`],
              ['Quota', status.dbSizeQuota > 0 && <Size key="size" row={row} />],
            ]}
          />
        )}
      </Card>
    </div>
  );
}
