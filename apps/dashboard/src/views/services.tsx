import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { baseUrl } from '../state/base-url.ts';
import { addressOf } from '../state/feed.ts';
import { type Group, type Row, stateOf } from '../state/groups.ts';
import { filter, loaded, now, rows, services } from '../state/store.ts';
import { spanText } from './format-time.ts';

const COLUMNS = ['Instance', 'Status', 'Health', 'Address', 'Zone', 'Lease', 'Age'] as const;

/** Up to this many instances are shown in full. Beyond that, lists are shortened and get a "more" button. */
const ROWS_MAX = 300;
const FIRST_ROWS = 10;
const MORE_ROWS = 100;
const FIRST_SERVICES = 30;
/** About one screen of services. They are rendered first, and the rest after the first paint. */
const SCREEN_SERVICES = 8;

export function Services() {
  const [most, setMost] = useState(FIRST_SERVICES);
  const [isSeen, setSeen] = useState(false);
  // Effects run after the page has been painted.
  useEffect(() => setSeen(loaded.value), [loaded.value]);
  const shown = services.value;
  const isLong = shown.reduce((sum, group) => sum + group.rows.length, 0) > ROWS_MAX;
  const hidden = isLong ? shown.length - most : 0;
  const alive = [...rows.value.values()].filter((row) => !row.gone).length;
  return (
    <section class="services" aria-labelledby="services-title">
      <div class="card-head">
        <h2 id="services-title">Services</h2>
        <span class="muted">{loaded.value ? countText(shown.length, alive) : 'Loading'}</span>
        <Filter />
      </div>
      {shown.slice(0, isSeen ? (hidden > 0 ? most : undefined) : SCREEN_SERVICES).map((group) => (
        <Service key={group.name} group={group} isLong={isLong} />
      ))}
      {hidden > 0 && (
        <button type="button" class="more" onClick={() => setMost(most + FIRST_SERVICES)}>
          {Math.min(hidden, FIRST_SERVICES)} more of {hidden} services
        </button>
      )}
      {loaded.value && shown.length === 0 && <Nothing />}
    </section>
  );
}

function countText(serviceCount: number, instances: number): string {
  return `${serviceCount} ${serviceCount === 1 ? 'service' : 'services'}, ${instances} ${instances === 1 ? 'instance' : 'instances'}`;
}

function Filter() {
  const input = useRef<HTMLInputElement>(null);
  return (
    <input
      ref={input}
      class="filter"
      id="filter"
      type="search"
      placeholder="Filter   /"
      aria-label="Filter services"
      aria-keyshortcuts="/"
      value={filter.value}
      onInput={(event) => {
        filter.value = event.currentTarget.value;
      }}
      onKeyDown={(event) => {
        if (event.key !== 'Escape') return;
        filter.value = '';
        input.current?.blur();
      }}
    />
  );
}

function Nothing() {
  const example = `curl -X PUT ${baseUrl}/v1/services/hello/instances/h1 -H 'content-type: application/json' -d '{"address":"127.0.0.1","port":8080,"ttl":"60s"}'`;
  return (
    <div class="card nothing">
      <p>{filter.value === '' ? 'No service is registered yet. Try:' : 'Nothing matches the filter.'}</p>
      {filter.value === '' && <code>{example}</code>}
    </div>
  );
}

function Service({ group, isLong }: { readonly group: Group; readonly isLong: boolean }) {
  const [most, setMost] = useState(FIRST_ROWS);
  // Memoised, so that a change to one service does not render the others again.
  return useMemo(() => drawService(group, isLong ? most : group.rows.length, setMost), [group, isLong, most]);
}

function drawService({ name, rows: list }: Group, most: number, setMost: (most: number) => void) {
  const hidden = list.length - most;
  const shown = hidden > 0 ? list.slice(0, most) : list;
  const up = list.filter((row) => stateOf(row) === 'up').length;
  const present = list.filter((row) => !row.gone).length;
  return (
    <article class="card service" aria-label={`Service ${name}`} style={guessedHeight(shown.length)}>
      <div class="card-head">
        <h3>{name}</h3>
        <span class="muted">
          {up} of {present} up
        </span>
      </div>
      <table aria-label={`Instances of ${name}`}>
        <thead>
          <tr class="row head">
            {COLUMNS.map((title) => (
              <th key={title} scope="col">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <InstanceRow key={row.instance.id} row={row} />
          ))}
        </tbody>
      </table>
      {hidden > 0 && (
        <button type="button" class="more" onClick={() => setMost(most + MORE_ROWS)}>
          {Math.min(hidden, MORE_ROWS)} more of {hidden} instances
        </button>
      )}
    </article>
  );
}

/**
 * Estimates the height of an off-screen service, which is laid out only when scrolled into view. A CSS custom property
 * would be inherited by the rows, so that adding one row would recompute the styles of all.
 */
function guessedHeight(rowCount: number) {
  return { containIntrinsicHeight: `auto ${7 + rowCount * 2.1}rem` };
}

function InstanceRow({ row }: { readonly row: Row }) {
  return useMemo(() => drawRow(row), [row]);
}

function drawRow(row: Row) {
  const { instance, gone, flash, sinceMs } = row;
  const state = stateOf(row);
  const set = Object.keys(instance.override ?? {}).join(', ');
  const title = [
    set && `${set} set by an operator`,
    instance.verdict && `check: ${instance.verdict.reason}`,
    instance.version && `version ${instance.version}`,
    ...instance.tags,
  ]
    .filter(Boolean)
    .join(', ');
  return (
    <tr
      class={`row flash-${flash === 0 ? 'none' : flash % 2}`}
      data-instance={instance.id}
      data-state={state}
      title={title}
    >
      <td class="id">{instance.id}</td>
      <td>
        <span class="status">{gone ? 'gone' : state}</span>
      </td>
      <td class="health" data-health={gone ? 'unknown' : instance.health}>
        <span class="dot" aria-hidden="true" />
        {gone ? '' : instance.health}
      </td>
      <td class="address">{addressOf(instance)}</td>
      <td class="minor">{instance.zone ?? ''}</td>
      <td class="minor">
        {instance.permanent ? 'permanent' : instance.ttl === undefined ? '' : `${instance.ttl} s`}
      </td>
      <td class="minor">{gone || sinceMs === undefined ? '' : <Age sinceMs={sinceMs} />}</td>
    </tr>
  );
}

/** A separate component, so that the clock's tick does not render the whole row again. */
function Age({ sinceMs }: { readonly sinceMs: number }) {
  return <>{spanText(now.value - sinceMs)}</>;
}
