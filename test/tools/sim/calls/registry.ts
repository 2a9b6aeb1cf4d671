/** A registry of one service, and the socket on which one caller follows it. */
import type { Clock } from '@muster/base';
import type { ClientFrame, Instance, ServerFrame, ServiceEvent } from '@muster/contract';
import type { Socket, SocketHandlers } from '../../../../packages/sdk/src/transport/transport.ts';

const LATENCY_MS = 2;
/** A silent socket is the subject of the connection's own tests. */
const HEARTBEAT_MS = 1e8;

export class SimRegistry {
  readonly #clock: Clock;
  readonly #instances = new Map<string, Instance>();
  /** The event of revision `n` has the index `n - 1`. */
  #history: ServiceEvent[] = [];
  #wipes = 0;
  #isReachable = true;
  #socket: { readonly handlers: SocketHandlers; id?: string } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(id: string): boolean {
    return this.#instances.has(id);
  }

  put(document: Omit<Instance, 'createRevision' | 'modRevision'>): void {
    const modRevision = this.#history.length + 1;
    const createRevision = this.#instances.get(document.id)?.createRevision ?? modRevision;
    const instance = { ...document, createRevision, modRevision };
    this.#instances.set(instance.id, instance);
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
    this.#wipes++;
    this.#disconnect();
  }

  /** Cuts the caller off, or lets it connect again. */
  setReachable(isReachable: boolean): void {
    this.#isReachable = isReachable;
    if (!isReachable) this.#disconnect();
  }

  openSocket(_url: string, _headers: unknown, handlers: SocketHandlers): Socket {
    this.#clock.schedule(LATENCY_MS, () => {
      if (!this.#isReachable) return handlers.onClose(1006, '');
      this.#socket = { handlers };
      handlers.onOpen();
      const limits = { subs: 10, frameBytes: 65_536, credit: 1000 };
      const at = { epoch: `e${this.#wipes}`, rev: this.#history.length };
      this.#say({ t: 'welcome', v: 1, session: 's', ...at, heartbeatMs: HEARTBEAT_MS, limits });
    });
    return { send: (text) => this.#receive(JSON.parse(text)), close() {} };
  }

  #receive(frame: ClientFrame): void {
    if (frame.t !== 'sub' || !this.#socket) return;
    const { id, from } = frame;
    const rev = this.#history.length;
    this.#socket.id = id;
    const [epoch, seen] = from?.split('.') ?? [];
    if (epoch === `e${this.#wipes}`) {
      this.#say({ t: 'subd', id, mode: 'resume', rev: Number(seen) });
      for (const [i, event] of this.#history.entries())
        if (i >= Number(seen)) this.#say({ t: 'ev', id, rev: i + 1, events: [event] });
      return;
    }
    this.#say({ t: 'subd', id, mode: 'snapshot', rev });
    if (from) this.#say({ t: 'gap', id, reason: 'epoch', from, to: 0 });
    this.#say({ t: 'snap', id, rev, items: [...this.#instances.values()], more: false });
  }

  #publish(event: ServiceEvent): void {
    const rev = this.#history.push(event);
    const id = this.#socket?.id;
    if (id !== undefined) this.#say({ t: 'ev', id, rev, events: [event] });
  }

  #say(frame: ServerFrame): void {
    const socket = this.#socket;
    this.#clock.schedule(LATENCY_MS, () => {
      if (socket === this.#socket) socket?.handlers.onMessage(JSON.stringify(frame));
    });
  }

  #disconnect(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.handlers.onClose(1006, '');
  }
}
