import { Failures } from '../configs/failures.ts';
import { ValueHistory } from '../configs/history.ts';
import { ReplicaReader } from '../configs/reader.ts';
import type { Host, Say } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { StartTime } from '../instance/start-time.ts';
import { Replica, type ReplicaStatus } from './replica.ts';
import { SupervisorError } from './supervisor-error.ts';

/** A replica with one of these statuses starts no further program. */
const FINAL_STATUSES: readonly ReplicaStatus[] = ['completed', 'failed', 'stopping', 'stopped'];

/** The replicas of all services of an application. */
export class ReplicaSet {
  all: readonly Replica[] = [];
  /** The replicas with the same spec and the same number share a reader. */
  readers: readonly ReplicaReader[] = [];
  readonly #loop: MainLoop;
  readonly #host: Host;
  /** A service keeps its place in `all` across restarts. */
  readonly #ranks = new Map<string, number>();
  readonly #sayEnd: Say;
  readonly #failures = new Map<string, Failures>();
  readonly #startTimes = new Map<string, StartTime>();

  /** `sayEnd` gets the news that a program has ended, and is not started again. */
  constructor(loop: MainLoop, host: Host, sayEnd: Say) {
    this.#sayEnd = sayEnd;
    this.#loop = loop;
    this.#host = host;
  }

  list(key: string): Replica[] {
    return this.all.filter(({ spec }) => spec.key === key);
  }

  add(spec: ServiceSpec, index: number): Replica {
    const reader = spec.configs.length > 0 ? this.#findReader(spec, index) : undefined;
    const place = { index, reader, startTime: this.getStartTime(spec.key), sayEnd: this.#sayEnd };
    const replica = new Replica(this.#loop, this.#host, spec, place);
    if (!this.#ranks.has(spec.key)) this.#ranks.set(spec.key, this.#ranks.size);
    const getRank = ({ spec }: Replica) => this.#ranks.get(spec.key) ?? 0;
    this.all = [...this.all, replica].sort((a, b) => getRank(a) - getRank(b));
    return replica;
  }

  /** Forgets replicas that have stopped. */
  remove(replicas: readonly Replica[]): void {
    this.all = this.all.filter((replica) => !replicas.includes(replica));
  }

  /** Returns the newest replica that a reader answers for. */
  findCurrent(reader: ReplicaReader): Replica | undefined {
    return this.all.findLast(
      (replica) => replica.reader === reader && !FINAL_STATUSES.includes(replica.status),
    );
  }

  /** Lets the other readers go first, so that values that keep changing reach all replicas. */
  putLast(reader: ReplicaReader): void {
    this.readers = [...this.readers.filter((other) => other !== reader), reader];
  }

  dismiss(reader: ReplicaReader): void {
    reader.close();
    this.readers = this.readers.filter((other) => other !== reader);
    if (!this.readers.some(({ history }) => history === reader.history)) reader.history.cancelChecks();
  }

  /** Returns the values that a service could not use. */
  getFailures(key: string): Failures {
    const failures = this.#failures.getOrInsertComputed(key, () => new Failures());
    return failures;
  }

  getStartTime(key: string): StartTime {
    return this.#startTimes.getOrInsertComputed(key, () => new StartTime());
  }

  #findReader(spec: ServiceSpec, index: number): ReplicaReader {
    const siblings = this.readers.filter(({ history }) => history.spec === spec);
    const known = siblings.find((reader) => reader.index === index);
    if (known) return known;

    const memory = { failures: this.getFailures(spec.key), startTime: this.getStartTime(spec.key) };
    const history = siblings[0]?.history ?? new ValueHistory(this.#loop, this.#host, spec, memory);
    const reader = new ReplicaReader(this.#loop, this.#host, history, index);
    this.readers = [...this.readers, reader];
    return reader;
  }
}

export const haveStopped = (replicas: readonly Replica[]): boolean =>
  replicas.every(({ status }) => status === 'stopped');

/** Returns the labels of the stopped replicas whose connections were still in use. */
export const listCut = (replicas: readonly Replica[]): string[] =>
  replicas.filter(({ instance }) => instance.wasCut).map(({ label }) => label);

/** Rejects with a `SupervisorError` if a service has a fixed port, and that port is taken. */
export async function checkPortFree({ ports }: Host, { port, replicas }: ServiceSpec): Promise<void> {
  if (port !== undefined && replicas > 0 && (await ports.isTaken(port)))
    throw new SupervisorError(
      `port ${port} is in use by another program: end that one, or choose another port`,
    );
}
