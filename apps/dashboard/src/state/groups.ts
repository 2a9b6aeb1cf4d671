/** Which instances the page shows, and in what order. */
import type { Instance } from '@muster/sdk/browser';

/** One instance on the page. Those that have gone stay a moment, so that one sees them go. */
export type Row = {
  readonly instance: Instance;
  /** When it registered, where that is known. */
  readonly sinceMs: number | undefined;
  readonly gone: 'deregistered' | 'expired' | undefined;
  /** A new value restarts the row's highlight animation. */
  readonly flash: number;
};

/** The instances of one service that pass the filter, trouble first. */
export type Group = {
  readonly name: string;
  readonly rows: readonly Row[];
  /** The highest `troubleOf` among the rows. */
  readonly trouble: number;
};

/** The word in the status column. A malformed document has no status, although the API shows it as `down`. */
export function stateOf({ instance, gone }: Row): string {
  return gone ?? (instance.malformed ? 'malformed' : instance.suspect ? 'suspect' : instance.status);
}

/** Ranks a row: 0 is fine, 1 is out of service on purpose or has a warning, 2 needs attention. */
function troubleOf({ instance, gone }: Row): number {
  if (gone !== undefined) return gone === 'expired' ? 2 : 0;
  if (instance.malformed || instance.suspect || instance.status === 'down' || instance.health === 'critical')
    return 2;
  return instance.status === 'up' && instance.health !== 'warning' ? 0 : 1;
}

/**
 * Groups rows by service, sorted by trouble and then by name. An instance must contain every word of the filter. An
 * unchanged group keeps its object from `before`, so that it is not rendered again.
 */
export function groupsOf(rows: Iterable<Row>, filter: string, before: readonly Group[] = []): Group[] {
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const byName = new Map<string, Row[]>();
  for (const row of rows) {
    if (words.length > 0 && !hasAll(textOf(row), words)) continue;
    const list = byName.get(row.instance.service);
    if (list) list.push(row);
    else byName.set(row.instance.service, [row]);
  }
  const known = new Map(before.map((group) => [group.name, group]));
  const groups = [...byName].map(([name, list]): Group => {
    list.sort((a, b) => troubleOf(b) - troubleOf(a) || order(a.instance.id, b.instance.id));
    const same = known.get(name);
    if (same?.rows.length === list.length && same.rows.every((row, i) => row === list[i])) return same;
    return { name, rows: list, trouble: troubleOf(list[0] as Row) };
  });
  return groups.sort((a, b) => b.trouble - a.trouble || order(a.name, b.name));
}

const order = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

function hasAll(text: string, words: readonly string[]): boolean {
  return words.every((word) => text.includes(word));
}

function textOf(row: Row): string {
  const { instance } = row;
  const { service, id, zone, version, address, port, url, tags } = instance;
  return [service, id, stateOf(row), instance.health, zone, version, `${address}:${port}`, url, ...tags]
    .join(' ')
    .toLowerCase();
}
