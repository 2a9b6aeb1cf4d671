import type { ComponentChildren } from 'preact';
import { route, setQuery } from '../ui/location.ts';
import { Differences, Value } from './value.tsx';

export type ShownVersion = {
  /** It names the version in the URL. */
  readonly id: number;
  readonly title: string;
  /** What stands beside the title, such as the author. */
  readonly about: ComponentChildren;
  /** `undefined` for a deletion. */
  readonly value: string | undefined;
  /** The value that this one replaced, if it is known. */
  readonly before: string | undefined;
  readonly action?: ComponentChildren;
};

type Props = {
  /** Newest first. */
  readonly versions: readonly ShownVersion[];
  readonly current: string | undefined;
  /** The parameter of the URL that has the `id` of the open version. */
  readonly param: string;
};

/** Lists versions, of which one is open and shows its change. */
export function Versions({ versions, current, param }: Props) {
  const rows = versions.map((version) => ({
    ...version,
    content: <OpenVersion version={version} current={current} />,
  }));
  return <VersionList rows={rows} param={param} />;
}

/** `content` is rendered only while its row is open. */
type Row = Pick<ShownVersion, 'id' | 'title' | 'about'> & { readonly content: ComponentChildren };

export function VersionList({ rows, param }: { readonly rows: readonly Row[]; readonly param: string }) {
  const openId = Number(route.value.query.get(param) ?? rows[0]?.id);
  return (
    <ol class="versions">
      {rows.map(({ id, title, about, content }) => (
        <li key={id}>
          <button
            type="button"
            aria-expanded={id === openId}
            onClick={() => setQuery({ [param]: id === openId ? 0 : id })}
          >
            <strong>{title}</strong> {about}
          </button>
          {id === openId && content}
        </li>
      ))}
    </ol>
  );
}

type OpenVersionProps = {
  readonly version: Pick<ShownVersion, 'value' | 'before' | 'action'>;
  readonly current: string | undefined;
};

export function OpenVersion({ version, current }: OpenVersionProps) {
  const { value, before, action } = version;
  const choices = [
    before !== undefined && (['change', 'What changed', before, value ?? ''] as const),
    value !== undefined && (['value', 'Whole value', undefined, value] as const),
    value !== undefined &&
      current !== undefined &&
      value !== current &&
      (['now', 'From this to now', value, current] as const),
  ].filter((choice) => choice !== false);
  const chosen = choices.find(([name]) => name === route.value.query.get('show')) ?? choices[0];
  if (!chosen) return null;
  const [, , from, to] = chosen;
  return (
    <div class="open">
      <div class="controls">
        {choices.length > 1 &&
          choices.map(([name, label]) => (
            <button
              key={name}
              type="button"
              class="quiet"
              aria-pressed={name === chosen[0]}
              onClick={() => setQuery({ show: name })}
            >
              {label}
            </button>
          ))}
        <span class="action">{action}</span>
      </div>
      {from === undefined ? <Value value={to} /> : <Differences before={from} after={to} />}
    </div>
  );
}
