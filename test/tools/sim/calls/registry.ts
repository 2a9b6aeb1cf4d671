/** A registry of one service with three members, and the sockets on which one caller follows it. */
import type { Clock } from '@muster/base';
import {
  type ClientFrame,
  type Instance,
  KvError,
  type ServerFrame,
  type ServiceEvent,
} from '@muster/contract';
import { toProblem } from '../../../../packages/gateway/src/http/problem-details.ts';
import type { Socket, SocketHandlers } from '../../../../packages/sdk/src/transport/transport.ts';

export const MEMBERS = ['m0:2379', 'm1:2379', 'm2:2379'];
const LATENCY_MS = 2;
/** A member sends no heartbeats by itself here, but answers the ping with which the caller asks for an overdue one. */
const HEARTBEAT_MS = 15_000;

type Session = {
  readonly member: string;
  readonly handlers: SocketHandlers;
  isWelcomed?: boolean;
  /** The id of the subscription to the service. */
  id?: string | undefined;
  /** The last revision that the subscription was sent, and the last that it has acknowledged. They differ by at most `credit`. */
  window: { sent: number; acked: number; credit: number };
};
type Refusal = 'PERMISSION_DENIED' | 'INVALID_AUTH_TOKEN';

export class SimRegistry {
  /** The time at which the caller last lost its socket or got the chance of a new one. */
  interruptedAtMs = Number.NEGATIVE_INFINITY;
  isReachable = true;
  /** The time at which a member last froze, and the time at which one last resumed. */
  frozenAtMs = Number.NEGATIVE_INFINITY;
  resumedAtMs = Number.NEGATIVE_INFINITY;
  /** The time at which a frozen member last held up a new socket. */
  heldSocketAtMs = Number.NEGATIVE_INFINITY;
  /** Whether a frozen member has kept a new socket waiting, and has welcomed it in the end. */
  hasWelcomedLate = false;
  /** The code with which the caller's subscriptions are refused. */
  refusal: Refusal | undefined;
  /** The time until which the caller last lacked the permission. It is infinite while that lasts. */
  deniedUntilMs = Number.NEGATIVE_INFINITY;
  /** Gets each frame of the socket or of the service's subscription, just before the caller does. */
  onFrame = (_frame: ServerFrame): void => {};
  #revoked: { readonly service: string; readonly loginId: string }[] = [];
  readonly #clock: Clock;
  readonly #instances = new Map<string, Instance>();
  readonly #writtenAtMs = new Map<string, number>();
  /** The event of revision `n` has the index `n - 1`. */
  #history: ServiceEvent[] = [];
  #wipes = 0;
  readonly #sessions = new Set<Session>();
  /** The member that is frozen, and what it will do when it resumes. */
  #frozen: { readonly member: string; readonly pending: (() => void)[] } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasFrozenMember(): boolean {
    return this.#frozen !== undefined;
  }

  has(id: string): boolean {
    return this.#instances.has(id);
  }

  /** Whether an instance has been listed as it is now since `sinceMs`. */
  isUpSince(id: string, sinceMs: number): boolean {
    return this.#instances.get(id)?.status === 'up' && (this.#writtenAtMs.get(id) as number) <= sinceMs;
  }

  put(document: Omit<Instance, 'createRevision' | 'modRevision'>): void {
    const modRevision = this.#history.length + 1;
    const createRevision = this.#instances.get(document.id)?.createRevision ?? modRevision;
    const instance = { ...document, createRevision, modRevision };
    this.#instances.set(instance.id, instance);
    this.#writtenAtMs.set(instance.id, this.#clock.nowMs());
    this.#publish({ type: 'put', instance });
  }

  delete(id: string): void {
    const { service } = this.#instances.get(id) ?? {};
    if (!service) return;
    this.#instances.delete(id);
    this.#publish({ type: 'delete', service, id, modRevision: this.#history.length + 1 });
  }

  wipe(): void {
    this.#instances.clear();
    this.#history = [];
    this.#revoked = [];
    this.#wipes++;
    this.#disconnect();
  }

  /** Tells the caller of a revoked login after `graceMs`, unless a wipe takes the login's record first. */
  revoke(service: string, loginId: string, graceMs: number): void {
    const revoked = this.#revoked;
    this.#clock.schedule(graceMs, () => {
      revoked.push({ service, loginId });
      for (const session of this.#sessions) this.#sayRevoked(session);
    });
  }

  /** Ends the caller's subscription and refuses new ones, or accepts them again. */
  setRefusal(refusal: Refusal | undefined): void {
    this.refusal = refusal;
    this.interruptedAtMs = this.#clock.nowMs();
    this.deniedUntilMs =
      refusal === 'PERMISSION_DENIED'
        ? Number.POSITIVE_INFINITY
        : Math.min(this.deniedUntilMs, this.#clock.nowMs());
    if (!refusal) return;

    for (const session of this.#sessions) {
      if (session.id !== undefined) this.#refuse(session, session.id, refusal);
    }
  }

  #refuse(session: Session, id: string, refusal: Refusal): void {
    this.#say(session, { t: 'end', id, problem: toProblem(new KvError(refusal)) });
    session.id = undefined;
  }

  #sayRevoked(session: Session): void {
    const [first] = this.#revoked;
    if (!first || session.id === undefined) return;

    const revoked = { logins: this.#revoked.map(({ loginId }) => loginId), instances: [] };
    const services = [{ service: first.service, routes: [], lanes: [], revoked }];
    this.#say(session, { t: 'routing', id: session.id, services });
  }

  /** Cuts the caller off, or lets it connect again. */
  setReachable(isReachable: boolean): void {
    this.isReachable = isReachable;
    this.interruptedAtMs = this.#clock.nowMs();
    if (!isReachable) this.#disconnect();
  }

  /** Freezes the caller's member, unless one is frozen already. Returns its name. */
  freeze(forMs: number): string | undefined {
    const [session] = this.#sessions;
    if (this.#frozen || !session) return undefined;
    const { member, pending } = (this.#frozen = { member: session.member, pending: [] as (() => void)[] });
    this.frozenAtMs = this.#clock.nowMs();
    this.#clock.schedule(forMs, () => {
      this.#frozen = undefined;
      this.resumedAtMs = this.#clock.nowMs();
      for (const act of pending) act();
    });
    return member;
  }

  openSocket(url: string, _headers: unknown, handlers: SocketHandlers): Socket {
    const session: Session = {
      member: new URL(url).host,
      handlers,
      window: { sent: 0, acked: 0, credit: 0 },
    };
    const dialledAtMs = this.#clock.nowMs();
    let isClosed = false;
    this.#deliver(session, () => {
      if (isClosed) return;
      if (!this.isReachable) return handlers.onClose(1006, '');
      this.hasWelcomedLate ||= this.resumedAtMs > dialledAtMs;
      this.#sessions.add(session);
      handlers.onOpen();
      const limits = { subs: 10, frameBytes: 65_536, credit: 1000 };
      const at = { epoch: `e${this.#wipes}`, rev: this.#history.length };
      this.#say(session, { t: 'welcome', v: 1, session: 's', ...at, heartbeatMs: HEARTBEAT_MS, limits });
    });
    const close = () => {
      isClosed = true;
      this.#sessions.delete(session);
    };
    return { send: (text) => this.#receive(session, JSON.parse(text)), close };
  }

  #receive(session: Session, frame: ClientFrame): void {
    if (frame.t === 'ping') this.#say(session, { t: 'pong', n: frame.n });
    if (frame.t === 'ack' && frame.id === session.id) this.#takeAck(session, frame);
    if (frame.t !== 'sub') return;
    const { id, from, sel, credit = 1 } = frame;
    const rev = this.#history.length;
    const isService = 'service' in sel;
    if (isService) session.id = id;
    if (this.refusal) return this.#refuse(session, id, this.refusal);

    const [epoch, seen] = from?.split('.') ?? [];
    if (epoch === `e${this.#wipes}`) {
      this.#say(session, { t: 'subd', id, mode: 'resume', rev: Number(seen) });
      this.#sayRevoked(session);
      session.window = { sent: Number(seen), acked: Number(seen), credit };
      this.#sendEvents(session);
      return;
    }
    if (isService) session.window = { sent: rev, acked: rev, credit };
    this.#say(session, { t: 'subd', id, mode: 'snapshot', rev });
    if (isService) this.#sayRevoked(session);
    if (from) this.#say(session, { t: 'gap', id, reason: 'epoch', from, to: 0 });
    const items = isService ? [...this.#instances.values()] : [];
    this.#say(session, { t: 'snap', id, rev, items, more: false });
  }

  #takeAck(session: Session, { rev, credit }: Extract<ClientFrame, { t: 'ack' }>): void {
    const { window } = session;
    window.acked = Math.max(window.acked, rev);
    window.credit = credit ?? window.credit;
    this.#sendEvents(session);
  }

  #publish(event: ServiceEvent): void {
    this.#history.push(event);
    for (const session of this.#sessions) this.#sendEvents(session);
  }

  /** Sends the events for which the subscription has credit. */
  #sendEvents(session: Session): void {
    const { id, window } = session;
    if (id === undefined) return;

    for (const event of this.#history.slice(window.sent, window.acked + window.credit)) {
      window.sent++;
      this.#say(session, { t: 'ev', id, rev: window.sent, events: [event] });
    }
  }

  #say(session: Session, frame: ServerFrame): void {
    const { id } = session;
    this.#deliver(session, () => {
      if (!this.#sessions.has(session)) return;
      session.isWelcomed = true;
      if (!('id' in frame) || frame.id === id) this.onFrame(frame);
      session.handlers.onMessage(JSON.stringify(frame));
    });
  }

  #deliver(session: Session, act: () => void): void {
    this.#clock.schedule(LATENCY_MS, () => {
      if (this.#frozen?.member !== session.member) return act();
      if (!session.isWelcomed) this.heldSocketAtMs = this.#clock.nowMs();
      this.#frozen.pending.push(act);
    });
  }

  #disconnect(): void {
    this.interruptedAtMs = this.#clock.nowMs();
    const sessions = [...this.#sessions];
    this.#sessions.clear();
    for (const { handlers } of sessions) handlers.onClose(1006, '');
  }
}
