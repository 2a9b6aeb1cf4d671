/**
 * Carries streaming calls over HTTP and WebSocket. Requests arrive as a sequence of JSON values; responses leave as
 * lines.
 */
import { abortedWhen, type BudgetShare, type ClientId, keyCharge, LIMITS, Limiter } from '@muster/admission';
import { ByteCollector, type Timer } from '@muster/base';
import { GrpcCode, KvError } from '@muster/contract';
import {
  type CallStream,
  GrpcStatus,
  type JsonLine,
  JsonScanner,
  type JsonValue,
  type Method,
  messageTooLarge,
  parseFirst,
  type StreamRoute,
  type StreamSession,
  toGrpcStatus,
  tooManyRequests,
  transportClosing,
} from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import type { EtcdJsonDeps } from './etcd-json-deps.ts';

/** Where a stream's responses go: an HTTP response or a WebSocket. An error that ends it becomes the last line. */
export interface LineOutput extends Pick<CallStream<JsonLine>, 'send' | 'end'> {
  /** Refuses the call with the error body of a unary call. This is possible only before the first line. */
  refuse(error: GrpcStatus): void;
}

export type JsonStreamRoute = StreamRoute<JsonValue, JsonLine>;

/** One streaming call as a handler hands it over. */
type StreamStart = {
  readonly route: JsonStreamRoute;
  readonly output: LineOutput;
  readonly options: EtcdCallOptions;
  readonly clientId: ClientId;
};

type StreamDeps = Pick<EtcdJsonDeps, 'clock' | 'limits' | 'budget' | 'observer' | 'onFault'>;

/** Admits streams up to the limit, which client addresses share, and ends them when the server stops. */
export class JsonStreams {
  readonly #deps: StreamDeps;
  readonly #open = new Set<JsonStream>();
  readonly #limiter: Limiter;
  #draining = false;

  constructor(deps: StreamDeps) {
    this.#deps = deps;
    this.#limiter = new Limiter({ ...LIMITS.streams, capacity: deps.limits.streams }, deps.clock);
  }

  /** Returns `undefined` if the call was refused; the output has then been told why. */
  open(start: StreamStart): JsonStream | undefined {
    const { address } = start.clientId;
    if (this.#draining || !this.#limiter.admits(address)) {
      start.output.refuse(this.#draining ? transportClosing() : tooManyRequests());
      return undefined;
    }
    const stream = new JsonStream(this.#deps, start, () => {
      if (this.#open.delete(stream)) this.#limiter.release(address);
    });
    this.#open.add(stream);
    this.#limiter.take(address);
    return stream;
  }

  drain(): void {
    this.#draining = true;
    for (const stream of [...this.#open]) stream.end(transportClosing());
  }
}

/**
 * Splits the request body into messages and passes them to the session one at a time. A malformed first message fails
 * the call; a later one only ends the input, as in etcd.
 */
export class JsonStream implements CallStream<JsonLine> {
  readonly options: EtcdCallOptions;
  readonly #deps: StreamDeps;
  readonly #method: Method;
  readonly #session: StreamSession<JsonValue>;
  readonly #output: LineOutput;
  readonly #onClose: () => void;
  readonly #startedMs: number;
  readonly #scanner = new JsonScanner();
  /** The received bytes that the session has not been given yet. */
  readonly #input: ByteCollector;
  readonly #retained: BudgetShare;
  readonly #deadline: Timer | undefined;
  /** The charge for the request of a server stream. */
  #requestBytes = 0;
  #scanned = 0;
  #messages = 0;
  #ended = false;
  #inputOver = false;
  #closed = false;
  #resumeBody: (() => void) | undefined;

  constructor(deps: StreamDeps, { route, output, options, clientId }: StreamStart, onClose: () => void) {
    this.options = { ...options, caller: abortedWhen(clientId, () => this.#closed) };
    this.#deps = deps;
    this.#method = route.method;
    this.#output = output;
    this.#onClose = onClose;
    this.#startedMs = deps.clock.nowMs();
    deps.observer.grpcStarted(route.method);
    const share = deps.budget.share(clientId, () => this.end(tooManyRequests()));
    this.#input = new ByteCollector(deps.limits.bodyBytes, share);
    this.#retained = deps.budget.share(clientId, () => this.end(tooManyRequests()));
    this.#session = route.open(this);
    if (options.timeoutMs !== undefined)
      this.#deadline = deps.clock.schedule(options.timeoutMs, () =>
        this.end(toGrpcStatus(new KvError('DEADLINE'))),
      );
  }

  /** Takes a piece of the body. After false, the caller must pause until `resume` is called. */
  push(bytes: Uint8Array, resume: () => void): boolean {
    if (this.#closed || this.#inputOver) return true;
    this.#input.push(bytes);
    this.#read();
    if (this.#closed || this.#inputOver || this.#session.ready) return true;
    this.#resumeBody = resume;
    return false;
  }

  /** The body is complete. */
  endInput(): void {
    this.#ended = true;
    this.#read();
  }

  room(): void {
    if (!this.#closed) this.#session.room();
  }

  /** The client is gone. */
  close(): void {
    this.#close(GrpcCode.CANCELLED);
  }

  send(line: JsonLine): boolean {
    this.#deps.observer.grpcSent(this.#method, 0);
    return this.#output.send(line);
  }

  retain(bytes: number): boolean {
    return this.#retained.hold(this.#requestBytes + bytes) && !this.#closed;
  }

  end(error?: GrpcStatus): void {
    if (this.#closed) return;
    if (error?.fault !== undefined) this.#deps.onFault(error.fault);
    this.#close(error?.code ?? GrpcCode.OK);
    this.#output.end(error);
  }

  #close(code: number): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#input.clear();
    this.#retained.close();
    this.#session.close();
    this.#onClose();
    const { observer, clock } = this.#deps;
    if (this.#deadline) clock.cancel(this.#deadline);
    observer.grpcHandled(this.#method, code, (clock.nowMs() - this.#startedMs) / 1000);
  }

  resumeInput(): void {
    this.#read();
    if (!this.#session.ready) return;
    const resume = this.#resumeBody;
    this.#resumeBody = undefined;
    resume?.();
  }

  #read(): void {
    while (!this.#closed && !this.#inputOver && this.#session.ready) {
      const { bytes } = this.#input;
      const found = this.#scanner.scan(bytes, this.#scanned);
      if (found.type === 'error') return this.#unreadable(found.text);
      if (found.type === 'more') {
        if (this.#scanner.inside) this.#scanned = bytes.length;
        else this.#forget(bytes.length);
        const { bodyBytes } = this.#deps.limits;
        if (this.#scanned > bodyBytes) return this.#failInput(messageTooLarge(this.#input.length, bodyBytes));
        if (this.#ended) this.#endOfText();
        return;
      }
      const message = bytes.subarray(0, found.end);
      this.#forget(found.end);
      this.#deliver(message);
    }
  }

  #failInput(error: GrpcStatus): void {
    if (this.#session.inputFailed) this.#session.inputFailed(error);
    else this.end(error);
  }

  #forget(count: number): void {
    this.#input.drop(count);
    this.#scanned = 0;
  }

  #endOfText(): void {
    const rest = this.#input.bytes;
    this.#forget(rest.length);
    const state = this.#scanner.finish();
    if (state === 'truncated') return this.#unreadable('unexpected EOF');
    if (state === 'value') this.#deliver(rest);
    if (!this.#inputOver && !this.#closed) this.#endOfInput();
  }

  #deliver(message: Uint8Array): void {
    if (this.#session.single) {
      this.#requestBytes = keyCharge(message.length);
      if (!this.retain(0)) return;
    }
    try {
      const bytes = Buffer.from(message.buffer, message.byteOffset, message.length);
      this.#session.message(parseFirst(bytes) as JsonValue);
      this.#messages++;
      this.#deps.observer.grpcReceived(this.#method, 0);
      if (this.#session.single) {
        this.#inputOver = true;
        this.#input.clear();
      }
    } catch (thrown) {
      this.#unreadable(toGrpcStatus(thrown).message);
    }
  }

  #unreadable(text: string): void {
    if (this.#messages > 0) return this.#endOfInput();
    if (this.#closed) return;
    this.#close(GrpcCode.INVALID_ARGUMENT);
    this.#output.refuse(new GrpcStatus(GrpcCode.INVALID_ARGUMENT, text));
  }

  #endOfInput(): void {
    this.#inputOver = true;
    this.#input.clear();
    this.#session.inputEnded();
  }
}
