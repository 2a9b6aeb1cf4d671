import type { ReplicaReader } from '../configs/reader.ts';
import type { Host } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import { Reconfiguration } from './change.ts';
import type { Replica } from './replica.ts';
import type { ReplicaSet } from './replica-set.ts';

/** Keeps the replicas up to date with their `configs`, one replica of a service at a time. */
export class Changes {
  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #replicas: ReplicaSet;
  readonly #isReserved: (key: string) => boolean;
  /** The latest change of each service, by its key. */
  readonly #latest = new Map<string, Reconfiguration>();

  /** No change of a service begins while `isReserved`. */
  constructor(loop: MainLoop, host: Host, replicas: ReplicaSet, isReserved: (key: string) => boolean) {
    this.#loop = loop;
    this.#host = host;
    this.#replicas = replicas;
    this.#isReserved = isReserved;
    loop.add(this);
  }

  get isAnyChanging(): boolean {
    return [...this.#latest.values()].some(({ isDone }) => !isDone);
  }

  isChanging(key: string): boolean {
    return this.#latest.get(key)?.isDone === false;
  }

  /** `Reconfiguration.cancel` explains it. */
  cancel(key: string): void {
    this.#latest.get(key)?.cancel();
  }

  /** Cancels all changes. The readers leave at once, so that no rollout takes the stop of their instances for harm. */
  close(): void {
    this.#loop.remove(this);
    for (const change of this.#latest.values()) change.cancel();
    for (const reader of this.#replicas.readers) this.#replicas.dismiss(reader);
  }

  advance(): boolean {
    let hasBegun = false;
    for (const reader of this.#replicas.readers) if (this.#serve(reader)) hasBegun = true;
    return hasBegun;
  }

  /** Returns whether a change has begun. */
  #serve(reader: ReplicaReader): boolean {
    const { key } = reader.history.spec;
    const change = this.#latest.get(key);
    const isUnderWay = change?.reader === reader && change.isUnderWay;
    const replica = this.#replicas.findCurrent(reader);
    if (!replica) {
      if (!isUnderWay) this.#replicas.dismiss(reader);
      return false;
    }

    const predecessors = this.#listPredecessors(replica);
    // A first program may begin to work only while its successor starts. It is then all that there is to fall back on.
    for (const { instance } of predecessors) reader.noteStart(instance);
    reader.watch(replica.instance, isUnderWay || predecessors.length > 0);
    if (this.#isReserved(key)) change?.yield();
    if (this.#isReserved(key) || this.isChanging(key)) return false;

    // A trial may be withdrawn, and its program then runs a second time. That is for servers, and for programs that have no other value.
    const isAboutToStart = replica.instance.state === 'pending' && !replica.isHeld;
    if (isAboutToStart && !reader.history.hasListened) return false;

    if (reader.hasLostValue(replica.instance)) replica.renew();
    const values = reader.findDue(replica.instance);
    if (!values) return false;

    this.#latest.set(key, new Reconfiguration(this.#loop, this.#host, this.#replicas, replica, values));
    this.#replicas.putLast(reader);
    return true;
  }

  /** A change that was handed over has ended before its old instance. */
  #listPredecessors(replica: Replica): Replica[] {
    return this.#replicas.all.filter(
      (other) => other !== replica && other.reader === replica.reader && !other.instance.hasEnded,
    );
  }
}
