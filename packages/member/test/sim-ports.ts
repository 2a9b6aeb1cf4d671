import type { Clock, Prng } from '@muster/base';
import type { MemberInfo } from '@muster/kv';
import { MemoryEngine } from '@muster/kv/testing';
import type { HardState, LogEntry, Message, NodeId } from '@muster/raft';
import {
  type PeerEvent,
  type PeerMessage,
  type PeerTransport,
  RAFT_META_KEY,
  type SnapshotStore,
  type Wal,
  type WalBatch,
  type WalContents,
  WalError,
} from '../src/index.ts';

/** The clock of a member's process, which also runs what arrives for it. */
type Process = Clock & { run(run: () => void): void };

type Durable = {
  entries: LogEntry[];
  hardState: HardState | undefined;
  compactedIndex: number;
  compactedTerm: number;
};

/** Holds what survives a crash: the log up to the last completed sync, and the engine's sealed units. */
export class SimDisk {
  log: Durable = { entries: [], hardState: undefined, compactedIndex: 0, compactedTerm: 0 };
  readonly snapshots = new Map<string, MemoryEngine>();
  engine = new MemoryEngine({ durable: 'onFlush' });
  full = false;
  /** While this is true, no sync of the log ends. */
  hangs = false;
  /** The longest that a sync takes. */
  syncMs = 3;
  /** How long a snapshot takes to be installed. */
  installMs = 2;
  /** While this is false, installing a snapshot fails as on a full disk. */
  snapshotRoom = true;

  /** Erases all data. */
  wipe(): void {
    this.log = { entries: [], hardState: undefined, compactedIndex: 0, compactedTerm: 0 };
    this.snapshots.clear();
    this.engine = new MemoryEngine({ durable: 'onFlush' });
  }

  contents(): WalContents {
    const { entries, hardState, compactedIndex, compactedTerm } = this.log;
    return { entries: [...entries], hardState, compactedIndex, compactedTerm };
  }
}

/** A log whose syncs take time; a crash loses what was not synced. */
export class SimWal implements Wal {
  readonly #disk: SimDisk;
  readonly #clock: Clock;
  readonly #prng: Prng;
  #waiting: { batch: WalBatch; done: (error?: WalError) => void }[] = [];
  #syncing = false;

  constructor(disk: SimDisk, clock: Clock, prng: Prng) {
    this.#disk = disk;
    this.#clock = clock;
    this.#prng = prng;
  }

  append(batch: WalBatch, _sync: boolean, done: (error?: WalError) => void): void {
    this.#waiting.push({ batch, done });
    this.#next();
  }

  release(index: number, term: number): void {
    const log = this.#disk.log;
    log.entries = log.entries.filter((entry) => entry.index > index);
    log.compactedIndex = index;
    log.compactedTerm = term;
  }

  reset(index: number, term: number, hardState: HardState, done: (error?: WalError) => void): void {
    this.#clock.schedule(1, () => {
      this.#disk.log = { entries: [], hardState, compactedIndex: index, compactedTerm: term };
      done();
    });
  }

  close(done: () => void): void {
    this.#clock.defer(done);
  }

  #next(): void {
    if (this.#syncing || this.#waiting.length === 0) return;
    this.#syncing = true;
    const round = this.#waiting;
    this.#waiting = [];
    const end = (): void => {
      if (this.#disk.hangs) return void this.#clock.schedule(10, end);
      this.#syncing = false;
      if (this.#disk.full) {
        const failed = [...round, ...this.#waiting];
        this.#waiting = [];
        const error = new WalError('no space left on device', {
          retryable: true,
          cause: systemError('ENOSPC'),
        });
        for (const { done } of failed) done(error);
        return;
      }
      for (const { batch } of round) this.#write(batch);
      for (const { done } of round) done();
      this.#next();
    };
    this.#clock.schedule(this.#prng.int(0, this.#disk.syncMs), end);
  }

  #write(batch: WalBatch): void {
    const log = this.#disk.log;
    if (batch.hardState) log.hardState = batch.hardState;
    for (const entry of batch.entries) {
      if (entry.index <= log.compactedIndex) continue;
      log.entries.length = entry.index - log.compactedIndex - 1;
      log.entries.push(entry);
    }
  }
}

export class SimSnapshots implements SnapshotStore {
  readonly #disk: SimDisk;
  readonly #clock: Clock;
  #count = 0;

  constructor(disk: SimDisk, clock: Clock) {
    this.#disk = disk;
    this.#clock = clock;
  }

  create(done: (error: Error | undefined, snapshot: { name: string; raftMeta: Uint8Array }) => void): void {
    this.#clock.schedule(2, () => {
      const name = `snapshot-${++this.#count}`;
      const snapshot = this.#disk.engine.crashCopy();
      this.#disk.snapshots.set(name, snapshot);
      done(undefined, { name, raftMeta: snapshot.get('meta', RAFT_META_KEY) as Uint8Array });
    });
  }

  install(name: string, done: Parameters<SnapshotStore['install']>[1]): void {
    const snapshot = this.#disk.snapshots.get(name);
    this.#clock.schedule(this.#disk.installMs, () => {
      if (!this.#disk.snapshotRoom) return done(Object.assign(new Error('no room'), { retryable: true }));
      if (!snapshot) return done(new Error(`no snapshot ${name}`));
      this.#disk.engine.replaceBy(snapshot);
      done();
    });
  }

  prune(last: string): void {
    const all = [...this.#disk.snapshots.keys()];
    const names = all.slice(0, all.indexOf(last) + 1);
    for (const name of names) this.#disk.snapshots.delete(name);
  }
}

export type NetworkOptions = { loss: number; delayMs: number; duplicate: number };

/** Links between members with loss, delay, duplication and cuts. */
export class SimNetwork {
  readonly options: NetworkOptions = { loss: 0, delayMs: 1, duplicate: 0 };
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #members = new Map<NodeId, SimTransport>();
  readonly #cuts = new Set<string>();

  constructor(clock: Clock, prng: Prng) {
    this.#clock = clock;
    this.#prng = prng;
  }

  attach(transport: SimTransport): void {
    this.#members.set(transport.id, transport);
    for (const other of this.#members.values()) {
      if (other === transport) continue;
      if (!other.removed.has(transport.id) && !transport.removed.has(other.id)) {
        this.#clock.defer(() => other.deliver({ type: 'connected', peer: transport.id }));
        this.#clock.defer(() => transport.deliver({ type: 'connected', peer: other.id }));
      }
      if (!this.#admits(other.id, transport.id)) continue;
      this.#admits(transport.id, other.id);
    }
  }

  /** The process died: everybody connected sees the reset. */
  detach(id: NodeId): void {
    this.#members.delete(id);
    for (const other of this.#members.values()) {
      if (!this.#cuts.has(`${id}>${other.id}`)) {
        this.#clock.schedule(1, () => other.deliver({ type: 'disconnected', peer: id, reset: true }));
      }
    }
  }

  cut(a: NodeId, b: NodeId): void {
    this.#cuts.add(`${a}>${b}`).add(`${b}>${a}`);
  }

  heal(): void {
    this.#cuts.clear();
  }

  up(from: NodeId, to: NodeId): boolean {
    return this.#members.has(to) && !this.#cuts.has(`${from}>${to}`);
  }

  /** Mimics the handshake: an unknown peer is taken for a newer member, and a removed one is told so. */
  #admits(from: NodeId, to: NodeId): boolean {
    const [caller, receiver] = [this.#members.get(from), this.#members.get(to)];
    if (!caller || !receiver?.removed.has(from)) return receiver !== undefined;
    this.#clock.schedule(this.options.delayMs, () => {
      if (this.up(to, from)) caller.deliver({ type: 'removed', by: to });
    });
    return false;
  }

  /** Removed members reconnect after being dropped, and learn why. */
  tellRemoved({ id, removed }: SimTransport): void {
    for (const other of removed) this.#admits(other, id);
  }

  carry(from: NodeId, to: NodeId, event: PeerEvent): boolean {
    if (!this.#members.has(to) || !this.#admits(from, to)) return false;
    // Forwarded proposals are never duplicated: only they rely on the port's promise of at-most-once delivery.
    const isProposal =
      event.type === 'message' && event.message.type === 'raft' && event.message.message.type === 'propose';
    const copies = !isProposal && this.#prng.chance(this.options.duplicate) ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      if (this.#prng.chance(this.options.loss)) continue;
      const delay = this.options.delayMs * (0.5 + this.#prng.float());
      this.#clock.schedule(delay, () => {
        if (this.up(from, to)) this.#members.get(to)?.deliver(event);
      });
    }
    return true;
  }
}

export class SimTransport implements PeerTransport {
  readonly id: NodeId;
  readonly #network: SimNetwork;
  readonly #clock: Clock;
  readonly #process: Process;
  readonly #disk: SimDisk;
  readonly #diskOf: (id: NodeId) => SimDisk;
  #handler: ((event: PeerEvent) => void) | undefined;
  closed = false;
  peers: ReadonlyMap<NodeId, readonly string[]> = new Map();
  removed: ReadonlySet<NodeId> = new Set();
  /** The transport gives this list to joining members. */
  members: readonly MemberInfo[] = [];

  constructor(id: NodeId, network: SimNetwork, process: Process, diskOf: (id: NodeId) => SimDisk) {
    this.id = id;
    this.#network = network;
    this.#clock = process;
    this.#process = process;
    this.#diskOf = diskOf;
    this.#disk = diskOf(id);
  }

  onEvent(handler: (event: PeerEvent) => void): void {
    this.#handler = handler;
  }

  setPeers(
    peers: ReadonlyMap<NodeId, readonly string[]>,
    cluster: { readonly removed: ReadonlySet<NodeId>; readonly members: readonly MemberInfo[] },
  ): void {
    this.members = cluster.members;
    this.peers = peers;
    this.removed = cluster.removed;
    this.#network.tellRemoved(this);
  }

  deliver(event: PeerEvent): void {
    this.#process.run(() => {
      if (!this.closed) this.#handler?.(event);
    });
  }

  send(to: NodeId, message: PeerMessage): boolean {
    return this.#network.carry(this.id, to, { type: 'message', from: this.id, message });
  }

  sendSnapshot(
    to: NodeId,
    message: Message & { readonly type: 'snapshot' },
    name: string,
    done: (error?: Error) => void,
  ): void {
    this.#clock.schedule(5, () => {
      if (this.closed) return;
      const snapshot = this.#disk.snapshots.get(name);
      if (!snapshot || !this.#network.up(this.id, to)) return done(new Error('not connected'));
      const received = `from-${this.id}-${name}`;
      this.#diskOf(to).snapshots.set(received, snapshot);
      this.#network.carry(this.id, to, { type: 'snapshotReceived', from: this.id, name: received, message });
      done();
    });
  }

  connectedForMs(peer: NodeId): number | undefined {
    return this.#network.up(this.id, peer) ? 10_000 : undefined;
  }

  isCurrent(peer: NodeId): boolean {
    return this.#network.up(this.id, peer);
  }

  close(done: () => void): void {
    this.closed = true;
    this.#clock.defer(done);
  }
}

export const systemError = (code: string): Error => Object.assign(new Error(code), { code });
