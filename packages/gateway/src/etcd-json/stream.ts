/**
 * The shape of a streaming call, whatever carries it: requests come as a sequence of JSON values, answers go as lines.
 */
import { type ByteBudget, Collector, type Holder } from '@muster/base';
import { GrpcCode, type KvError } from '@muster/contract';
import { JsonScanner, type JsonValue, parseMessage, StatusError, tooManyRequests } from '@muster/etcd';
import type { Piece } from '../outbox/framing.ts';

/** Where the answers go: an HTTP response, a WebSocket. */
export interface StreamOutput {
  /**
   * Takes one line, its newline included. False says "full": what was passed goes out, and the session is told by
   * `room` when there is place again. The same line object may be given to many outputs.
   */
  line(line: Piece): boolean;
  /** The end: in order, or with an error as the last line. */
  end(error?: StatusError): void;
  /** Refuses the call in the form of a unary one. Only before the first line. */
  refuse(error: StatusError): void;
}

/** One call in progress. Its own errors go to the output; `message` throws for a request that cannot be read. */
export interface StreamSession {
  /** Takes one request. Only while `ready`. */
  message(value: JsonValue): void;
  /** There is one request alone, and what follows it does not count: a server stream. */
  readonly single?: true;
  /** False while a request is being answered; the next ones wait, so that answers keep the order of the requests. */
  readonly ready: boolean;
  /** No more requests come. */
  inputEnded(): void;
  /** The output has place again. */
  room(): void;
  /** The client is gone or the call has ended: everything is released, nothing is sent. Idempotent. */
  close(): void;
}

export type OpenSession = (output: StreamOutput, onReady: () => void) => StreamSession;

type StreamCallOptions = {
  /** The longest message, in bytes. */
  readonly maxBytes: number;
  /** What has come of messages counts there. */
  readonly budget: ByteBudget;
  readonly holder: Holder;
  readonly onRequest: () => void;
  readonly onAnswer: () => void;
  readonly onFault: (error: KvError) => void;
  readonly onClose: (call: StreamCall, code: number) => void;
};

/**
 * Cuts the request body into messages and hands them to the session one by one. The first message must be readable;
 * a later one that is not ends the input only, as in etcd.
 */
export class StreamCall {
  readonly #session: StreamSession;
  readonly #output: StreamOutput;
  readonly #options: StreamCallOptions;
  readonly #scanner = new JsonScanner();
  /** What has come of the next messages. */
  readonly #input: Collector;
  #scanned = 0;
  #messages = 0;
  #ended = false;
  #inputOver = false;
  #closed = false;
  #resumeInput: (() => void) | undefined;

  constructor(open: OpenSession, output: StreamOutput, options: StreamCallOptions) {
    const { maxBytes, budget, holder } = options;
    this.#output = output;
    this.#options = options;
    this.#input = new Collector(
      maxBytes,
      budget.share(holder, () => this.abort(tooManyRequests())),
    );
    // Sessions end themselves through the output; the call has to hear of it.
    this.#session = open(
      {
        line: (line) => {
          options.onAnswer();
          return output.line(line);
        },
        refuse: (e) => this.#finish(e, () => output.refuse(e)),
        end: (e) => this.#finish(e, () => output.end(e)),
      },
      () => this.#continue(),
    );
  }

  /** Takes a piece of the body. False: no more until `resume` is called. */
  push(bytes: Uint8Array, resume: () => void): boolean {
    if (this.#closed || this.#inputOver) return true;
    this.#input.push(bytes);
    this.#read();
    if (this.#closed || this.#inputOver || this.#session.ready) return true;
    this.#resumeInput = resume;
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

  /** The server ends the call. */
  abort(error: StatusError): void {
    this.#finish(error, () => this.#output.end(error));
  }

  #finish(error: StatusError | undefined, last: () => void): void {
    if (this.#closed) return;
    if (error?.fault !== undefined) this.#options.onFault(error.fault);
    this.#close(error?.grpc ?? GrpcCode.OK);
    last();
  }

  #close(code: number): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#input.clear();
    this.#session.close();
    this.#options.onClose(this, code);
  }

  #continue(): void {
    this.#read();
    if (!this.#session.ready) return;
    const resume = this.#resumeInput;
    this.#resumeInput = undefined;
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
        if (this.#scanned > this.#options.maxBytes) return this.#tooLarge();
        if (this.#ended) this.#endOfText();
        return;
      }
      const message = bytes.subarray(0, found.end);
      this.#forget(found.end);
      this.#deliver(message);
    }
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
    try {
      this.#session.message(parseMessage(message));
      this.#messages++;
      this.#options.onRequest();
      if (this.#session.single) {
        this.#inputOver = true;
        this.#input.clear();
      }
    } catch (thrown) {
      this.#unreadable(StatusError.from(thrown).message);
    }
  }

  #unreadable(text: string): void {
    if (this.#messages === 0) {
      const code = this.#session.single ? GrpcCode.INVALID_ARGUMENT : GrpcCode.UNKNOWN;
      const error = new StatusError(code, text);
      this.#finish(error, () => this.#output.refuse(error));
    } else this.#endOfInput();
  }

  #tooLarge(): void {
    const text = `grpc: received message larger than max (${this.#input.length} vs. ${this.#options.maxBytes})`;
    const error = new StatusError(GrpcCode.RESOURCE_EXHAUSTED, text);
    this.#finish(error, () => this.#output.end(error));
  }

  #endOfInput(): void {
    this.#inputOver = true;
    this.#input.clear();
    this.#session.inputEnded();
  }
}

const RESULT_OPEN = '{"result":';

/** One answer of a stream as a line. */
export function resultLine(json: string): Buffer {
  return Buffer.from(`${RESULT_OPEN}${json}}\n`);
}
