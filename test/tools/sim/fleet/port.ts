/** The client port of a server: its accept queue, its handshakes, and what stands in for HTTP and `ws`. */
import { EventEmitter } from 'node:events';
import { identifyClient } from '@muster/admission';
import { type Reply, ReplyHeaders } from '../../../../packages/gateway/src/http/reply.ts';
import { BACKLOG } from '../../../../packages/http-server/src/connections/bind.ts';
import type { HttpRequest, RequestHeaders } from '../../../../packages/sdk/src/transport/transport.ts';
import { COSTS, type Server } from './server.ts';
import type { VirtualTime } from './time.ts';

const LATENCY_MS = 1;
export const ABNORMAL_CLOSURE = 1006;
const NO_BODY = Buffer.alloc(0);

export class Port {
  readonly server: Server;
  readonly time: VirtualTime;
  readonly links = new Set<Link>();
  readonly counts = { handshakes: 0, requests: 0, snapshots: 0, refusals: 0 };
  readonly #handshakeMs: number;
  readonly #backlog: Link[] = [];

  constructor(server: Server, time: VirtualTime, handshakeMs: number) {
    this.#handshakeMs = handshakeMs;
    this.server = server;
    this.time = time;
  }

  /** Returns false if the accept queue is full. With dearer handshakes it is shorter, so that it takes as long. */
  enqueue(link: Link): boolean {
    if (this.#backlog.length * this.#handshakeMs >= BACKLOG * COSTS.handshake) return false;
    this.links.add(link);
    if (this.#backlog.push(link) === 1) this.server.thread.defer(() => this.#accept());
    return true;
  }

  /** Stops the server for a time, after which it goes on at `speed`. The counts begin again. */
  freeze(forMs: number, speed: number): void {
    Object.assign(this.server.thread, { speed }).spend(forMs * speed);
    Object.assign(this.counts, { handshakes: 0, requests: 0, snapshots: 0, refusals: 0 });
  }

  kill(): void {
    this.server.kill();
    for (const link of this.links) link.close(ABNORMAL_CLOSURE, '');
  }

  /**
   * Node accepts one connection in each iteration, and does its handshake before it learns that the client has left. A
   * dearer handshake takes several iterations, so that it delays other work no more than those of a larger fleet would.
   */
  #accept(leftMs = this.#handshakeMs): void {
    const { thread } = this.server;
    thread.spend(COSTS.handshake);
    if (leftMs > COSTS.handshake) return thread.defer(() => this.#accept(leftMs - COSTS.handshake));
    thread.spend(COSTS.accept);
    this.counts.handshakes++;
    this.#backlog.shift()?.establish();
    if (this.#backlog.length > 0) thread.defer(() => this.#accept());
  }
}

/** What the client's end of a connection hears. */
type LinkListener = {
  onOpen?(): void;
  onMessage?(text: string): void;
  onClose?(code: number, reason: string): void;
};

/** One connection. To the gateway it is the socket, the response and the `WebSocket` at once. */
export class Link extends EventEmitter {
  readonly port: Port;
  readonly remoteAddress: string;
  listener: LinkListener = {};
  /** Whether the server, or the client, knows that the connection is closed. */
  destroyed = false;
  isClosedAtClient = false;
  readonly OPEN = 1;
  readonly writableLength = 0;
  readonly writableHighWaterMark = 16_384;
  #isEstablished = false;
  /** The work for what has arrived and is not read yet. */
  #unread: (() => void)[] = [];

  readonly #atClient: (receive: () => void) => void;

  /** `atClient` runs a function when the client's process gets to it. */
  constructor(port: Port, remoteAddress: string, atClient: (receive: () => void) => void) {
    super();
    this.#atClient = atClient;
    this.port = port;
    this.remoteAddress = remoteAddress;
  }

  get readyState(): number {
    return this.destroyed ? 3 : this.OPEN;
  }

  get writable(): boolean {
    return !this.destroyed;
  }

  establish(): void {
    this.#isEstablished = true;
    if (this.isClosedAtClient) this.#end(ABNORMAL_CLOSURE, '');
    else this.#toClient(() => this.listener.onOpen?.());
  }

  /** The client sends a request. `respond` runs at the client. */
  request({ method, url, headers, body }: HttpRequest, respond: (reply: Reply) => void): void {
    this.#toServer(() => {
      const { thread, v1, member } = this.port.server;
      this.port.counts.requests++;
      thread.spend(COSTS.request);
      const send = (reply: Reply) => this.#toClient(() => respond(reply));
      if (!url.includes('/v1/')) return send(answerProbe(url, member.soft.leader !== 0n));
      const request = {
        method,
        url,
        headers: { get: (name: string) => headers[name.toLowerCase()] ?? null },
      };
      const incoming = { method, url, headers, socket: this };
      const respondOnce = (reply: Reply) => {
        send(reply);
        return reply;
      };
      const env = {
        incoming,
        outgoing: this,
        body: body ? Buffer.from(body) : NO_BODY,
        respond: respondOnce,
      };
      void v1.app.fetch(request as never, env);
    });
  }

  /** The client asks for a WebSocket. */
  upgrade(headers: RequestHeaders): void {
    this.#toServer(() => {
      const { thread, v1 } = this.port.server;
      thread.spend(COSTS.request);
      this.#toClient(() => this.listener.onOpen?.());
      v1.acceptSocket(this as never, { url: '/v1/watch', headers, socket: this } as never);
    });
  }

  /** The client sends a frame. */
  sendFrame(text: string): void {
    this.#toServer(() => {
      this.port.server.thread.spend(COSTS.frame);
      this.emit('message', Buffer.from(text), false);
    });
  }

  /** The client closes the connection. The server learns of that only after it has read what came before. */
  leave(code = ABNORMAL_CLOSURE, reason = ''): void {
    if (this.#isEstablished) this.#toServer(() => this.#end(code, reason));
    this.isClosedAtClient = true;
  }

  /** The gateway writes whole text frames, none of which has 64 KiB. */
  write(bytes: Buffer): boolean {
    const { server, counts } = this.port;
    const texts: string[] = [];
    for (let at = 0; at < bytes.length;) {
      const isLong = bytes[at + 1] === 126;
      const start = at + (isLong ? 4 : 2);
      at = start + (isLong ? bytes.readUInt16BE(at + 2) : (bytes[at + 1] as number));
      const text = bytes.toString('utf8', start, at);
      texts.push(text);
      if (text.startsWith('{"t":"subd"')) server.thread.spend(COSTS.subscription);
      if (text.includes('"status":429')) counts.refusals++;
      if (text.startsWith('{"t":"snap"')) {
        counts.snapshots++;
        server.thread.spend(COSTS.snapshot);
      }
    }
    server.thread.spend(COSTS.systemCall + texts.length * COSTS.frame);
    this.#toClient(() => {
      for (const text of texts) if (!this.isClosedAtClient) this.listener.onMessage?.(text);
    });
    return true;
  }

  ping(): void {
    this.#toClient(() => this.#toServer(() => this.emit('pong', NO_BODY)));
  }

  close(code: number, reason: string): void {
    this.#toClient(() => {
      this.isClosedAtClient = true;
      this.listener.onClose?.(code, reason);
    });
    this.destroyed = true;
    this.port.server.thread.defer(() => this.#end(code, reason));
  }

  terminate(): void {
    this.close(ABNORMAL_CLOSURE, '');
  }

  destroy(): void {
    this.terminate();
  }

  #end(code: number, reason: string): void {
    this.destroyed = true;
    if (this.port.links.delete(this)) this.emit('close', code, reason);
  }

  #toClient(receive: () => void): void {
    if (!this.destroyed)
      this.port.time.schedule(LATENCY_MS, () => this.#atClient(() => this.isClosedAtClient || receive()));
  }

  #toServer(receive: () => void): void {
    if (this.isClosedAtClient || this.#unread.push(receive) > 1) return;
    const { thread, queues } = this.port.server;
    const read = () => {
      thread.spend(COSTS.systemCall);
      for (const work of this.#unread.splice(0)) if (!this.destroyed) work();
    };
    this.port.time.schedule(LATENCY_MS, () =>
      thread.defer(() => queues.input.submit(identifyClient(this), read)),
    );
  }
}

/** Answers `/version`, `/health` and `/readyz`, by which the SDK finds out why it waits. */
function answerProbe(url: string, hasLeader: boolean): Reply {
  const status = hasLeader || url.endsWith('/version') ? 200 : 503;
  const body = [`{"etcdserver":"3.6.5","health":"${hasLeader}"}`];
  return { status, headers: new ReplyHeaders(), body };
}
