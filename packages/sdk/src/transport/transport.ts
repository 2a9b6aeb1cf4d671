/** The network interface of the platform-independent core. Node, browsers and tests each implement it. */

export type RequestHeaders = Readonly<Record<string, string>>;

export type HttpRequest = {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly url: string;
  readonly headers: RequestHeaders;
  readonly body?: string | Uint8Array;
  readonly signal: AbortSignal;
  /** The request must not wait for a connection that others occupy. */
  readonly urgent?: boolean;
};

export type HttpResponse = {
  readonly status: number;
  /** `name` must be lowercase. */
  readonly header: (name: string) => string | undefined;
  readonly body: Uint8Array;
};

/** A request got no response. `sent` is false only if the server cannot have received any of it. */
export class TransportError extends Error {
  /** Tells this error from others in a log. */
  override readonly name = 'TransportError';
  /** Whether the server may have received a part of the request. */
  readonly sent: boolean;
  /** The system's error code, such as `ECONNREFUSED`. Default: none, as in browsers. */
  declare readonly code?: string | undefined;

  constructor(message: string, sent: boolean, cause?: unknown) {
    super(message, { cause });
    this.sent = sent;
  }
}

/** A streamed response. A slow reader applies backpressure to the server. */
export type HttpStream = Pick<HttpResponse, 'status' | 'header'> & {
  /** Resolves with the next chunk, or `undefined` at the end. Rejects if the connection breaks or the signal fires. */
  read(): Promise<Uint8Array | undefined>;
};

/** The reason of the `goaway` frame by which event streams ask for a WebSocket to the same endpoint. No member sends it. */
export const UPGRADE: string = 'upgrade';

/** The WebSocket close code for an abnormal closure. */
export const CLOSE_LOST = 1006;

export type SocketHandlers = {
  /** Called when the socket can send. */
  onOpen(): void;
  /** Called with each text frame that arrives. */
  readonly onMessage: (text: string) => void;
  /** Called once and last, even if the socket never opened. `unreachable` says why no connection could be made. */
  onClose(code: number, reason: string, unreachable?: TransportError): void;
  /** The socket will be closed if it has not opened after this many milliseconds. Default: `SOCKET_OPEN_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
};

export interface Socket {
  /** Whether the connection itself is still being made. Default: unknown, as in browsers. */
  readonly isConnecting?: boolean;
  /** Sends one text frame. */
  send(text: string): void;
  /** Closes the socket without calling `onClose`. It is idempotent. Browsers accept only the codes 1000 and 3000 to 4999. */
  close(code?: number, reason?: string): void;
}

export interface Transport {
  /** Resolves with a response of any status. Rejects with a `TransportError`, or with the signal's reason. */
  request(request: HttpRequest): Promise<HttpResponse>;
  /** Works like `request`, but resolves as soon as the headers arrive. */
  stream(request: HttpRequest): Promise<HttpStream>;
  /** Opens a WebSocket with the subprotocol of watches. Handlers are never called synchronously. */
  openSocket(url: string, headers: RequestHeaders, handlers: SocketHandlers): Socket;
  /** Calls `open` when this process may open another socket. Call `release` when that has succeeded or failed. */
  readonly admit?: ((open: (release: () => void) => void) => void) | undefined;
  close(): Promise<void>;
}
