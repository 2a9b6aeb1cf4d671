/** A program that follows configurations as the SDK or `musterd run` does, and that crashes, hangs, refuses and leaves. */
import {
  type Departure,
  type Follower,
  type Instruction,
  type LayerSelection,
  TRIAL_LEASE_MS,
} from '@muster/configs';
import type { AnswerFrame, ConfigLayer } from '@muster/contract';
import type { Cluster, Server } from './cluster.ts';
import type { Poison, World } from './world.ts';

/** The SDK's backoff. */
const RECONNECT_MS = { first: 100, most: 5000 };
const HANG_MS = 30_000;

/** What stays the same when a program restarts. */
export type Program = {
  readonly name: string;
  readonly selection: LayerSelection;
  /** A program without a service is no instance. */
  readonly service: string | undefined;
  /** Poisoned values affect it. */
  readonly isProne: boolean;
  /** The time that it needs to check a value, or to take one. */
  readonly workMs: number;
};

/** A value that a reader has been given. */
export type Value = {
  readonly json: string | undefined;
  readonly layers: readonly ConfigLayer[];
  readonly tag: string;
  /** The store's generation and revision at which the server chose it. */
  readonly generation: number;
  readonly revision: number;
};

export type ReaderEvents = {
  onTake(reader: SimReader, value: Value): void;
  onRefuseOffer(reader: SimReader, value: Value): void;
  onHarm(reader: SimReader, value: Value, poison: Poison): void;
  onEnd(reader: SimReader): void;
};

type Link = {
  readonly server: Server;
  readonly toServer: (deliver: () => void) => void;
  follower?: Follower;
};

export const listNumbers = (json: string | undefined): number[] => Object.values(JSON.parse(json ?? '{}'));

export class SimReader {
  readonly id: string;
  readonly program: Program;
  readonly startedAtMs: number;
  endedAtMs: number | undefined;
  used: Value | undefined;
  /** What the last instruction other than an offer has led to. */
  stance: 'taken' | 'refused' | 'kept' | undefined;
  /** Its calls fail, because of a value on trial. */
  isErring = false;
  /** Since when it has had its connection, and when it lost the last one. */
  connectedAtMs: number | undefined;
  lostAtMs: number | undefined;
  /** When it last got anything from a server. */
  heardAtMs = 0;
  /** When a server last failed it. */
  droppedAtMs = -1;
  /** When it crashed. */
  crashedAtMs: number | undefined;
  /** The last server that has known it. */
  lastServer: Server | undefined;
  /** Until when it can reach no server, and until when it reads nothing. */
  offlineUntilMs = 0;
  hungUntilMs = 0;
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #events: ReaderEvents;
  readonly #inbox: (() => void)[] = [];
  #link: Link | undefined;
  #failures = 0;
  #busyUntilMs = 0;
  /** Work on an instruction is dropped when a later one of its kind has come. */
  #latest: { take?: Instruction; offer?: Instruction } = {};
  /** The step that leads back from a trial, and the latest frame of a value on trial. */
  #returnToPromoted: (() => void) | undefined;
  #lease: object | undefined;
  /** The value on trial that the present connection has brought, and the last answer to it. */
  #trial: { readonly tag: string; state?: AnswerFrame['state'] } | undefined;

  constructor(world: World, cluster: Cluster, program: Program, id: string, events: ReaderEvents) {
    this.#world = world;
    this.#cluster = cluster;
    this.#events = events;
    this.program = program;
    this.id = id;
    this.startedAtMs = world.nowMs;
    this.#connect();
  }

  get isAlive(): boolean {
    return this.endedAtMs === undefined;
  }

  /** Whether it is connected, and has nothing to do. */
  get isCalm(): boolean {
    return (
      this.connectedAtMs !== undefined && this.#world.nowMs > Math.max(this.hungUntilMs, this.#busyUntilMs)
    );
  }

  end(departure: 'left' | 'lost'): void {
    if (!this.isAlive) return;

    this.#world.note(`${this.id} ${departure === 'left' ? 'stops' : 'crashes'}`);
    this.endedAtMs = this.#world.nowMs;
    if (departure === 'lost') this.crashedAtMs = this.endedAtMs;
    this.#close(departure);
    this.#events.onEnd(this);
  }

  loseConnection(departure: Departure): void {
    if (!this.#link) return;

    if (departure === 'dropped') this.droppedAtMs = this.#world.nowMs;
    this.#close(departure);
    const { first, most } = RECONNECT_MS;
    const backoffMs = Math.min(most, first * 2 ** this.#failures++);
    this.#world.after(this.#world.prng.int(1, backoffMs), () => this.#connect());
  }

  #close(departure: Departure): void {
    const link = this.#link;
    this.#link = undefined;
    this.#trial = undefined;
    if (this.connectedAtMs !== undefined) this.lostAtMs = this.#world.nowMs;
    this.connectedAtMs = undefined;

    link?.server.readers.delete(this);
    link?.toServer(() => link.server.isAlive && link.follower?.close(departure));
  }

  /** Like the SDK, it tries the next server at once if one is down. */
  #connect(): void {
    const world = this.#world;
    if (!this.isAlive) return;

    const serving = this.#cluster.servers.filter((server) => server.isAlive && server.isServed());
    const server = world.prng.pick(serving.length > 0 ? serving : this.#cluster.servers);
    const link: Link = { server, toServer: world.createPipe() };
    this.#link = link;
    if (serving.length === 0 || world.nowMs < this.offlineUntilMs) return this.loseConnection('lost');

    server.readers.add(this);
    const drop = () => this.#link === link && this.loseConnection('dropped');
    link.toServer(() => void (server.isAlive && this.#subscribe(link, drop).catch(drop)));
  }

  /** Does what the gateway does for a subscription on a socket. */
  async #subscribe(link: Link, drop: () => void): Promise<void> {
    const { configs, generation } = link.server;
    const { selection, service, name } = this.program;
    if (this.#link !== link) return;

    const toClient = this.#world.createPipe();
    const reader = { id: this.id, instances: service ? [{ service, id: name }] : [], connection: link };
    link.follower = configs.following.follow(
      { ...selection, reader, tag: this.used?.tag },
      {
        call: () => ({}),
        hasRoom: () => true,
        tell: (instruction) =>
          toClient(() => this.#enqueue(() => this.#receive(link, instruction, generation))),
        end: drop,
      },
    );
    await link.follower.start();
    if (this.#link !== link) return;

    this.#world.note(`${this.id} is at ${link.server.name}`);
    this.connectedAtMs = this.#world.nowMs;
    this.lastServer = link.server;
    this.#failures = 0;
  }

  /** A reader that hangs gets to its input later, in the same order. */
  #enqueue(work: () => void): void {
    if (this.#inbox.push(work) === 1) this.#readInbox();
  }

  #readInbox(): void {
    while (this.#inbox.length > 0) {
      const hungMs = this.hungUntilMs - this.#world.nowMs;
      if (hungMs > 0) return void this.#world.after(hungMs, () => this.#readInbox());

      this.#inbox[0]?.();
      this.#inbox.shift();
    }
  }

  #receive(link: Link, instruction: Instruction, generation: number): void {
    if (this.#link !== link) return;

    const { step, tag, isTrial } = instruction;
    this.heardAtMs = this.#world.nowMs;
    if (step === 'offer') return this.#obey(instruction, generation);

    this.#renewLease(step === 'keep' ? this.used?.tag.startsWith('t') === true : isTrial);
    if (this.#trial?.tag === tag) return this.#trial.state && this.#answer(instruction, this.#trial.state);

    this.#trial = isTrial ? { tag } : undefined;
    if (!isTrial) this.#returnToPromoted = this.#findWayBack(instruction, generation);
    this.#obey(instruction, generation);
  }

  #findWayBack(instruction: Instruction, generation: number): (() => void) | undefined {
    const kept = this.used;
    if (instruction.step === 'take') return () => this.#obey(instruction, generation);
    if (!kept || kept.tag.startsWith('t')) return this.#returnToPromoted;

    return () => this.#work(instruction, 'take', () => this.#take(kept, false));
  }

  /** Does what the SDK's `ReaderFeed` does. A reader that hangs reads its input before it gives up. */
  #renewLease(isTrial: boolean): void {
    const lease = isTrial ? {} : undefined;
    this.#lease = lease;
    if (!lease) return;

    const lapse = () => {
      if (this.#lease !== lease || !this.isAlive) return;

      this.#world.note(`${this.id} gives up its trial`);
      this.#returnToPromoted?.();
      this.loseConnection('dropped');
    };
    this.#world.after(TRIAL_LEASE_MS.ttl, () => this.#enqueue(lapse));
  }

  #obey(instruction: Instruction, generation: number): void {
    const world = this.#world;
    const { step, tag, layers, revision } = instruction;
    const value = { json: instruction.value.json, layers, tag, generation, revision };
    world.note(`${this.id} gets ${step}${instruction.isTrial ? ' on trial' : ''} ${value.json}`);

    if (step === 'keep') this.#keep(instruction);
    else if (step === 'offer') this.#check(instruction, value);
    else if (value.json === this.used?.json && this.used) this.#confirm(instruction, value);
    else this.#work(instruction, 'take', () => this.#take(value, instruction.isTrial));
  }

  #keep(instruction: Instruction): void {
    this.#latest.take = instruction;
    this.stance = 'kept';
  }

  #confirm(instruction: Instruction, value: Value): void {
    this.#latest.take = instruction;
    this.used = value;
    this.stance = 'taken';
    this.isErring &&= instruction.isTrial;
    this.#answer(value, 'taken');
  }

  #work(instruction: Instruction, kind: 'offer' | 'take', finish: () => void): void {
    const { workMs } = this.program;
    this.#latest[kind] = instruction;
    if (workMs === 0) return finish();

    this.#busyUntilMs = this.#world.nowMs + workMs;
    this.#answer(instruction, kind === 'offer' ? 'checking' : 'taking');
    this.#world.after(workMs, () => this.isAlive && this.#latest[kind] === instruction && finish());
  }

  /** A refusal counts from the moment of the offer, so a change must wait for a slow check. */
  #check(instruction: Instruction, value: Value): void {
    const isRefused = this.#listPoisons(value).includes('refused');
    if (isRefused) this.#events.onRefuseOffer(this, value);
    this.#work(instruction, 'offer', () => this.#answer(value, isRefused ? 'refused' : 'accepted'));
  }

  /** Only a value that is new on trial does harm, so that no program is kept down for ever. */
  #take(value: Value, isTrial: boolean): void {
    if (this.#listPoisons(value).includes('refused')) {
      this.stance = 'refused';
      return this.#answer(value, 'refused');
    }

    const [poison] = isTrial && this.stance === 'taken' ? this.#listPoisons(value, this.used) : [];
    this.#events.onTake(this, value);
    // A program that has said that it needs time, and then hangs for a while, is only slow.
    const isHarmless = poison === 'exiting' || (poison === 'hanging' && this.program.workMs > 0);
    if (poison && !isHarmless) this.#events.onHarm(this, value, poison);
    if (poison === 'failing') return this.#answer(value, 'failed');

    this.used = value;
    this.stance = 'taken';
    this.isErring = poison === 'erring';
    if (poison === 'hanging') this.#hangBeforeAnswering(value);
    else this.#answer(value, 'taken');

    if (poison === 'crashing') this.end('lost');
    if (poison === 'exiting') this.end('left');
  }

  #hangBeforeAnswering(value: Value): void {
    this.hungUntilMs = this.#world.nowMs + HANG_MS;
    this.#enqueue(() => this.#answer(value, 'taken'));
  }

  #listPoisons({ json }: Value, known?: Value): Poison[] {
    const fresh = listNumbers(json).filter((number) => !listNumbers(known?.json).includes(number));
    return this.program.isProne ? fresh.flatMap((number) => this.#world.poisons.get(number) ?? []) : [];
  }

  #answer({ tag }: { readonly tag: string }, state: AnswerFrame['state']): void {
    if (this.#trial?.tag === tag) this.#trial.state = state;

    const link = this.#link;
    link?.toServer(() => link.server.isAlive && link.follower?.answer({ tag, state }));
  }
}
