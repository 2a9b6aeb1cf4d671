import type { Host } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { Replica } from './replica.ts';
import { SupervisorError } from './supervisor-error.ts';

/** The replicas of all services of an application. */
export class ReplicaSet {
  all: readonly Replica[] = [];
  readonly #loop: MainLoop;
  readonly #host: Host;
  /** A service keeps its place in `all` across restarts. */
  readonly #ranks = new Map<string, number>();

  constructor(loop: MainLoop, host: Host) {
    this.#loop = loop;
    this.#host = host;
  }

  list(key: string): Replica[] {
    return this.all.filter(({ spec }) => spec.key === key);
  }

  add(spec: ServiceSpec, index: number): Replica {
    const replica = new Replica(this.#loop, this.#host, spec, index);
    if (!this.#ranks.has(spec.key)) this.#ranks.set(spec.key, this.#ranks.size);
    const getRank = ({ spec }: Replica) => this.#ranks.get(spec.key) ?? 0;
    this.all = [...this.all, replica].sort((a, b) => getRank(a) - getRank(b));
    return replica;
  }

  /** Forgets replicas that have stopped. */
  remove(replicas: readonly Replica[]): void {
    this.all = this.all.filter((replica) => !replicas.includes(replica));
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
