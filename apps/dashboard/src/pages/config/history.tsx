/** Lists the versions of a layer, and shows how two of them differ. */
import type { ConfigDifference, ConfigVersion, LayerId } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { label, visible } from '../../api/raw-names.ts';
import { useLoaded, usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { Dotted } from '../../ui/dotted.tsx';
import { Card } from '../../ui/layout.tsx';
import { route, setQuery } from '../../ui/location.ts';
import { Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Differences } from '../../values/value.tsx';
import { OpenVersion, VersionList } from '../../values/versions.tsx';
import { getText, ifMissing, isOpen, loadSource, nameAuthor } from './layer.ts';
import { StateBadge } from './states.tsx';
import { When } from './when.tsx';

const PAGE_VERSIONS = 15;
const HISTORY_EVERY_MS = 1000;

const HIDDEN_COLUMNS: readonly Column<ConfigDifference>[] = [
  { title: 'Field', class: 'mono', cell: ({ path }) => <Dotted text={visible(path) || 'the whole value'} /> },
  { title: 'Change', cell: ({ change }) => change },
];

type Props = { readonly layer: LayerId; readonly onRestore: ((version: number) => void) | undefined };

export function History(props: Props) {
  const load = (signal: AbortSignal) => json(configs.history(props.layer), signal).catch(ifMissing);
  return (
    <Loaded resource={usePolled(load, [], HISTORY_EVERY_MS)} what="the versions">
      {(history) => history?.versions[0] && <VersionsCard {...props} versions={history.versions} />}
    </Loaded>
  );
}

function VersionsCard({ versions, ...props }: Props & { readonly versions: readonly ConfigVersion[] }) {
  const { query } = route.value;
  const wanted = Number(query.get('version')) || Number(query.get('from'));
  const index = Math.max(
    0,
    versions.findIndex(({ version }) => version === wanted),
  );
  const first = index - (index % PAGE_VERSIONS);
  const shown = versions.slice(first, first + PAGE_VERSIONS);

  const turn = (text: string, to: number) => (
    <button
      type="button"
      disabled={!versions[to]}
      onClick={() => setQuery({ version: undefined, from: to > 0 ? versions[to]?.version : undefined })}
    >
      {text}
    </button>
  );
  const rows = shown.map((version) => ({
    id: version.version,
    title: `Version ${version.version}`,
    about: <About version={version} />,
    content: <Opened {...props} version={version} versions={versions} />,
  }));
  return (
    <Card title="Versions">
      <VersionList rows={rows} param="version" />
      {versions.length > PAGE_VERSIONS && (
        <div class="pager">
          <span class="muted">
            {first + 1} to {first + shown.length} of {versions.length}
          </span>
          {turn('Newer', first - PAGE_VERSIONS)}
          {turn('Older', first + PAGE_VERSIONS)}
        </div>
      )}
    </Card>
  );
}

function About({ version }: { readonly version: ConfigVersion }) {
  const { state, current, deleted, note, restores, at } = version;
  const author = nameAuthor(version);
  const remark = note ?? (restores && `as version ${restores}`);
  return (
    <>
      {current && <Badge tone="good">current</Badge>} {state !== 'promoted' && <StateBadge state={state} />}{' '}
      {deleted && <Badge tone="bad">deleted</Badge>}{' '}
      <span>{author && state !== 'promoted' ? `written by ${author}` : author}</span>{' '}
      {remark && <span class="muted">{label(remark)}</span>} <When at={at} />
    </>
  );
}

function Opened(
  props: Props & { readonly version: ConfigVersion; readonly versions: readonly ConfigVersion[] },
) {
  const { layer, version, versions, onRestore } = props;
  const former = versions.find((other) => other.version < version.version && other.state === 'promoted');
  const current = versions.find((other) => other.current);
  const numbers = [version, former, current].map((other) => other?.version);
  const load = (signal: AbortSignal) =>
    Promise.all(
      numbers.map((number) => (number === undefined ? undefined : loadSource(layer, signal, number))),
    );

  const isRestorable = !version.current && !version.deleted && !isOpen(version);
  const action = onRestore && isRestorable && (
    <button type="button" onClick={() => onRestore(version.version)}>
      Restore
    </button>
  );
  return (
    <>
      {version.reason && <Notice tone="warn">{visible(version.reason)}</Notice>}
      <Loaded resource={useLoaded(load, numbers)} what="this version">
        {([own, before, now]) =>
          own === 'hidden' ? (
            <div class="open">
              <Comparison layer={layer} from={former?.version ?? 0} to={version.version} />
              <span class="action">{action}</span>
            </div>
          ) : (
            <OpenVersion
              version={{ value: getText(own), before: getText(before), action }}
              current={getText(now)}
            />
          )
        }
      </Loaded>
    </>
  );
}

/** Compares the texts of two versions. Of a secret that the user may not read, it names the fields. The number 0 stands for no version. */
export function Comparison({
  layer,
  from,
  to,
}: {
  readonly layer: LayerId;
  readonly from: number;
  readonly to: number;
}) {
  const load = async (signal: AbortSignal) => {
    const read = (version: number) => (version === 0 ? undefined : loadSource(layer, signal, version));
    const [before, after] = await Promise.all([read(from), read(to)]);
    const isHidden = before === 'hidden' || after === 'hidden';
    const fields = isHidden ? await json(configs.diff(layer, { from, to }), signal) : undefined;
    return { before, after, fields };
  };
  return (
    <Loaded resource={useLoaded(load, [from, to])} what="the differences">
      {({ before, after, fields }) =>
        fields ? (
          <>
            <Table
              label="Changed fields"
              columns={HIDDEN_COLUMNS}
              rows={fields.differences}
              empty="No field differs"
            />
            {fields.more !== undefined && <p class="muted">{fields.more} more fields differ.</p>}
          </>
        ) : (
          <Differences before={getText(before) ?? ''} after={getText(after) ?? ''} />
        )
      }
    </Loaded>
  );
}
