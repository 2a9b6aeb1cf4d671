import type { MemberInfo } from '@muster/kv';
import type { PeerEvent, PeerMessage, PeerTransport } from '@muster/member';
import type { Message } from '@muster/raft';
import type { SimNetwork } from './network.ts';
import type { SimProcess } from './process.ts';
import type { Scheduler } from './scheduler.ts';
import type { SimSnapshots } from './storage.ts';

type SnapshotMessage = Message & { readonly type: 'snapshot' };

/** One process's end of the network. */
export class SimTransport implements PeerTransport {
  readonly id: bigint;
  readonly process: SimProcess;
  /** The process stands for one of the previous release. */
  readonly isFormer: boolean;
  removed: ReadonlySet<bigint> = new Set();
  readonly #network: SimNetwork;
  readonly #scheduler: Scheduler;
  readonly #snapshots: SimSnapshots;
  /** Another member's snapshots, where it runs. */
  readonly #snapshotsOf: (id: bigint) => SimSnapshots | undefined;
  #handler: ((event: PeerEvent) => void) | undefined;

  constructor(options: {
    readonly id: bigint;
    readonly process: SimProcess;
    readonly isFormer: boolean;
    readonly network: SimNetwork;
    readonly scheduler: Scheduler;
    readonly snapshots: SimSnapshots;
    readonly snapshotsOf: (id: bigint) => SimSnapshots | undefined;
  }) {
    this.id = options.id;
    this.process = options.process;
    this.isFormer = options.isFormer;
    this.#network = options.network;
    this.#scheduler = options.scheduler;
    this.#snapshots = options.snapshots;
    this.#snapshotsOf = options.snapshotsOf;
  }

  onEvent(handler: (event: PeerEvent) => void): void {
    this.#handler = handler;
  }

  setPeers(
    _peers: ReadonlyMap<bigint, readonly string[]>,
    cluster: { readonly members: readonly MemberInfo[]; readonly removed: ReadonlySet<bigint> },
  ): void {
    const known = this.removed;
    this.removed = cluster.removed;
    for (const id of cluster.removed) {
      // A member does not expel itself: it needs its connections to hear of its own removal.
      if (id !== this.id && !known.has(id)) this.#network.expel(this.id, id);
    }
  }

  deliver(event: PeerEvent): void {
    this.process.run(() => this.#handler?.(event));
  }

  send(to: bigint, message: PeerMessage): boolean {
    return this.#network.send(this.id, to, message);
  }

  sendSnapshot(to: bigint, message: SnapshotMessage, name: string, done: (error?: Error) => void): void {
    const transfer = this.#transfer(to, message, name);
    this.process.track(transfer).then(
      () => this.process.run(() => done()),
      (error: Error) => this.process.run(() => done(error)),
    );
  }

  async #transfer(to: bigint, message: SnapshotMessage, name: string): Promise<void> {
    const network = this.#network;
    const bytes = await this.#snapshots.read(name);
    if (!network.reaches(this.id, to)) throw new Error('not connected');
    const since = network.connectedForMs(this.id, to) as number;
    const startedMs = this.#scheduler.now;
    await this.#scheduler.passed(network.delayForBytesMs(bytes.length));
    const passed = this.#scheduler.now - startedMs;
    const stays = (network.connectedForMs(this.id, to) ?? -1) >= since + passed;
    if (!stays || !network.reaches(this.id, to) || network.loses())
      throw new Error('the connection was lost');
    const snapshots = this.#snapshotsOf(to);
    if (!snapshots) throw new Error('nobody takes it');
    // Keep the sender's name for the snapshot, because pruning goes by name.
    await snapshots.receive(name, network.transmitted(bytes));
    network.carry(this.id, to, { type: 'snapshotReceived', from: this.id, name, message });
  }

  connectedForMs(peer: bigint): number | undefined {
    return this.#network.connectedForMs(this.id, peer);
  }

  isCurrent(peer: bigint): boolean {
    return this.#network.isCurrent(this.id, peer);
  }

  close(done: () => void): void {
    this.process.defer(done);
  }
}
