import { CONFIG_PREFIX, type ConfigSummary, isConfigName } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { maySome } from '../../api/permissions.ts';
import { label } from '../../api/raw-names.ts';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Pager, pageStart } from '../../store/pager.tsx';
import { Badge } from '../../ui/badge.tsx';
import { Checkbox } from '../../ui/dialog.tsx';
import { PageTitle } from '../../ui/layout.tsx';
import { configHref, href, namespace, route, setQuery } from '../../ui/location.ts';
import { Empty, Loaded } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { ConfigPage } from './config-page.tsx';
import { nameAuthor, namePlace } from './layer.ts';
import { NAME_RULE, NewLayer } from './new-layer.tsx';
import { Counts, StateBadge } from './states.tsx';
import { When } from './when.tsx';

const PAGE_NAMES = 25;

export function ConfigsPage() {
  const { segments, query } = route.value;
  const name = segments.slice(1).join('/');
  if (name === '') return <ListPage />;

  const layer = { name, ns: namespace.value, lane: query.get('lane') ?? undefined };
  if (isConfigName(name)) return <ConfigPage key={JSON.stringify(layer)} layer={layer} />;
  return (
    <>
      <PageTitle title={name} trail={[['Configurations', href(['config'])]]} />
      <Empty title="No configuration can have this name">{NAME_RULE}</Empty>
    </>
  );
}

/** The state, the author and the time in a row are those of one change. Only when that is no longer kept, its version stands in. */
function findLastChange({ rollout, layers }: ConfigSummary) {
  if (rollout) return { ...rollout, at: rollout.startedAt };
  return (
    layers.toSorted((a, b) => (a.at ?? '').localeCompare(b.at ?? '')).at(-1) ?? {
      at: undefined,
      by: undefined,
    }
  );
}

const COLUMNS: readonly Column<ConfigSummary>[] = [
  {
    title: 'Name',
    cell: ({ name, secret, layers: [first], deleted = [] }) => (
      <>
        <a href={configHref(first ?? deleted[0] ?? { name })}>{label(name)}</a>{' '}
        {secret && <Badge tone="neutral">secret</Badge>}
      </>
    ),
  },
  {
    title: 'Versions',
    cell: ({ layers, deleted = [] }) => (
      <span class="badges">
        {layers.map((layer) => (
          <a key={namePlace(layer)} href={configHref(layer)}>
            {namePlace(layer)}: {layer.version}
          </a>
        ))}
        {deleted.map((layer) => (
          <a key={namePlace(layer)} class="muted" href={configHref(layer)}>
            {namePlace(layer)}: deleted
          </a>
        ))}
      </span>
    ),
  },
  { title: 'Readers', cell: ({ readers }) => <Counts counts={readers} /> },
  {
    title: 'Last change',
    class: 'wide-only',
    cell: ({ rollout }) => rollout && <StateBadge state={rollout.state} />,
  },
  { title: 'Author', class: 'wide-only', cell: (config) => nameAuthor(findLastChange(config)) },
  { title: 'Changed', class: 'wide-only', cell: (config) => <When at={findLastChange(config).at} /> },
];

function ListPage() {
  const prefix = route.value.query.get('q') || undefined;
  const after = pageStart();
  // A search also tells what has become of a name.
  const deleted = route.value.query.has('deleted') || prefix !== undefined;
  const load = (signal: AbortSignal) =>
    json(configs.list({ all: true, deleted, prefix, after, limit: PAGE_NAMES }), signal);
  const list = usePolled(load, [after], undefined, [prefix, deleted]);
  const [isNaming, setNaming] = useState(false);
  return (
    <>
      <PageTitle title="Configurations">
        {prefix === undefined && (
          <Checkbox
            text="Also deleted ones"
            isOn={deleted}
            onChange={(isOn) => setQuery({ deleted: isOn ? 1 : undefined, start: undefined })}
          />
        )}
        <Filter label="Name begins with" />
        {maySome('write', CONFIG_PREFIX) && (
          <button type="button" class="primary" onClick={() => setNaming(true)}>
            New configuration
          </button>
        )}
      </PageTitle>
      <Loaded resource={list} what="the configurations">
        {({ configs: rows, next }) => (
          <div class="card">
            {rows.length > 0 ? (
              <Table label="Configurations" columns={COLUMNS} rows={rows} getKey={({ name }) => name} />
            ) : (
              <Empty title={prefix ? `No name begins with “${prefix}”` : 'There are no configurations here'}>
                A configuration is a file with a history, which programs follow.
                <pre>musterd ctl config set orders --file orders.yaml</pre>
              </Empty>
            )}
            <Pager next={next} />
          </div>
        )}
      </Loaded>
      {isNaming && <NewLayer onClose={() => setNaming(false)} />}
    </>
  );
}
