import { may } from '../../api/permissions.ts';
import { type KeyEntry, label } from '../../api/raw-names.ts';
import { keyHref, lockHref } from '../../store/links.ts';
import { TimeLeft } from '../../store/time-left.tsx';
import { Badge } from '../../ui/badge.tsx';
import { number } from '../../ui/format.ts';
import { type Column, Table } from '../../ui/table.tsx';
import type { LockQueue, QueuedContender } from './queues.ts';
import './locks.css';

/** Each row asks for the time that its lease has left. */
const PAGE_ROWS = 25;
const CONTENDERS_SHOWN = 5;

type OnRevoke = (entry: KeyEntry) => void;
/** `more` counts the contenders that are left out after this one. */
type Row = QueuedContender & { readonly lock: LockQueue; readonly isFirst: boolean; readonly more: number };

function entryColumns<T extends { readonly entry: KeyEntry }>(
  onRevoke: OnRevoke,
  isOffered: (row: T) => boolean,
): Column<T>[] {
  const revoke = (row: T) =>
    isOffered(row) &&
    row.entry.leaseId &&
    may('write', { key: row.entry.key }) && (
      <button type="button" onClick={() => onRevoke(row.entry)}>
        Revoke
      </button>
    );
  return [
    {
      title: 'Value',
      class: 'value',
      cell: ({ entry }) => label(entry.value) || <span class="muted">no value</span>,
    },
    {
      title: 'Lease',
      class: 'mono lease',
      cell: ({ entry }) => <a href={keyHref(entry.key)}>{entry.leaseId ?? 'none'}</a>,
    },
    { title: 'Revision', class: 'number wide-only', cell: ({ entry }) => entry.createRevision },
    {
      title: 'Time left',
      class: 'number',
      cell: ({ entry }) => entry.leaseId && <TimeLeft leaseId={entry.leaseId} />,
    },
    { title: 'Action', class: 'number', cell: revoke },
  ];
}

function LockName({ row: { lock, isFirst, more } }: { readonly row: Row }) {
  return (
    <>
      <a class={isFirst ? 'first' : 'muted'} href={lockHref(lock.name)}>
        {label(lock.name) || '“”'}
        {more > 0 && ` has ${number(more)} more`}
      </a>
      {isFirst && lock.isSemaphore && <span class="muted"> semaphore</span>}
    </>
  );
}

function State({ row: { lock, position, place } }: { readonly row: Row }) {
  if (position === 0)
    return <Badge tone="good">{place === undefined ? 'Holder' : `Holder of place ${place}`}</Badge>;
  return (
    <>
      <Badge tone="neutral">Waiter {number(position)}</Badge>
      {position === 1 && lock.nested !== undefined && (
        <span class="muted">
          {' '}
          behind <a href={lockHref(lock.nested)}>{label(lock.nested)}</a>
        </span>
      )}
    </>
  );
}

export function LocksTable(props: {
  readonly locks: readonly LockQueue[];
  readonly showsAll: boolean;
  readonly onRevoke: OnRevoke;
}) {
  const rows = props.locks.flatMap((lock) => {
    const shown = props.showsAll ? lock.contenders : lock.contenders.slice(0, CONTENDERS_SHOWN);
    const more = lock.contenders.length - shown.length;
    return shown.map(
      (contender, i): Row => ({
        ...contender,
        lock,
        isFirst: i === 0,
        more: i === shown.length - 1 ? more : 0,
      }),
    );
  });
  const columns: Column<Row>[] = [
    { title: 'Lock', cell: (row) => <LockName row={row} /> },
    { title: 'State', class: 'state', cell: (row) => <State row={row} /> },
    ...entryColumns<Row>(props.onRevoke, ({ position }) => position === 0),
  ];
  return <EntryTable label="Locks" columns={columns} rows={rows} />;
}

type OtherKeysProps = { readonly entries: readonly KeyEntry[]; readonly onRevoke: OnRevoke };

/** Keys whose library is not known, so nothing says which of them holds a lock. */
export function OtherKeys({ entries, onRevoke }: OtherKeysProps) {
  const columns: Column<{ readonly entry: KeyEntry }>[] = [
    { title: 'Key', cell: ({ entry }) => <a href={keyHref(entry.key)}>{label(entry.key)}</a> },
    ...entryColumns(onRevoke, () => true),
  ];
  const rows = entries.map((entry) => ({ entry }));
  return <EntryTable label="Other keys with a lease" columns={columns} rows={rows} />;
}

type EntryTableProps<T> = { readonly label: string; readonly columns: Column<T>[]; readonly rows: T[] };

function EntryTable<T extends { readonly entry: KeyEntry }>(props: EntryTableProps<T>) {
  return (
    <div class="locks">
      <Table {...props} getKey={({ entry }) => entry.key} pageSize={PAGE_ROWS} />
    </div>
  );
}
