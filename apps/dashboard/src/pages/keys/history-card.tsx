import { useRef } from 'preact/hooks';
import type { KeyEntry } from '../../api/raw-names.ts';
import { usePolled } from '../../api/resource.ts';
import { Badge } from '../../ui/badge.tsx';
import { number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { hrefWith, route } from '../../ui/location.ts';
import { Loaded } from '../../ui/states.tsx';
import { type ShownVersion, Versions } from '../../values/versions.tsx';
import { type HistoryEntry, type KeyHistory, PAGE_VERSIONS, readHistory } from './history.ts';

const LOOK_MS = 200;

type Props = {
  readonly name: string;
  readonly epoch: string;
  readonly current: KeyEntry | undefined;
  /** Without it the user may not write. */
  readonly onRestore: ((entry: KeyEntry) => void) | undefined;
};

export function HistoryCard({ name, epoch, current, onRestore }: Props) {
  const { query } = route.value;
  const from = Number(query.get('from')) || undefined;
  const passesDeletions = query.has('deleted');
  // A key that changes all the time must not keep starting the read over, so each read ends before the next begins.
  const newest = useRef<number>(0);
  newest.current = from ?? current?.modRevision ?? 0;
  const history = usePolled<KeyHistory & { readonly newest: number }>(
    async (signal, previous) =>
      previous?.newest === newest.current
        ? previous
        : {
            newest: newest.current,
            ...(await readHistory({ key: name, from, passesDeletions }, signal)),
          },
    [name, epoch, from],
    LOOK_MS,
    [passesDeletions],
  );
  const toVersion = (
    { revision, entry }: HistoryEntry,
    i: number,
    writes: readonly HistoryEntry[],
  ): ShownVersion => ({
    id: revision,
    title: `Revision ${revision}`,
    about: (
      <>
        {entry ? (
          <span class="muted">{entry.version === 1 ? 'created' : `version ${number(entry.version)}`}</span>
        ) : (
          <Badge tone="bad">deleted</Badge>
        )}{' '}
        {revision === current?.modRevision && <Badge tone="good">current</Badge>}
      </>
    ),
    value: entry?.value,
    before: writes[i + 1]?.entry?.value,
    action: entry && onRestore && entry.value !== current?.value && (
      <button type="button" onClick={() => onRestore(entry)}>
        Restore
      </button>
    ),
  });
  return (
    <Card title="History">
      <Loaded resource={history} what="the history">
        {({ writes, end }) => (
          <>
            <Versions
              versions={writes.map(toVersion).slice(0, PAGE_VERSIONS)}
              current={current?.value}
              param="revision"
            />
            <div class="pager">
              <span class="muted">{endText(end, writes.length)}</span>
              {from !== undefined && <Older label="Newest" query={{ from: undefined }} />}
              {!end && <Older label="Older" query={{ from: writes.at(-1)?.revision }} />}
              {end === 'created' && <Older label="Look before that" query={{ deleted: 1 }} />}
            </div>
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Older(props: { readonly label: string; readonly query: Parameters<typeof hrefWith>[0] }) {
  return (
    <a class="button" href={hrefWith({ revision: undefined, ...props.query })}>
      {props.label}
    </a>
  );
}

function endText(end: KeyHistory['end'], writes: number): string {
  if (end === undefined) return 'There are older versions.';
  if (end === 'compacted') return 'Older revisions were compacted.';
  if (end === 'created') return 'The key was created here.';
  if (end !== 'complete') return `Could not read further back. ${end.failure}`;
  return `The retained revisions have no ${writes === 0 ? '' : 'older '}version of this key.`;
}
