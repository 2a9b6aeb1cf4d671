import type { ConfigReader, LayerId } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { label, visible } from '../../api/raw-names.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { count } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { ifMissing, namePlace } from './layer.ts';
import { Counts, StateBadge } from './states.tsx';

const READERS_EVERY_MS = 1000;

const nameReader = ({ id, service, instance }: ConfigReader): string =>
  label(service === undefined ? id : `${service}/${instance}`);

const COLUMNS: readonly Column<ConfigReader>[] = [
  { title: 'Reader', cell: nameReader },
  { title: 'Namespace', class: 'wide-only', cell: (reader) => namePlace({ name: '', ...reader }) },
  {
    title: 'Version',
    cell: ({ version, trial }) => (
      <>
        {version} {trial && <Badge tone="warn">on trial</Badge>}
      </>
    ),
  },
  {
    title: 'Answer',
    cell: ({ state, reason }) => (
      <>
        <StateBadge state={state} /> {reason && <p class="config-reason">{visible(reason, '\n')}</p>}
      </>
    ),
  },
];

export function ReaderTable(props: { readonly label: string; readonly readers: readonly ConfigReader[] }) {
  return <Table label={props.label} columns={COLUMNS} rows={props.readers} empty="No program follows it" />;
}

export function UnknownServers({ servers = [] }: { readonly servers: readonly string[] | undefined }) {
  if (servers.length === 0) return null;
  return <Notice tone="warn">Some readers are not known: {servers.map(label).join('; ')}.</Notice>;
}

/** Lists the programs that follow the layer, each with its version and its answer. */
export function Readers({ layer }: { readonly layer: LayerId }) {
  const load = (signal: AbortSignal) => json(configs.readers(layer), signal).catch(ifMissing);
  return (
    <Loaded resource={usePolled(load, [], READERS_EVERY_MS)} what="the readers">
      {(list) =>
        list && (
          <Card title="Readers" aside={list.counts.total > 0 && <Counts counts={list.counts} />}>
            <UnknownServers servers={list.unknown} />
            <ReaderTable label="Readers" readers={list.readers} />
            {list.more !== undefined && (
              <p class="pager muted">The list leaves out {count(list.more, 'reader')}.</p>
            )}
          </Card>
        )
      }
    </Loaded>
  );
}
