import type { AnswerFrame, ConfigLayer, ConfigSelection, SubFrame } from '@muster/contract';
import { closedError, MusterError } from '../core/errors.ts';
import type {
  Attachment,
  Connection,
  FrameOutcome,
  NamedFrame,
  Subscriber,
} from '../transport/connection.ts';

/** The merged value of some configurations. It is plain data, which a program may save as JSON. */
export type ConfigValue = {
  /** The JSON as the server has written it, so that long numbers keep their digits. It is absent if no layer exists. */
  readonly text?: string | undefined;
  /** The server's name for the value. A value without one makes no claim to be newer than the store's. */
  readonly tag?: string | undefined;
  /** The store that the value came from. */
  readonly epoch: string;
  /** The id of that store's cluster, which a wipe or a restore leaves as it is. Earlier releases do not tell it. */
  readonly cluster?: string | undefined;
  /** That store's revision when the value came. */
  readonly revision: number;
  /** The version of the topmost layer. */
  readonly version?: number | undefined;
  /** The layers that were merged, with the lowest first. */
  readonly layers: readonly ConfigLayer[];
  /** Whether one of the configurations is a secret. */
  readonly secret?: boolean | undefined;
  /** Whether the value is on trial. It may be rolled back, so it must not be saved. */
  readonly trial?: boolean | undefined;
};

/** What the server wants of a reader now. A later step replaces an earlier one. */
export type ConfigStep = ConfigValue & {
  /** An answer names the step by this. */
  readonly tag: string;
  readonly step: 'take' | 'offer' | 'keep';
  /** Why the reader is to keep its value. */
  readonly reason?: string | undefined;
  /** Whether the answers are to say `uncounted`. */
  readonly needsEvidence?: boolean | undefined;
};

export type FeedHandlers = {
  /** Returns the value in use, which the server then does not send again. */
  getValue(): ConfigValue | undefined;
  /** A value on trial comes with the time for which its lease lasts. */
  onStep(step: ConfigStep, ttlMs?: number): void;
  /** The subscription is interrupted, and resumes by itself. */
  onInterrupted?(cause: string): void;
  /** The server refused the subscription. Unless the code is `CLOSED`, it is retried until the feed is closed. */
  onFailed(error: MusterError): void;
};

/** One `config` subscription across any number of sockets. It fills in the values that the server does not repeat. */
export class ConfigFeed implements Subscriber {
  readonly #attachment: Attachment;
  readonly #connection: Connection;
  #selection: ConfigSelection;
  /** The subscription's id on the present socket. */
  #id = '';
  readonly #handlers: FeedHandlers;
  /** The texts that a frame's `reuse` can name. */
  #texts: { current?: string | undefined; offer?: string | undefined } = {};
  #epoch = '';
  #hasBegun = false;
  /** Whether the last step on this socket has asked for `uncounted`, which older servers refuse. */
  #needsEvidence = false;

  constructor(connection: Connection, selection: ConfigSelection, handlers: FeedHandlers) {
    this.#connection = connection;
    this.#selection = selection;
    this.#handlers = handlers;
    this.#attachment = connection.attach(this);
  }

  /** Answers the step that had this tag. Without a socket the answer is dropped, and the next socket brings the step again. */
  answer({ uncounted, ...answer }: Omit<AnswerFrame, 't' | 'id'>): void {
    const evidence = uncounted && this.#needsEvidence && { uncounted };
    this.#attachment.send({ t: 'answer', id: this.#id, ...answer, ...evidence });
  }

  /** Subscribes again without leaving, to tell the server other instances or another value in use. */
  renew(selection: ConfigSelection): void {
    this.#selection = selection;
    this.#connection.renew(this);
  }

  /** Leaves in order, so that no rollout waits for this reader or takes its end for harm. */
  close(): void {
    this.#attachment.close();
  }

  subscribe(id: string, epoch: string): SubFrame {
    const { text, tag } = this.#handlers.getValue() ?? {};
    this.#id = id;
    this.#epoch = epoch;
    this.#needsEvidence = false;
    this.#texts = { current: text };
    return { t: 'sub', id, sel: { config: { ...this.#selection, ...(tag && { tag }) } } };
  }

  receive(frame: NamedFrame, source: string): FrameOutcome {
    if (frame.t === 'end') {
      const error = MusterError.fromProblem(frame.problem ?? { retryable: true });
      if (error.retryable) this.detached(error.message);
      else this.#handlers.onFailed(error);
      return 'again';
    }
    if (frame.t !== 'config') return 'ok';

    const { step, tag, rev: revision, version, layers, secret, trial, reason, reuse } = frame;
    // The value is the frame's last member, and no string before it can contain bare quotes.
    const text = reuse ? this.#texts[reuse] : /,"value":(.*)\}/s.exec(source)?.[1];
    if (step !== 'keep') this.#texts[step === 'take' ? 'current' : 'offer'] = text;
    this.#hasBegun = true;
    const epoch = this.#epoch;
    this.#needsEvidence = frame.needsEvidence === true;
    const value = { text, tag, epoch, revision, version, layers, secret, trial };
    const demand = frame.needsEvidence && { needsEvidence: true };
    this.#handlers.onStep({ step, ...value, reason, ...demand }, frame.ttlMs);
    return 'ok';
  }

  bookmark(): void {}

  detached(cause: string): void {
    this.#handlers.onInterrupted?.(cause);
  }

  refused(error: MusterError): void {
    if (!this.#hasBegun) this.#handlers.onFailed(error);
  }

  closed(): void {
    this.#handlers.onFailed(closedError('the client'));
  }
}
