/** Shows in which fields the readers of two namespaces get other values. */
import { type ConfigDiff, type ConfigDifference, DEFAULT_NAMESPACE, type LayerId } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { label, visible } from '../../api/raw-names.ts';
import { useLoaded } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Dotted } from '../../ui/dotted.tsx';
import { Card } from '../../ui/layout.tsx';
import { route, setQuery } from '../../ui/location.ts';
import { Loaded } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { namePlace } from './layer.ts';

type Props = {
  /** The layer whose page this is. */
  readonly layer: LayerId;
  /** All layers of its name, with their versions. */
  readonly layers: readonly LayerId[];
};

/** The slash tells a namespace of digits from a version. */
const toSide = ({ ns, lane = '' }: LayerId): string => `${ns}/${lane}`;

export function NamespaceDiff({ layer, layers }: Props) {
  const places = [{ name: layer.name, ns: DEFAULT_NAMESPACE }, ...layers, layer];
  const names = new Map(places.map((place) => [toSide(place), namePlace(place)]));
  const { query } = route.value;
  const from = query.get('diffFrom') ?? toSide(layer);
  const to = query.get('diffTo') ?? '';
  if (names.size < 2) return null;

  const choose = (title: string, parameter: string, chosen: string) => (
    <label class="field">
      {title}
      <select value={chosen} onChange={(event) => setQuery({ [parameter]: event.currentTarget.value })}>
        {chosen === '' && <option value="">Choose a namespace</option>}
        {[...names].map(([side, name]) => (
          <option key={side} value={side}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
  return (
    <Card title="Diff">
      <div class="fields">
        {choose('From', 'diffFrom', from)}
        {choose('To', 'diffTo', to)}
      </div>
      {to !== '' && <Differences layer={layer} layers={layers} from={from} to={to} />}
    </Card>
  );
}

function Differences({ layer, layers, from, to }: Props & { readonly from: string; readonly to: string }) {
  const load = (signal: AbortSignal): Promise<ConfigDiff> => json(configs.diff(layer, { from, to }), signal);
  return (
    <Loaded resource={useLoaded(load, [from, to], [JSON.stringify(layers)])} what="the differences">
      {({ differences, more }) => (
        <>
          <Table label="Diff" columns={COLUMNS} rows={differences} empty="No field differs" />
          {more !== undefined && <p class="muted">{more} more fields differ.</p>}
        </>
      )}
    </Loaded>
  );
}

function showValue(value: string | undefined, isAbsent: boolean) {
  if (isAbsent) return 'not set';
  return value === undefined ? 'hidden' : <Dotted text={label(value)} />;
}

const COLUMNS: readonly Column<ConfigDifference>[] = [
  { title: 'Field', class: 'mono', cell: ({ path }) => <Dotted text={visible(path) || 'the whole value'} /> },
  { title: 'From', class: 'mono', cell: ({ before, change }) => showValue(before, change === 'added') },
  { title: 'To', class: 'mono', cell: ({ after, change }) => showValue(after, change === 'removed') },
];
