import { utf8 } from '@muster/base';
import type { ClientFrame, ServerFrame } from '@muster/contract';
import {
  type HttpRequest,
  type HttpResponse,
  type HttpStream,
  type Socket,
  type SocketHandlers,
  type Transport,
  TransportError,
} from '../src/transport/transport.ts';

/** A socket whose other end is the test. */
export class FakeSocket implements Socket {
  readonly url: string;
  readonly sent: ClientFrame[] = [];
  /** The subscriptions asked for on this socket. */
  readonly subs: Extract<ClientFrame, { t: 'sub' }>[] = [];
  closed: number | undefined;
  readonly #handlers: SocketHandlers;

  constructor(url: string, handlers: SocketHandlers) {
    this.url = url;
    this.#handlers = handlers;
  }

  get endpoint(): string {
    return this.url.replace(/^ws/, 'http').replace('/v1/watch', '');
  }

  send(text: string): void {
    const frame = JSON.parse(text) as ClientFrame;
    this.sent.push(frame);
    if (frame.t === 'sub') this.subs.push(frame);
  }

  close(code = 1000): void {
    this.closed = code;
  }

  open(): void {
    this.#handlers.onOpen();
  }

  say(frame: ServerFrame): void {
    this.#handlers.onMessage(JSON.stringify(frame));
  }

  /** Opens the socket and sends `welcome`, as a healthy member does. */
  welcome(epoch = 'e1', rev = 1, more: { readonly leases?: number } = {}): void {
    this.open();
    const limits = { subs: 10, frameBytes: 1000, credit: 1000, ...more };
    this.say({ t: 'welcome', v: 1, session: 's', epoch, rev, heartbeatMs: 15_000, limits });
  }

  /** Breaks the connection. */
  lose(): void {
    this.#handlers.onClose(1006, '');
  }

  /** Fails as when nothing listens. */
  refuse(): void {
    this.#handlers.onClose(1006, 'refused', new TransportError('refused', false));
  }
}

/** A streamed response that the test writes. */
export class FakeStream implements HttpStream {
  readonly status = 200;
  readonly url: URL;
  readonly headers: HttpRequest['headers'];
  readonly signal: AbortSignal;
  readonly #pieces: (string | undefined)[] = [];
  #wake = () => {};

  constructor({ url, headers, signal }: HttpRequest) {
    this.url = new URL(url);
    this.headers = headers;
    this.signal = signal;
  }

  /** The number of unread chunks. */
  get waiting(): number {
    return this.#pieces.length;
  }

  header(name: string): string | undefined {
    return name === 'x-store-epoch' ? 'e1' : undefined;
  }

  /** Sends a chunk. `undefined` ends the stream. */
  say(piece: string | undefined): void {
    this.#pieces.push(piece);
    this.#wake();
  }

  event(name: string, data: unknown): void {
    this.say(`id: e1.1\nevent: ${name}\ndata: ${JSON.stringify(data)}\n\n`);
  }

  async read(): Promise<Uint8Array | undefined> {
    while (this.#pieces.length === 0) {
      await new Promise<void>((resolve, reject) => {
        this.#wake = resolve;
        this.signal.addEventListener('abort', () => reject(new Error('aborted')), { once: true });
      });
    }
    const piece = this.#pieces.shift();
    return piece === undefined ? undefined : utf8(piece);
  }
}

export type Answer = {
  readonly status: number;
  readonly body?: unknown;
  /** By default, those by which the client knows a member. */
  readonly headers?: Readonly<Record<string, string>>;
};

/** A network whose other end is the test. */
export class FakeTransport implements Transport {
  readonly sockets: FakeSocket[] = [];
  readonly requests: HttpRequest[] = [];
  readonly streams: FakeStream[] = [];
  /** Answers a request, or throws a `TransportError`. */
  respond: (request: HttpRequest) => Answer | Promise<Answer> = () => ({ status: 200, body: {} });

  get socket(): FakeSocket {
    const socket = this.sockets.at(-1);
    if (!socket) throw new Error('no socket was opened');
    return socket;
  }

  async request(request: HttpRequest): Promise<HttpResponse> {
    this.requests.push(request);
    const aborted = new Promise<never>((_resolve, reject) => {
      request.signal.addEventListener('abort', () => reject(new Error('aborted')), { once: true });
    });
    const {
      status,
      body,
      headers = { 'x-store-revision': '1' },
    } = await Promise.race([this.respond(request), aborted]);
    return { status, body: utf8(JSON.stringify(body ?? {})), header: (name) => headers?.[name] };
  }

  async stream(request: HttpRequest): Promise<HttpStream> {
    const stream = new FakeStream(request);
    this.streams.push(stream);
    return stream;
  }

  openSocket(url: string, _headers: Readonly<Record<string, string>>, handlers: SocketHandlers): Socket {
    const socket = new FakeSocket(url, handlers);
    this.sockets.push(socket);
    return socket;
  }

  async close(): Promise<void> {}
}

/** Lets all pending promise callbacks run. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve));
}
