import type { Host } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import type { ServiceSpec, Signal } from '../core/service-spec.ts';
import type { SupervisedInstance } from '../instance/instance.ts';
import type { Stop } from '../instance/stop.ts';
import { Changes } from './changes.ts';
import type { Replica } from './replica.ts';
import { haveStopped, ReplicaSet } from './replica-set.ts';

/** Runs the one replica of `musterd run` or `musterd exec`. Only a change of its `configs` replaces the instance. */
export class LoneService {
  readonly spec: ServiceSpec;
  readonly #loop: MainLoop;
  readonly #createdAtMs: number;
  readonly #replicas: ReplicaSet;
  readonly #changes: Changes;
  readonly #first: Replica;
  /** The instance that the stop has found. */
  #last: SupervisedInstance | undefined;

  /** Lists the instance as `starting`. The registry must have prepared `spec`, which has one replica. */
  constructor(loop: MainLoop, host: Host, spec: ServiceSpec) {
    this.spec = spec;
    this.#loop = loop;
    this.#createdAtMs = loop.nowMs;
    // The exit status tells how the program has ended.
    this.#replicas = new ReplicaSet(loop, host, () => {});
    this.#changes = new Changes(loop, host, this.#replicas, () => false);
    this.#first = this.#replicas.add(spec, 0);
  }

  /** There are two while one replaces the other. */
  get instances(): SupervisedInstance[] {
    return this.#replicas.all.map(({ instance }) => instance);
  }

  /** The instance that stands for the service, and whose ending is that of the service. */
  get instance(): SupervisedInstance {
    const { instances } = this;
    return this.#last ?? instances.find(({ isRunning }) => isRunning) ?? instances[0] ?? this.#first.instance;
  }

  /** Whether no process is left, and none will be started. */
  get hasEnded(): boolean {
    const isOver = ({ instance, isActive }: Replica) => instance.hasEnded && !isActive;
    return this.#replicas.all.every(isOver) && !this.#changes.isAnyChanging;
  }

  /** Whether a job has waited for its values for its whole start period. It must fail then, or its timer would never start another run. */
  get isOverdue(): boolean {
    const { spec } = this;
    if (spec.kind !== 'job' || !this.#first.isHeld) return false;
    return this.#loop.hasReached(this.#createdAtMs + this.instance.startTime.findTimeoutMs(spec));
  }

  /** Whether a stop has ended, with the removal from the registry. */
  get isGone(): boolean {
    return haveStopped(this.#replicas.all) && !this.#changes.isAnyChanging;
  }

  start(): void {
    this.#first.start();
  }

  /** Only the first call counts. */
  stop(stop: Stop): void {
    this.#last = this.instance;
    this.#changes.close();
    for (const replica of this.#replicas.all) replica.stop(stop);
  }

  /** `SupervisedInstance.hurry` explains it. */
  hurry(signal: Signal): void {
    for (const instance of this.instances) instance.hurry(signal);
  }
}
