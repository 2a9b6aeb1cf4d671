import type { Prng } from '@muster/base';
import { ByteWriter } from '@muster/base';
import type { PeerEvent, PeerMessage } from '@muster/member';
import { decodePeerMessage, encodePeerMessage } from '../../../packages/peer/src/codec.ts';
import type { Scheduler } from './scheduler.ts';
import type { SimTransport } from './transport.ts';

/** As in the real transport, a peer that is silent this long is disconnected. */
const SILENCE_MS = 5000;
/** As in the real transport, a refused peer dials again after this long. */
const REFUSED_REDIAL_MS = 1000;
/** Messages that wait on one link, at most (the transport's own bound). */
const QUEUE_MAX = 8192;

/** Ids of members stay below it. */
const MEMBERS_MAX = 2 ** 20;

/** How messages from one member to another fare. */
type Link = {
  /** Set while nothing gets through. With `holds`, messages arrive after the cut (TCP retries); else they are lost. */
  cut: { readonly holds: boolean } | undefined;
  held: (() => void)[];
  /** Added to every delay. */
  slowMs: number;
  /** Chance that one of raft's messages is lost here, while the connection stands. */
  loss: number;
  /** When the newest message arrives: on a connection nothing overtakes. */
  lastAt: number;
};

/** Two members' connection. */
type Pair = { up: boolean; sinceMs: number; epoch: number };

export type NetworkTemper = {
  delayMinMs: number;
  delayMaxMs: number;
  /** Chance that a message is lost. */
  loss: number;
  /** Chance that a message is duplicated, if `mayComeTwice` allows it. */
  duplicate: number;
  /** Chance that a message is overtaken by those behind it. */
  reorder: number;
  /** Bytes a millisecond, for snapshots. */
  bytesPerMs: number;
  /** Chance that a snapshot is damaged on its way. */
  corruptSnapshot: number;
  /** Messages travel as the bytes of the peer protocol. */
  encoded: boolean;
};

type NetworkCounts = { delivered: number; lost: number; duplicated: number; reordered: number };

/** Everything between members: links of their own for each direction, and connections that come and go over them. */
export class SimNetwork {
  readonly temper: NetworkTemper;
  readonly counts: NetworkCounts = { delivered: 0, lost: 0, duplicated: 0, reordered: 0 };
  readonly #scheduler: Scheduler;
  readonly #prng: Prng;
  readonly #transports = new Map<bigint, SimTransport>();
  readonly #links = new Map<number, Link>();
  readonly #pairs = new Map<number, Pair>();

  constructor(scheduler: Scheduler, prng: Prng, temper: NetworkTemper) {
    this.#scheduler = scheduler;
    this.#prng = prng;
    this.temper = temper;
  }

  attach(transport: SimTransport): void {
    this.#transports.set(transport.id, transport);
    for (const id of this.#transports.keys()) if (id !== transport.id) this.#dial(transport.id, id);
  }

  /** Removes a dead process. Peers that could hear it see a connection reset; the others time out. */
  detach(id: bigint): void {
    this.#transports.delete(id);
    for (const other of this.#transports.keys()) {
      const pair = this.#pair(id, other);
      if (!pair.up) continue;
      this.#lose(pair);
      const heard = !this.#link(id, other).cut;
      this.#scheduler.at(heard ? this.#delayMs() : SILENCE_MS, () =>
        this.#transports.get(other)?.deliver({ type: 'disconnected', peer: id, reset: heard }),
      );
    }
  }

  /** Nothing gets from one to the other. */
  cut(from: bigint, to: bigint, holds: boolean): void {
    const link = this.#link(from, to);
    link.cut = { holds };
    const { epoch } = this.#pair(from, to);
    this.#scheduler.at(SILENCE_MS, () => {
      const pair = this.#pair(from, to);
      if (!link.cut || !pair.up || pair.epoch !== epoch) return;
      this.#lose(pair);
      this.#transports.get(from)?.deliver({ type: 'disconnected', peer: to, reset: false });
      this.#transports.get(to)?.deliver({ type: 'disconnected', peer: from, reset: false });
    });
  }

  /** The connections of a member that lives are reset, as by a firewall, so that its peers take it for dead. */
  reset(id: bigint): void {
    for (const [other, transport] of this.#transports) {
      const pair = this.#pair(id, other);
      if (other === id || !pair.up) continue;
      this.#lose(pair);
      this.#scheduler.at(this.#delayMs(), () =>
        transport.deliver({ type: 'disconnected', peer: id, reset: true }),
      );
      this.#dial(id, other);
    }
  }

  /** `by` has heard that the other is a member no longer: it hangs up, and says why when it is called again. */
  expel(by: bigint, other: bigint): void {
    const pair = this.#pair(by, other);
    if (pair.up) this.#lose(pair);
    this.#dial(by, other);
  }

  slow(from: bigint, to: bigint, ms: number): void {
    this.#link(from, to).slowMs = ms;
  }

  /** Drops this share of raft's messages in one direction, as full queues would. Calls to members get through. */
  drop(from: bigint, to: bigint, share: number): void {
    this.#link(from, to).loss = share;
  }

  /** All links are well again; what was lost is lost. */
  heal(): void {
    for (const link of this.#links.values()) {
      link.slowMs = 0;
      link.loss = 0;
      if (!link.cut) continue;
      link.cut = undefined;
      const held = link.held;
      link.held = [];
      for (const go of held) go();
    }
    const ids = [...this.#transports.keys()];
    for (const a of ids) for (const b of ids) if (a < b && !this.#pair(a, b).up) this.#dial(a, b);
  }

  connectedForMs(a: bigint, b: bigint): number | undefined {
    const pair = this.#pair(a, b);
    return pair.up ? this.#scheduler.now - pair.sinceMs : undefined;
  }

  isCurrent(from: bigint, peer: bigint): boolean {
    return this.#pair(from, peer).up && this.#transports.get(peer)?.isFormer === false;
  }

  /** Whether nothing stands between the two now. */
  reaches(from: bigint, to: bigint): boolean {
    return this.#transports.has(to) && this.#pair(from, to).up && !this.#link(from, to).cut;
  }

  /** Returns false if the message was not accepted. */
  send(from: bigint, to: bigint, message: PeerMessage): boolean {
    const receiver = this.#transports.get(to);
    if (!receiver || !this.#admits(from, receiver)) return false;
    if (!this.#pair(from, to).up) return false;
    const link = this.#link(from, to);
    if (link.held.length >= QUEUE_MAX || receiver.process.stuck) return false;
    const { temper } = this;
    const event: PeerEvent = { type: 'message', from, message: temper.encoded ? recoded(message) : message };
    const loss = message.type === 'raft' ? Math.max(temper.loss, link.loss) : temper.loss;
    if (this.#prng.chance(loss)) {
      this.counts.lost++;
      return true;
    }
    this.carry(from, to, event);
    if (temper.duplicate > 0 && mayComeTwice(message) && this.#prng.chance(temper.duplicate)) {
      this.counts.duplicated++;
      this.carry(from, to, event);
    }
    return true;
  }

  /** Puts an event on a link. */
  carry(from: bigint, to: bigint, event: PeerEvent): void {
    const link = this.#link(from, to);
    const { epoch } = this.#pair(from, to);
    const go = () => {
      const { temper } = this;
      const overtaken = temper.reorder > 0 && this.#prng.chance(temper.reorder);
      const at =
        this.#scheduler.now + this.#delayMs() + link.slowMs + (overtaken ? temper.delayMaxMs * 3 + 5 : 0);
      const arrives = overtaken ? at : Math.max(at, link.lastAt);
      if (overtaken) this.counts.reordered++;
      else link.lastAt = arrives;
      this.#scheduler.at(arrives - this.#scheduler.now, () => this.#arrive(from, to, epoch, event));
    };
    if (!link.cut) go();
    else if (link.cut.holds) link.held.push(go);
    else this.counts.lost++;
  }

  delayForBytesMs(bytes: number): number {
    return this.#delayMs() + bytes / this.temper.bytesPerMs;
  }

  /** Returns a snapshot's bytes as they arrive, possibly corrupted. */
  transmitted(bytes: Uint8Array): Uint8Array {
    if (!this.#prng.chance(this.temper.corruptSnapshot)) return bytes;
    const copy = bytes.slice();
    const at = this.#prng.int(0, copy.length - 1);
    copy[at] = (copy[at] as number) ^ 0x10;
    return copy;
  }

  loses(): boolean {
    return this.#prng.chance(this.temper.loss);
  }

  #arrive(from: bigint, to: bigint, epoch: number, event: PeerEvent): void {
    const link = this.#link(from, to);
    // The message is lost if the link was cut while it was in flight, or if its connection has closed.
    if ((link.cut && !link.cut.holds) || this.#pair(from, to).epoch !== epoch) {
      this.counts.lost++;
      return;
    }
    if (link.cut) {
      link.held.push(() => this.#arrive(from, to, epoch, event));
      return;
    }
    this.counts.delivered++;
    this.#transports.get(to)?.deliver(event);
  }

  /** As in the real handshake, a removed member is refused and told why. */
  #admits(from: bigint, receiver: SimTransport): boolean {
    if (!receiver.removed.has(from)) return true;
    this.#scheduler.at(this.#delayMs(), () => {
      if (this.reaches(receiver.id, from)) {
        this.#transports.get(from)?.deliver({ type: 'removed', by: receiver.id });
      }
    });
    return false;
  }

  #dial(a: bigint, b: bigint): void {
    this.#scheduler.at(this.#delayMs() + 1, () => {
      const pair = this.#pair(a, b);
      const [one, other] = [this.#transports.get(a), this.#transports.get(b)];
      if (pair.up || !one || !other || this.#link(a, b).cut || this.#link(b, a).cut) return;
      if (one.removed.has(b) || other.removed.has(a)) {
        if (one.removed.has(b)) other.deliver({ type: 'removed', by: a });
        else one.deliver({ type: 'removed', by: b });
        // A member that was not listening yet learns it when it dials again.
        this.#scheduler.at(REFUSED_REDIAL_MS, () => this.#dial(a, b));
        return;
      }
      pair.up = true;
      pair.sinceMs = this.#scheduler.now;
      one.deliver({ type: 'connected', peer: b });
      other.deliver({ type: 'connected', peer: a });
    });
  }

  #lose(pair: Pair): void {
    pair.up = false;
    pair.epoch++;
  }

  #delayMs(): number {
    return this.#prng.int(this.temper.delayMinMs, this.temper.delayMaxMs);
  }

  #link(from: bigint, to: bigint): Link {
    const key = Number(from) * MEMBERS_MAX + Number(to);
    let link = this.#links.get(key);
    if (!link) this.#links.set(key, (link = { cut: undefined, held: [], slowMs: 0, loss: 0, lastAt: 0 }));
    return link;
  }

  #pair(a: bigint, b: bigint): Pair {
    const key = a < b ? Number(a) * MEMBERS_MAX + Number(b) : Number(b) * MEMBERS_MAX + Number(a);
    let pair = this.#pairs.get(key);
    if (!pair) this.#pairs.set(key, (pair = { up: false, sinceMs: 0, epoch: 0 }));
    return pair;
  }
}

/** The port promises no duplicates, but only forwarded proposals and calls to members rely on that. */
function mayComeTwice(message: PeerMessage): boolean {
  return message.type === 'raft' && message.message.type !== 'propose';
}

function recoded(message: PeerMessage): PeerMessage {
  if (encoder.length > ENCODER_BYTES) encoder = new ByteWriter({ capacity: 2 * ENCODER_BYTES });
  const start = encoder.length;
  encodePeerMessage(encoder, message);
  return decodePeerMessage(encoder.peek(start).slice());
}

const ENCODER_BYTES = 64 * 1024;
let encoder = new ByteWriter({ capacity: 2 * ENCODER_BYTES });
