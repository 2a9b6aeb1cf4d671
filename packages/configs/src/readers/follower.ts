/** A subscription with its client's permissions. It tells a transport what to send, and when to end. */
import { isScopedToken, KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { LayerSelection } from '../store/layer-id.ts';
import type { Instruction } from './desired-state.ts';
import { GuardedKeys, type Guards } from './guards.ts';
import type { Readers } from './readers.ts';
import type { SecretReader, SecretReads } from './secret-reads.ts';
import { withoutClient } from './shared-reads.ts';
import type { MergedValue } from './source.ts';
import type { Departure, ReaderAnswer, ReaderClient, ReaderSubscription } from './subscription.ts';

export type FollowRequest = LayerSelection & {
  /** The tag of the value that the client uses. */
  readonly tag?: string | undefined;
  /** What the client says about itself. */
  readonly reader?: Pick<ReaderClient, 'id' | 'instances' | 'connection'> | undefined;
  /** For an HTTP client, the tag of its last response, and why it refuses that. */
  readonly poll?: { readonly tag: string; readonly refusal: string | undefined } | undefined;
};

export type FollowerSink = {
  /** Returns the options of a call with the client's latest token. */
  call(): EtcdCallOptions;
  /** After `false`, the transport calls `pump` when it has room again. */
  hasRoom(): boolean;
  tell(instruction: Instruction): void;
  /** The subscription cannot go on. The transport closes it. */
  end(error: KvError): void;
};

export type FollowerDeps = {
  readonly readers: Readers;
  readonly guards: Guards;
  readonly secretReads: SecretReads;
  /** Reads the newest value with the client's permissions. The readers' source has reached it afterwards. */
  read(selection: LayerSelection, call: EtcdCallOptions): Promise<MergedValue>;
  /** Rejects unless the client may read this value now. */
  check(selection: LayerSelection, value: MergedValue, call: EtcdCallOptions): Promise<void>;
  /** Returns the client as a reader, with those of its claims that hold, or `undefined` if it takes no part in changes. */
  admit(request: FollowRequest, call: EtcdCallOptions): Promise<ReaderClient | undefined>;
};

const UNREADABLE_OFFER = 'its login may not read all layers of the new value';

/** The checks of each instruction, by token. Thousands of readers may share a login, or have none. */
const checks = new WeakMap<Instruction, Map<string, Promise<void>>>();

const showsSecret = ({ step, reuse, value }: Instruction): boolean =>
  value.isSecret && step !== 'keep' && reuse === undefined;

export class Follower {
  readonly #deps: FollowerDeps;
  readonly #request: FollowRequest;
  readonly #sink: FollowerSink;
  #keys: GuardedKeys;
  #subscription: ReaderSubscription | undefined;
  /** The last value that the client was found to be permitted to read. */
  #permitted: MergedValue | undefined;
  /** The checks of permissions that are under way. Nothing may be told meanwhile. */
  readonly #checks = new Set<Promise<void>>();
  /** The client's identity, once it has got a secret. A subscription outlives the token that tells this. */
  #client: SecretReader | undefined;
  #isClosed = false;

  constructor(deps: FollowerDeps, request: FollowRequest, sink: FollowerSink) {
    this.#deps = deps;
    this.#request = request;
    this.#sink = sink;
    this.#keys = this.#createKeys();
  }

  /** Whether the client is in the table of readers. */
  get isListed(): boolean {
    return this.#subscription?.reader !== undefined;
  }

  /** Resolves when the client has been told its first instruction, if it has room for one. After a rejection, close it. */
  async start(): Promise<void> {
    const { readers, read, admit } = this.#deps;
    const request = this.#request;
    const call = this.#sink.call();
    const value = await read(request, call);
    await this.#keys.add(value.guardedBy, call);
    const reader = request.reader && (await admit(request, call));
    if (this.#isClosed) return;

    this.#permitted = value;
    const listener = { onChange: () => this.pump(), onError: (error: KvError) => this.#end(error) };
    const subscription = readers.subscribe(request, { tag: request.tag, reader }, listener);
    if (request.poll) subscription.answerByPoll(request.poll.tag, request.poll.refusal);
    this.#subscription = subscription;

    this.pump();
    await subscription.topic.loading;
    for (const check of this.#checks) await check;
  }

  /** Tells the client what it should have now, if that is new and there is room. */
  pump(): void {
    if (this.#isClosed || this.#checks.size > 0 || !this.#sink.hasRoom()) return;

    const instruction = this.#subscription?.next();
    if (instruction === undefined) return;

    if (!this.#isPermitted(instruction)) this.#pauseFor(this.#checkAndTell(instruction));
    else if (showsSecret(instruction)) this.#pauseFor(this.#recordAndTell(instruction));
    else this.#tell(instruction);
  }

  answer(answer: ReaderAnswer): void {
    this.#subscription?.answer(answer);
  }

  close(departure: Departure): void {
    this.#isClosed = true;
    this.#keys.release();
    this.#subscription?.close(departure);
  }

  /** An instruction without a value tells the client nothing that it has not got already. */
  #isPermitted({ step, reuse, value }: Instruction): boolean {
    const isKnown = step === 'keep' || reuse !== undefined || value.hash === this.#permitted?.hash;
    return isKnown && this.#keys.covers(value.guardedBy);
  }

  #tell(instruction: Instruction): void {
    this.#sink.tell(instruction);
    // A reader that needs no time to answer, such as an HTTP reader, may be due for an offer at once.
    this.pump();
  }

  async #checkAndTell(instruction: Instruction): Promise<void> {
    const { step, tag, value } = instruction;
    const wasCovered = this.#keys.covers(value.guardedBy);
    try {
      await this.#check(instruction);
    } catch (error) {
      // A new layer that a reader may not read would cut it off, so that change must not go ahead.
      const isBeyondLogin =
        step === 'offer' && !wasCovered && KvError.from(error).code === 'PERMISSION_DENIED';
      if (!isBeyondLogin) throw error;
      return this.answer({ tag, state: 'refused', reason: UNREADABLE_OFFER, fields: [] });
    }
    if (this.#isClosed) return;

    this.#permitted = value;
    if (showsSecret(instruction)) await this.#recordAndTell(instruction);
    else this.#sink.tell(instruction);
  }

  async #recordAndTell(instruction: Instruction): Promise<void> {
    const { secretReads } = this.#deps;
    const call = this.#sink.call();
    this.#client ??= await secretReads.identify(call);

    const secrets = instruction.value.versions.filter(({ secret }) => secret);
    await secretReads.record(secrets, this.#client, call);
    if (!this.#isClosed) this.#sink.tell(instruction);
  }

  async #check(instruction: Instruction): Promise<void> {
    const { value } = instruction;
    const call = this.#sink.call();
    const byToken = checks.get(instruction) ?? new Map<string, Promise<void>>();
    const client = `${call.isPage} ${call.token}`;
    const checked = byToken.get(client) ?? this.#deps.check(this.#request, value, withoutClient(call));
    checks.set(instruction, byToken.set(client, checked));

    try {
      await checked;
    } catch (error) {
      byToken.delete(client);
      // A subscription outlives its login's token. Its guards would have ended if the login had been revoked.
      const isOutlived =
        KvError.from(error).row.http === 401 && !isScopedToken(call.token) && this.#keys.isPrompt;
      if (!isOutlived || !this.#keys.covers(value.guardedBy)) throw error;
    }
    await this.#keys.add(value.guardedBy, call);
  }

  #pauseFor(check: Promise<void>): void {
    const resume = () => {
      this.#checks.delete(settled);
      this.pump();
    };
    // A check that has failed stays, so that nothing is told until the transport has closed the subscription.
    const settled: Promise<void> = check.then(resume, (error) => this.#end(KvError.from(error)));
    this.#checks.add(settled);
  }

  #createKeys(): GuardedKeys {
    return new GuardedKeys(this.#deps.guards, (error) => {
      // A guard may be wider than the subscription needs, and may only have lost its place in the history.
      const mayGoOn = error.code === 'PERMISSION_DENIED' || error.code === 'COMPACTED';
      if (mayGoOn && this.#permitted) this.#pauseFor(this.#guardAgain(this.#permitted));
      else this.#end(error);
    });
  }

  async #guardAgain({ guardedBy }: MergedValue): Promise<void> {
    this.#keys.release();
    this.#keys = this.#createKeys();
    await this.#keys.add(guardedBy, this.#sink.call());
  }

  #end(error: KvError): void {
    if (!this.#isClosed) this.#sink.end(error);
  }
}
