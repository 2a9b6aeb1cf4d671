/**
 * The fallback for proxies that block WebSockets. It carries the same frames over server-sent events, with one request
 * per subscription, behind the same `Socket` interface.
 */
import { type Clock, sleep, utf8Text } from '@muster/base';
import { type ClientFrame, type ServerFrame, type SubFrame, WATCH_VERSION } from '@muster/contract';
import { parseProblem, toMusterError } from '../core/errors.ts';
import {
  FALLBACK_MS,
  RESPONSE_BYTES_MAX,
  SOCKET_OPEN_TIMEOUT_MS,
  SOCKET_RETRY,
  STREAM_HEARTBEAT_MS,
  STREAM_SILENT_MS,
} from '../core/limits.ts';
import {
  CLOSE_LOST,
  type HttpStream,
  type Socket,
  type SocketHandlers,
  type Transport,
  UPGRADE,
} from './transport.ts';

type Headers = Readonly<Record<string, string>>;

type Options = {
  readonly transport: Transport;
  readonly clock: Clock;
  /** Called when an endpoint serves HTTP but refuses WebSockets. It is not called again until a WebSocket has worked there. */
  readonly onRefused: (endpoint: string, cause: string) => void;
};

const PROBLEM_CHARS_MAX = 64 * 1024;

/** Opens a WebSocket, or falls back to event streams for as long as the upgrade is blocked. */
export class SseFallback implements Pick<Transport, 'openSocket'> {
  readonly #options: Options;
  /** The endpoints at which the last connection fell back to event streams. */
  readonly refusing = new Set<string>();
  /** How many more upgrades may be slow without a probe. After one has worked, the next most likely meets a busy member. */
  #patience = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  openSocket(url: string, headers: Headers, handlers: SocketHandlers): Socket {
    const { transport, clock } = this.#options;
    const endpoint = url.replace(/^ws/, 'http').replace(/\/v1\/watch$/, '');
    const closed = new AbortController();
    const { signal } = closed;
    const open = (to: SocketHandlers) => transport.openSocket(url, headers, to);

    const dial = (mayRepeat: boolean): Socket => {
      let opened = false;
      let isOver = false;
      const end = (): void => {
        isOver = true;
        clock.cancel(timer);
      };
      const socket = open({
        onOpen: () => {
          opened = true;
          clock.cancel(timer);
          this.#noteUpgrade(endpoint);
          handlers.onOpen();
        },
        onMessage: handlers.onMessage,
        onClose: (code, reason, unreachable) => {
          end();
          if (opened || unreachable) handlers.onClose(code, reason, unreachable);
          else void fallBack(mayRepeat, code, reason);
        },
      });
      const giveUp = async (): Promise<void> => {
        if (socket.isConnecting || this.#patience-- > 0) return;
        // If the member or this process was only paused, the upgrade is answered before these later requests are.
        await isServing(transport, endpoint, headers, signal);
        if (opened || isOver) return;
        socket.close();
        void fallBack(false, CLOSE_LOST, 'no answer to the upgrade');
      };
      const timer = clock.schedule((handlers.timeoutMs ?? SOCKET_OPEN_TIMEOUT_MS) - FALLBACK_MS, giveUp);
      return {
        send: (text) => socket.send(text),
        close: (code, reason) => {
          end();
          socket.close(code, reason);
        },
      };
    };

    const fallBack = async (mayRepeat: boolean, code: number, reason: string): Promise<void> => {
      const isThere = await isServing(transport, endpoint, headers, signal);
      if (signal.aborted) return;
      if (!isThere) return handlers.onClose(code, reason);
      // The member may have only just started, so the WebSocket gets a second try.
      if (mayRepeat) {
        current = dial(false);
        return;
      }
      this.#noteRefusal(endpoint, reason || `closed with ${code}`);
      current = new EventStreams({ transport, clock, endpoint, headers, handlers, closed });
      void probe(clock, open, handlers, signal);
      handlers.onOpen();
    };

    let current = dial(!this.refusing.has(endpoint));
    return {
      send: (text) => current.send(text),
      close(code, reason) {
        closed.abort();
        current.close(code, reason);
      },
    };
  }

  #noteUpgrade(endpoint: string): void {
    this.refusing.delete(endpoint);
    this.#patience = 1;
  }

  #noteRefusal(endpoint: string, cause: string): void {
    if (!this.refusing.has(endpoint)) this.#options.onRefused(endpoint, cause);
    this.refusing.add(endpoint);
    this.#patience = 0;
  }
}

/** Tries WebSockets. Once one opens, the connection moves as it does from a member that stops, so no event is lost. */
async function probe(
  clock: Clock,
  open: (handlers: SocketHandlers) => Socket,
  handlers: SocketHandlers,
  signal: AbortSignal,
): Promise<void> {
  let socket: Socket | undefined;
  for (let waitMs: number = SOCKET_RETRY.firstMs; ; waitMs = Math.min(2 * waitMs, SOCKET_RETRY.maxMs)) {
    await sleep(clock, waitMs, signal);
    socket?.close();
    if (signal.aborted) return;
    socket = open({
      onOpen: () => {
        socket?.close();
        handlers.onMessage(JSON.stringify({ t: 'goaway', afterMs: 0, reason: UPGRADE }));
      },
      onMessage: () => {},
      onClose: () => {},
    });
  }
}

/**
 * Returns whether a ready member is at the endpoint, even one that requires a login. A member that is shutting down
 * also refuses WebSockets, but then the client should move on instead of falling back.
 */
async function isServing(
  transport: Transport,
  endpoint: string,
  headers: Headers,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const get = (path: string) =>
      transport.request({ method: 'GET', url: `${endpoint}${path}`, headers, signal });
    const { status, body } = await get('/v1/status');
    const parsed = parseProblem(utf8Text(body));
    const isMember = status === 401 ? 'code' in parsed : 'epoch' in parsed;
    return isMember && (await get('/readyz')).status === 200;
  } catch {
    return false;
  }
}

/** Maps event names to frame types. */
const FRAMES: Readonly<Record<string, ServerFrame['t']>> = {
  subscribed: 'subd',
  snapshot: 'snap',
  change: 'ev',
  bookmark: 'bm',
  gap: 'gap',
  routing: 'routing',
  cluster: 'cluster',
  config: 'config',
  end: 'end',
};

/** Maps selection fields to query parameters where their names differ. */
const PARAMETERS: Readonly<Record<string, string>> = {
  keyBase64: 'keyB64',
  prefixBase64: 'prefixB64',
  name: 'service',
  names: 'config',
};

function toQuery({ sel, from, snapshot }: SubFrame): URLSearchParams {
  const query = new URLSearchParams();
  // An event stream cannot answer, so it has no reader.
  const { reader: _, ...members } = 'cluster' in sel ? { cluster: true } : Object.values(sel)[0];
  for (const [name, value] of Object.entries<object>(members)) {
    if (name !== 'metadata')
      for (const item of [value].flat()) query.append(PARAMETERS[name] ?? name, String(item));
    else for (const [key, metaValue] of Object.entries(value)) query.append(`meta.${key}`, String(metaValue));
  }
  // A stream of a configuration always begins with the whole value, whichever one the client has.
  if ('config' in sel) query.delete('tag');
  if (from !== undefined) query.set('since', from);
  if (snapshot) query.set('snapshot', 'true');
  return query;
}

/** The event stream of one subscription. */
type Stream = {
  readonly controller: AbortController;
  /** `credit` limits the unacknowledged revisions, and `unread` lists them. */
  credit: number;
  unread: number[];
  wake: () => void;
};

type StreamsOptions = Pick<Options, 'transport' | 'clock'> & {
  readonly endpoint: string;
  readonly headers: Headers;
  readonly handlers: SocketHandlers;
  /** It is aborted when the streams are closed or lost. */
  readonly closed: AbortController;
};

class EventStreams implements Socket {
  readonly #options: StreamsOptions;
  readonly #streams = new Map<string, Stream>();
  #headers: Headers;
  #epoch: string | undefined;

  constructor(options: StreamsOptions) {
    this.#options = options;
    this.#headers = options.headers;
  }

  send(text: string): void {
    const frame = JSON.parse(text) as ClientFrame;
    if (frame.t === 'auth') this.#headers = { ...this.#headers, authorization: `Bearer ${frame.token}` };
    else if (frame.t === 'hello') this.#handshake().catch(this.#fail);
    else if (frame.t === 'sub') this.#subscribe(frame).catch(this.#fail);
    else if (frame.t === 'unsub') this.#end(frame.id);
    else if (frame.t === 'ping') this.#emit({ t: 'pong', n: frame.n });
    else if (frame.t === 'ack') {
      const stream = this.#streams.get(frame.id);
      if (!stream) return;
      stream.credit = frame.credit ?? stream.credit;
      stream.unread = stream.unread.filter((rev) => rev > frame.rev);
      stream.wake();
    }
    // `progress` is ignored, because a resumed stream reports by itself when it has caught up.
  }

  close(): void {
    this.#options.closed.abort();
    for (const id of [...this.#streams.keys()]) this.#end(id);
  }

  #emit(frame: ServerFrame): void {
    this.#options.handlers.onMessage(JSON.stringify(frame));
  }

  readonly #fail = (reason: unknown): void => {
    if (this.#options.closed.signal.aborted) return;
    this.close();
    this.#options.handlers.onClose(CLOSE_LOST, toMusterError(reason).message);
  };

  #end(id: string): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.controller.abort();
    stream?.wake();
  }

  async #handshake(): Promise<void> {
    const { transport, endpoint, closed } = this.#options;
    const { signal } = closed;
    const url = `${endpoint}/v1/status`;
    const { status, body } = await transport.request({ method: 'GET', url, headers: this.#headers, signal });
    if (signal.aborted) return;
    const parsed = parseProblem(utf8Text(body)) as {
      readonly epoch?: string;
      readonly clusterId?: string;
      readonly revision?: number;
    };
    if (parsed.epoch === undefined || parsed.revision === undefined) {
      this.#emit({ t: 'err', problem: parsed } as ServerFrame);
      return this.#fail(`answered ${status}`);
    }
    this.#epoch = parsed.epoch;
    this.#emit({
      t: 'welcome',
      v: WATCH_VERSION,
      session: 'streams',
      epoch: parsed.epoch,
      cluster: parsed.clusterId,
      rev: parsed.revision,
      heartbeatMs: STREAM_HEARTBEAT_MS,
      limits: { subs: 0, frameBytes: 0, credit: 0, configs: 1 },
    });
  }

  async #subscribe(frame: SubFrame): Promise<void> {
    const { id, credit = Number.POSITIVE_INFINITY } = frame;
    const controller = new AbortController();
    const { signal } = controller;
    const stream: Stream = { controller, credit, unread: [], wake() {} };
    this.#streams.set(id, stream);
    try {
      // A client that accepts only events counts as an `EventSource`, and gets no status for a passing failure.
      const response = await this.#options.transport.stream({
        method: 'GET',
        url: `${this.#options.endpoint}/v1/watch?${toQuery(frame)}`,
        headers: { ...this.#headers, accept: 'text/event-stream,*/*' },
        signal,
      });
      if (response.status !== 200) await this.#refused(id, response);
      // A proxy may route this request to another cluster, or the store may have been restored in the meantime.
      else if (response.header('x-store-epoch') !== this.#epoch) this.#fail('another store answers');
      else await this.#follow(id, stream, response);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** A member refuses with a problem document. Any other body comes from a proxy that cannot reach the member. */
  async #refused(id: string, response: HttpStream): Promise<void> {
    const decoder = new TextDecoder();
    let body = '';
    for (let piece = await this.#read(response); piece; piece = await this.#read(response)) {
      body += decoder.decode(piece, { stream: true });
      if (body.length > PROBLEM_CHARS_MAX) break;
    }
    const problem = parseProblem(body);
    if (!('code' in problem)) return this.#fail(`answered ${response.status}`);
    if (!this.#streams.delete(id)) return;
    this.#emit({ t: 'end', id, problem } as ServerFrame);
  }

  async #follow(id: string, stream: Stream, response: HttpStream): Promise<void> {
    const { signal } = stream.controller;
    const decoder = new TextDecoder();
    let text = '';
    while (text.length < RESPONSE_BYTES_MAX) {
      const bytes = await this.#read(response);
      if (!bytes) break;
      const events = (text + decoder.decode(bytes, { stream: true })).split('\n\n');
      text = events.pop() as string;
      for (const event of events) {
        while (stream.unread.length >= stream.credit && !signal.aborted) {
          await new Promise<void>((resolve) => {
            stream.wake = resolve;
          });
        }
        if (signal.aborted) return;
        this.#onEvent(id, stream, event);
      }
    }
    // A stream that finished with an `end` event has been removed already.
    if (!signal.aborted && this.#streams.has(id)) this.#fail('the event stream was cut');
  }

  #onEvent(id: string, stream: Stream, event: string): void {
    const [, name = '', members] = /event: (\w+)\ndata: \{(.*)$/s.exec(event) ?? [];
    const t = FRAMES[name];
    // A comment line serves as a heartbeat.
    if (t === undefined) return this.#emit({ t: 'pong', n: 0 });
    const [, rev, part, parts] = /^"rev":(\d+)(?:,"part":\[(\d+),(\d+)\])?/.exec(members as string) ?? [];
    if (t === 'ev' && part === parts) stream.unread.push(Number(rev));
    if (t === 'gap') stream.unread = [];
    if (t === 'end') this.#streams.delete(id);
    this.#options.handlers.onMessage(`{"t":"${t}","id":${JSON.stringify(id)},${members}`);
  }

  /** Reads the next chunk. Members send heartbeats, so a long silence means that the stream is dead. */
  async #read(response: HttpStream): Promise<Uint8Array | undefined> {
    const { clock } = this.#options;
    const silent = `nothing heard for ${STREAM_SILENT_MS / 1000} s`;
    const timer = clock.schedule(STREAM_SILENT_MS, () => this.#fail(silent));
    try {
      return await response.read();
    } finally {
      clock.cancel(timer);
    }
  }
}
