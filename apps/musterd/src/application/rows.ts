/** The tables of `up` and `ps`. */
import { type Replica, type ReplicaStatus, speaksHttp, takesCalls } from '@muster/supervisor';

/** One replica. A column that does not apply is empty. */
export type ReplicaRow = {
  /** The service's key in the file. */
  readonly service: string;
  /** The id of the latest instance. */
  readonly instance: string;
  /** The process id of the program, while that runs. */
  readonly pid: string;
  readonly state: ReplicaStatus;
  /** How often the program has been started again after it had ended. */
  readonly restarts: string;
  readonly version: string;
  readonly lane: string;
  /** Where a browser or curl reaches the service. */
  readonly address: string;
  /** Why the replica is not up. */
  readonly reason: string;
};

export function describeReplica(replica: Replica, proxyPort: number | undefined): ReplicaRow {
  const { spec, instance } = replica;
  const pid = instance.ending ? undefined : instance.program?.pid;
  return {
    service: spec.key,
    instance: instance.id,
    pid: String(pid ?? ''),
    state: replica.status,
    restarts: String(replica.restarts),
    version: spec.fields.version ?? '',
    lane: spec.fields.lane ?? '',
    address: findAddress(replica, proxyPort),
    // The advice that follows the first sentence is too long for a table, and `up` prints it.
    reason: replica.problem?.split(/\. |\n/)[0] ?? '',
  };
}

function findAddress({ spec, instance }: Replica, proxyPort: number | undefined): string {
  const fixed = spec.upstreams.find(({ service, port }) => service === spec.name && port !== 0);
  if (fixed) return `${speaksHttp(spec) ? 'http' : spec.scheme}://127.0.0.1:${fixed.port}`;

  // A browser writes a host in lower case.
  const hasHost = takesCalls(spec) && speaksHttp(spec) && !/[A-Z]/.test(spec.name);
  if (!proxyPort || !hasHost) return (instance.isRunning && instance.url) || '';

  const labels = [spec.name, spec.fields.lane, 'localhost'].filter(Boolean);
  return `http://${labels.join('.')}:${proxyPort}/`;
}

/** Formats rows with their names as headings. A column without any value is left out. */
export function formatTable(rows: readonly Readonly<Record<string, string>>[]): string {
  const names = Object.keys(rows[0] ?? {}).filter((name) => rows.some((row) => row[name]));
  const headings = names.map((name) => name.toUpperCase());
  const lines = [headings, ...rows.map((row) => names.map((name) => row[name] || '-'))];

  const widths = names.map((_, column) => Math.max(...lines.map((cells) => cells[column]?.length ?? 0)));
  const pad = (cell: string, column: number) => cell.padEnd(widths[column] ?? 0);
  return lines.map((cells) => cells.map(pad).join('  ').trimEnd()).join('\n');
}
