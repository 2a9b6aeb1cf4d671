import {
  CONFIG_FORMATS,
  CONFIG_PREFIX,
  type ConfigOrigins,
  type ConfigSummary,
  type LayerId,
  toConfigLayerKey,
  toLaneNamespace,
} from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { may, maySome } from '../../api/permissions.ts';
import { label, visible } from '../../api/raw-names.ts';
import { hasSettled, useLoaded, usePolled } from '../../api/resource.ts';
import { json, session } from '../../api/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { Dotted } from '../../ui/dotted.tsx';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { configHref, href, route, setQuery } from '../../ui/location.ts';
import { EmptyCard, Loaded } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { ValueCard } from '../../values/value.tsx';
import { DeleteLayer, EditLayer, PatchLayer, RollBack, type WriteProps } from './config-dialogs.tsx';
import { History } from './history.tsx';
import {
  ifMissing,
  isOpen,
  isSameLayer,
  loadSource,
  loadSummary,
  mayPublish,
  nameLayer,
  namePlace,
  type SourceState,
} from './layer.ts';
import { NamespaceDiff } from './namespace-diff.tsx';
import { NewLayer } from './new-layer.tsx';
import { Readers } from './readers.tsx';
import { RolloutCard, useLatestChange } from './rollout.tsx';
import { When } from './when.tsx';

const SUMMARY_EVERY_MS = 1000;

/** A number stands for the dialog that restores this version. */
type OpenDialog = 'patch' | 'rollback' | 'delete' | 'layer' | number;

/** Follows a layer. `live` is absent until all is known that a write needs for its condition. */
function useLayer(layer: LayerId) {
  const summary = usePolled((signal) => loadSummary(layer.name, signal), [], SUMMARY_EVERY_MS);
  const layers = summary.data?.layers ?? [];
  const own = layers.find((other) => isSameLayer(other, layer));
  const deleted = summary.data?.deleted ?? [];
  const isDeleted = deleted.some((other) => isSameLayer(other, layer));
  const isSecret = summary.data?.secret === true;
  const latest = useLatestChange(layer);
  const change = latest.data ?? undefined;

  // Texts may be large, so they are read again only when a layer has another version.
  const versions = JSON.stringify(layers);
  const source = useLoaded((signal) => loadSource(layer, signal), [], [versions]);
  const origins = useLoaded((signal) => json(configs.layers(layer), signal).catch(ifMissing), [], [versions]);

  const now = source.data;
  // The version of a text that may not be read comes from the list, and a write needs it as its condition.
  const isKnown = now !== undefined && (now !== 'hidden' || summary.data !== undefined) && hasSettled(latest);
  const live = isKnown ? { layer, now, version: findVersion(layer, now, own), isSecret, change } : undefined;
  const canRollBack = own !== undefined || isDeleted || (change !== undefined && isOpen(change));
  return { summary, layers, deleted, own, isDeleted, canRollBack, latest, source, origins, live };
}

export function ConfigPage({ layer }: { readonly layer: LayerId }) {
  const { summary, layers, deleted, own, isDeleted, canRollBack, latest, source, origins, live } =
    useLayer(layer);
  const [dialog, open] = useState<OpenDialog>();
  const mayChange = mayPublish(layer) && live !== undefined;
  const hasFields = origins.data?.values.some(({ path }) => path !== '');
  const offer = (name: OpenDialog, text: string) => (
    <button type="button" onClick={() => open(name)}>
      {text}
    </button>
  );
  return (
    <>
      <PageTitle
        title={label(nameLayer(layer))}
        trail={[['Configurations', href(['config'])]]}
        note={summary.data?.secret && <Badge tone="neutral">secret</Badge>}
      >
        {mayChange && (
          <button type="button" class="primary" onClick={() => setQuery({ edit: 1 })}>
            {source.data === 'missing' ? 'Create' : 'Edit'}
          </button>
        )}
        {mayChange && canRollBack && offer('rollback', 'Roll back')}
        {mayChange && hasFields && offer('patch', 'Patch')}
        {mayChange && own && offer('delete', 'Delete')}
      </PageTitle>
      <div class="columns">
        <div class="stack">
          <RolloutCard layer={layer} resource={latest} />
          <Loaded resource={source} what="this configuration">
            {(found) => <Text layer={layer} source={found} isDeleted={isDeleted} />}
          </Loaded>
          <Loaded resource={origins} what="the merged value">
            {(found) => found && <MergedValue origins={found} />}
          </Loaded>
          <NamespaceDiff layer={layer} layers={layers} />
          <Readers layer={layer} />
          <History layer={layer} onRestore={mayChange ? open : undefined} />
        </div>
        {layers.length + deleted.length > 0 && (
          <Card title="Layers" aside={maySome('write', CONFIG_PREFIX) && offer('layer', 'New layer')}>
            <LayerLinks layers={layers} deleted={deleted} />
          </Card>
        )}
      </div>
      {mayChange && route.value.query.has('edit') && (
        <EditLayer {...live} known={summary.data} onClose={() => setQuery({ edit: undefined })} />
      )}
      {dialog !== undefined && live && (
        <LayerDialog dialog={dialog} {...live} onClose={() => open(undefined)} />
      )}
    </>
  );
}

function findVersion(layer: LayerId, now: SourceState, listed: { readonly version: number } | undefined) {
  if (now !== 'hidden') return now === 'missing' ? 0 : now.version;

  const key = toConfigLayerKey(layer.name, toLaneNamespace(layer.ns, layer.lane));
  return listed?.version ?? (may('read', { key }) ? 0 : undefined);
}

function LayerDialog({ dialog, ...props }: WriteProps & { readonly dialog: OpenDialog }) {
  if (dialog === 'layer') return <NewLayer name={props.layer.name} onClose={props.onClose} />;
  if (dialog === 'patch') return <PatchLayer {...props} />;
  if (dialog === 'delete') return <DeleteLayer {...props} />;
  return dialog === 'rollback' ? <RollBack {...props} /> : <RollBack {...props} target={dialog} />;
}

function LayerLinks({ layers, deleted }: Required<Pick<ConfigSummary, 'layers' | 'deleted'>>) {
  const linkDeleted = (layer: LayerId) => <a href={configHref(layer)}>deleted</a>;
  return (
    <Facts
      facts={[
        ...layers.map((layer) => [namePlace(layer), <LayerLink key="" layer={layer} />] as const),
        ...deleted.map((layer) => [namePlace(layer), linkDeleted(layer)] as const),
      ]}
    />
  );
}

function LayerLink({ layer }: { readonly layer: ConfigSummary['layers'][number] }) {
  return (
    <>
      <a href={configHref(layer)}>version {layer.version}</a>
      {layer.by && ` by ${label(layer.by)}`}, <When at={layer.at} />
    </>
  );
}

type TextProps = { readonly layer: LayerId; readonly source: SourceState; readonly isDeleted: boolean };

function Text({ layer, source, isDeleted }: TextProps) {
  if (source === 'missing' && isDeleted)
    return <EmptyCard title={`The text for ${namePlace(layer)} was deleted`} />;
  if (source === 'hidden')
    return (
      <EmptyCard title="You may not read this text">
        {!session.value && 'Without logins no web page gets a secret. Read it with musterd ctl config get.'}
      </EmptyCard>
    );
  if (source === 'missing') return <EmptyCard title={`There is no text for ${namePlace(layer)}`} />;

  const name = [layer.name, ...CONFIG_FORMATS[source.format].extensions.slice(0, 1)].join('.');
  return <ValueCard title={source.format === 'binary' ? 'File' : 'Text'} name={name} value={source.text} />;
}

/** The value of a configuration of plain text is the text of its topmost layer, which has no fields to list. */
function MergedValue({ origins: { layers, values, more } }: { readonly origins: ConfigOrigins }) {
  if (layers.length === 1 && ['text', 'binary'].includes(layers[0]?.format ?? '')) return null;

  const columns: readonly Column<ConfigOrigins['values'][number]>[] = [
    {
      title: 'Field',
      class: 'mono',
      cell: ({ path }) => <Dotted text={visible(path) || 'the whole value'} />,
    },
    {
      title: 'Value',
      class: 'mono',
      cell: ({ value }) => (value === undefined ? 'hidden' : <Dotted text={label(value)} />),
    },
    { title: 'From', cell: ({ layer }) => namePlace(layers[layer] as LayerId) },
  ];
  return (
    <Card title="Merged value">
      <Table label="Merged value" columns={columns} rows={values} empty="It has no fields" />
      {more !== undefined && <p class="muted">The list leaves out {more} more.</p>}
    </Card>
  );
}
