import { useState } from 'preact/hooks';
import { endpoint } from '../../api/endpoint.ts';
import {
  type ByteRange,
  commonPrefix,
  getFolder,
  keyOfBound,
  keyRange,
  prefixRange,
} from '../../api/key-ranges.ts';
import { may, maySome } from '../../api/permissions.ts';
import { label, rawParam } from '../../api/raw-names.ts';
import { keyHref, prefixHref } from '../../store/links.ts';
import { Pager, pageStart } from '../../store/pager.tsx';
import { readableRanges, readKey, useKeys } from '../../store/reads.ts';
import { Badge } from '../../ui/badge.tsx';
import { number } from '../../ui/format.ts';
import { PageTitle } from '../../ui/layout.tsx';
import { href, route, setQuery } from '../../ui/location.ts';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { NewKey } from './key-dialogs.tsx';
import { findOwnArea, OwnKeysNotice } from './own-keys.tsx';
import { buildTrail } from './trail.ts';
import { OPEN_MAX, parseOpen, readTree, type TreeRow } from './tree.ts';

const READABLE_SHOWN = 12;
const INDENTS_MAX = 8;

/** Returns the folder that holds all of the ranges. */
function folderAround(ranges: readonly ByteRange[]): string {
  const last = ranges.at(-1) as ByteRange;
  const folder = getFolder(commonPrefix(keyOfBound((ranges[0] as ByteRange).start), keyOfBound(last.start)));
  return last.end <= prefixRange(folder).end ? folder : '';
}

export function TreePage(props: { readonly prefix: string | undefined }) {
  const prefix = props.prefix ?? folderAround(readableRanges(''));
  const ranges = readableRanges(prefix);
  const start = pageStart();
  const opened = route.value.query.get('open');
  const open = parseOpen(opened);
  const tree = useKeys(
    ranges,
    (signal) => readTree({ prefix, start, ranges, open }, signal),
    [prefix, start],
    [opened],
  );
  const [isCreating, setCreating] = useState(false);
  return (
    <>
      <PageTitle
        title={label(prefix) || 'Keys'}
        trail={prefix ? buildTrail(prefix) : []}
        note={prefix !== getFolder(prefix) && 'Keys that begin with this'}
      >
        <Jump key={prefix} prefix={prefix} />
        {maySome('write', prefix) && !findOwnArea(prefix) && (
          <button type="button" class="primary" onClick={() => setCreating(true)}>
            New key
          </button>
        )}
      </PageTitle>
      <OwnKeysNotice name={prefix} />
      {!may('read', { prefix }) && maySome('read', prefix) && <Readable ranges={ranges} />}
      <Loaded resource={tree} what="these keys">
        {({ found: { rows, next } }) => (
          <div class="card tree">
            {rows.length === 0 ? (
              <Empty title={start === undefined ? 'There are no keys here' : 'No more keys follow'}>
                Write one with “New key”, or like this:
                <pre>curl -X PUT {endpoint.value}/v1/kv/greeting -d hello</pre>
              </Empty>
            ) : (
              <Table
                label="Keys"
                rows={rows}
                pageSize={rows.length}
                getKey={(row) => row.kind + row.key}
                columns={columns(open)}
              />
            )}
            <Pager next={next} />
          </div>
        )}
      </Loaded>
      {isCreating && <NewKey prefix={prefix} onClose={() => setCreating(false)} />}
    </>
  );
}

const columns = (open: readonly string[]): Column<TreeRow>[] => [
  { title: 'Name', cell: (row) => <Name row={row} open={open} /> },
  { title: 'Version', class: 'number wide-only', cell: ({ entry }) => entry && number(entry.version) },
  { title: 'Revision', class: 'number', cell: ({ entry }) => entry?.modRevision },
];

function Name({ row, open }: { readonly row: TreeRow; readonly open: readonly string[] }) {
  const { kind, key, name, depth, entry, next = '' } = row;
  const isOpen = open.includes(key);
  const toggle = () => {
    const now = isOpen ? open.filter((folder) => !folder.startsWith(key)) : [...open, key].slice(-OPEN_MAX);
    setQuery({ open: now.length > 0 ? JSON.stringify(now) : undefined });
  };
  return (
    <div class={`node ${kind}`} style={{ '--depth': Math.min(depth, INDENTS_MAX) }}>
      {kind === 'folder' && (
        <button
          type="button"
          class="quiet disclosure"
          aria-expanded={isOpen}
          aria-label={`Contents of ${label(key)}`}
          onClick={toggle}
        />
      )}
      {kind === 'more' ? (
        <a href={href(['keys'], { ...rawParam('prefix', key), ...rawParam('start', next) })}>
          More in {label(name)} …
        </a>
      ) : (
        <a href={entry ? keyHref(key) : prefixHref(key)}>
          {name.trim() === '' ? `“${label(key)}”` : label(name)}
        </a>
      )}
      {entry?.leaseId && <Badge tone="neutral">lease</Badge>}
    </div>
  );
}

/** Opens the key that was typed if it exists, and otherwise lists the keys that begin with the text. */
function Jump({ prefix }: { readonly prefix: string }) {
  const [typed, setTyped] = useState(prefix);
  const go = async (event: Event) => {
    event.preventDefault();
    const isFolder = typed === getFolder(typed);
    // The listing reports whatever went wrong here.
    const entry = isFolder
      ? undefined
      : await readKey(typed, AbortSignal.timeout(3_000)).catch(() => undefined);
    location.assign(entry ? keyHref(typed) : prefixHref(typed));
  };
  return (
    <form class="jump" onSubmit={go}>
      <input
        id="filter"
        aria-label="Go to a key or prefix"
        aria-keyshortcuts="/"
        placeholder="Go to a key or prefix"
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      <button type="submit">Go</button>
    </form>
  );
}

function Readable({ ranges }: { readonly ranges: readonly ByteRange[] }) {
  const link = ({ start, end }: ByteRange) => {
    const first = keyOfBound(start);
    if (end === keyRange(first).end) return <a href={keyHref(first)}>{label(first)}</a>;
    if (end === prefixRange(first).end) return <a href={prefixHref(first)}>{label(first)}</a>;
    const folder = rawParam('prefix', folderAround([{ start, end }]));
    return (
      <a href={href(['keys'], { ...folder, ...rawParam('start', first) })}>a range from {label(first)}</a>
    );
  };
  return (
    <Notice tone="neutral">
      Only what you may read is shown:{' '}
      {ranges.slice(0, READABLE_SHOWN).map((range, i) => [i > 0 && ', ', link(range)])}
      {ranges.length > READABLE_SHOWN && ` and ${number(ranges.length - READABLE_SHOWN)} more`}
    </Notice>
  );
}
