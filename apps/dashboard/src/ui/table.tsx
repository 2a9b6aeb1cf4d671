import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { number } from './format.ts';
import { route, setQuery } from './location.ts';
import { Empty } from './states.tsx';

export type Column<T> = {
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** `number` aligns to the right, `mono` uses a fixed width, and `wide-only` hides the column on a phone. */
  readonly class?: string;
};

type TableProps<T> = {
  readonly label: string;
  /** The first column names the row. */
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  /** Without it, a row is known by its position. */
  readonly getKey?: (row: T) => string;
  readonly pageSize?: number;
  /** It is shown instead of a table without rows. */
  readonly empty?: string;
};

/** Shows one page of the rows, so that its cost does not grow with them. */
export function Table<T>({ label, columns, rows, getKey, pageSize = 25, empty }: TableProps<T>) {
  const [wanted, setPage] = useState(0);
  if (empty && rows.length === 0) return <Empty title={empty} />;
  const last = Math.max(0, Math.ceil(rows.length / pageSize) - 1);
  const page = Math.min(wanted, last);
  const shown = rows.slice(page * pageSize, (page + 1) * pageSize);
  return (
    <>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column.title} scope="col" class={column.class}>
                {column.title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row, at) => (
            <tr key={getKey?.(row) ?? at}>
              {columns.map((column, index) => {
                const Cell = index === 0 ? 'th' : 'td';
                return (
                  <Cell key={column.title} class={column.class} {...(index === 0 && { scope: 'row' })}>
                    {column.cell(row)}
                  </Cell>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {last > 0 && (
        <div class="pager">
          <span class="muted">
            {number(page * pageSize + 1)} to {number(page * pageSize + shown.length)} of {number(rows.length)}
          </span>
          <button type="button" disabled={page === 0} onClick={() => setPage(page - 1)}>
            Previous
          </button>
          <button type="button" disabled={page === last} onClick={() => setPage(page + 1)}>
            Next
          </button>
        </div>
      )}
    </>
  );
}

/** Another search begins at its first page. A parameter that is not UTF-8 has the suffix `B64`. */
const RESET = { start: undefined, startB64: undefined, qB64: undefined };

/** A search box whose text is the parameter `q` of the URL. The key `/` moves the cursor into it. */
export function Filter({ label }: { readonly label: string }) {
  return (
    <input
      type="search"
      id="filter"
      aria-label={label}
      aria-keyshortcuts="/"
      placeholder={label}
      autocomplete="off"
      value={route.value.query.get('q') ?? ''}
      onInput={(event) => setQuery({ ...RESET, q: event.currentTarget.value || undefined })}
    />
  );
}
