import { getScheduler, whileWanted } from '@muster/admission';
import type { Clock, Steps, Timer } from '@muster/base';
import { describeCleartext, EPOCH_METADATA, GrpcCode, isLocal, KvError } from '@muster/contract';
import { METHODS, type Method, type ProtoCodec } from '@muster/etcd';
import type { Caller, RangeRequest, ResponseHeader, TxnRequest } from '@muster/kv';
import type { CertificateProvider } from './certificate-provider.ts';
import { GrpcCall } from './grpc/call.ts';
import { CallFailure, canceled, connectionDropped, undecodable } from './grpc/call-failure.ts';
import type { MemberEndpoint } from './grpc/endpoint.ts';
import { GrpcLink, type LinkChange } from './grpc/link.ts';
import { encodeRequestHead } from './grpc/request-head.ts';
import { findField } from './grpc/status.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { CallLimiter, EtcdConnectOptions, Sending } from './options.ts';

/** Other calls that may be repeated, such as a defragmentation, can take long and belong to one member. */
const KV_PATH = '/etcdserverpb.KV/';

/** The cheapest linearizable read. */
export const PROBE = { key: Uint8Array.of(0), countOnly: true } as const;

/** A unary call or a renewal that is under way. */
type OpenCall = {
  readonly mayMove: boolean;
  readonly needsLeader: boolean;
  readonly isUnwanted: (() => boolean) | undefined;
  /** Rejects the call and cancels it at the member. */
  giveUp(failure: CallFailure): void;
};

type ChannelSettings = Omit<EtcdConnectOptions, 'endpoints'> & {
  readonly clock: Clock;
  readonly certificates: CertificateProvider;
};

/**
 * A reason to check a member: calls have waited there in `silence`, those that need the leader `stall` without
 * `progress`, or one had a `timeout`.
 */
type Symptom = 'silence' | 'stall' | 'timeout';

export type ChannelListener = (channel: EndpointChannel, symptom?: Symptom) => void;

/** A response of this length takes about a millisecond to decode, at worst. */
const LONG_RESPONSE_BYTES = 16 * 1024;

/** The connection to one member. It reconnects by itself and tracks the member's health. */
export class EndpointChannel {
  readonly endpoint: MemberEndpoint;
  readonly #link: GrpcLink;
  readonly #authority: string;
  /** Why no password and no token may be sent to this endpoint, if that is so. */
  readonly cleartextRefusal: string | undefined;
  readonly #clock: Clock;
  readonly #onChange: ChannelListener;
  readonly #onConnection: ChannelSettings['onConnection'];
  readonly #limiter: CallLimiter | undefined;
  /** How often the reads have been abandoned. */
  #abandoned = 0;
  #ready = false;
  #closed = false;
  #hasFailed = false;
  #hasFailedToConnect = false;
  #connection = 0;
  /** The open streams that carry watches and renewals. */
  readonly #streams = new Set<{ fail(failure: CallFailure): void }>();
  readonly #calls = new Set<OpenCall>();
  #silence: Timer | undefined;
  #hasAnswered = false;
  #stall: Timer | undefined;
  #progress = 0;
  #hasEpoch = false;

  constructor(endpoint: MemberEndpoint, settings: ChannelSettings, onChange: ChannelListener) {
    this.endpoint = endpoint;
    const isExposed = !endpoint.secure && !isLocal(endpoint.host);
    if (isExposed && !settings.allowCleartextPassword)
      this.cleartextRefusal = describeCleartext(endpoint.url);
    if (this.cleartextRefusal && settings.credentials) throw new TypeError(this.cleartextRefusal);
    this.#clock = settings.clock;
    this.#onChange = onChange;
    this.#onConnection = settings.onConnection;
    this.#limiter = settings.createLimiter?.();
    const serverName = settings.tls?.serverName;
    this.#authority = serverName ?? endpoint.authority;
    this.#link = new GrpcLink({
      endpoint,
      getTls: () =>
        endpoint.secure ? settings.certificates.getOptions(serverName ?? endpoint.host) : undefined,
      keepaliveTimeMs: settings.keepaliveTimeMs ?? CLIENT_LIMITS.keepaliveTimeMs,
      keepaliveTimeoutMs: settings.keepaliveTimeoutMs ?? CLIENT_LIMITS.keepaliveTimeoutMs,
      onChange: (change) => this.#follow(change),
    });
  }

  /** Why the latest attempt to connect has failed, unless there has been a connection since. */
  get connectFailure(): string | undefined {
    return this.#link.failure;
  }

  /** True while the connection is known to be open. */
  get ready(): boolean {
    return this.#ready;
  }

  /** Counts the connections that have been opened. Each may lead to another server. */
  get connection(): number {
    return this.#connection;
  }

  /** True once an attempt to connect has failed. */
  get hasFailedToConnect(): boolean {
    return this.#hasFailedToConnect;
  }

  /** True while the connection is open and the latest call on it has not failed. */
  get healthy(): boolean {
    return this.#ready && !this.#hasFailed;
  }

  /** Counts the successful calls that needed the leader. A member that is cut off still answers others. */
  get progress(): number {
    return this.#progress;
  }

  /** True once a response on this connection has named an epoch, which only Muster's members do. */
  get hasEpoch(): boolean {
    return this.#hasEpoch;
  }

  /** Records that the member responded, even if with an error. */
  succeeded(): void {
    this.#hasFailed = false;
  }

  /** Records a failure that another member might not have. */
  failed(): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#onChange(this);
  }

  /** Records a timeout that may be the caller's own doing, so that the member is checked. */
  probe(): void {
    this.#onChange(this, 'timeout');
  }

  /** Ends the open streams like a lost connection, so that their watches move to another endpoint. */
  endStreams(): void {
    for (const stream of this.#streams) stream.fail(connectionDropped());
  }

  /** Fails reads of keys, watches, renewals and the calls that wait for a permit, so that they move to another endpoint. */
  abandonReads(): void {
    this.#abandoned++;
    for (const call of this.#calls) {
      if (!call.mayMove) continue;
      call.giveUp(new CallFailure(GrpcCode.UNAVAILABLE, `${this.endpoint.url} does not answer`, false));
    }
    this.endStreams();
  }

  /** Counts a renewal on a shared stream as a waiting call, so that it too notices a frozen member and leaves it. */
  awaitRenewal<A>(answer: Promise<A>): Promise<A> {
    const { promise, resolve, reject } = Promise.withResolvers<A>();
    const open: OpenCall = { mayMove: true, needsLeader: true, isUnwanted: undefined, giveUp: reject };
    this.#add(open);
    answer.then((renewal) => {
      this.#hasAnswered = true;
      this.#progress++;
      resolve(renewal);
    }, reject);
    return promise.finally(() => this.#calls.delete(open));
  }

  #add(call: OpenCall): void {
    this.#calls.add(call);
    this.#listen();
    if (call.needsLeader) this.#expectProgress();
  }

  #expectProgress(): void {
    if (this.#stall || this.#closed) return;
    const before = this.#progress;
    this.#stall = this.#clock.schedule(CLIENT_LIMITS.stallMs, () => {
      this.#stall = undefined;
      if (![...this.#calls].some((call) => call.needsLeader)) return;
      this.#expectProgress();
      if (this.#progress === before) this.#onChange(this, 'stall');
    });
  }

  #listen(): void {
    if (this.#silence || this.#closed) return;
    this.#hasAnswered = false;
    this.#silence = this.#clock.schedule(CLIENT_LIMITS.silenceMs, () => {
      this.#silence = undefined;
      if (this.#calls.size === 0) return;
      const isSilent = !this.#hasAnswered;
      this.#cancelUnwanted();
      this.#listen();
      if (isSilent) this.#onChange(this, 'silence');
    });
  }

  /** A client's departure is a flag and not an event, so it has to be looked for. */
  #cancelUnwanted(): void {
    const unwanted = [...this.#calls].filter((call) => call.isUnwanted?.());
    const failure = canceled();
    for (const call of unwanted.slice(0, CLIENT_LIMITS.cancelsMax)) call.giveUp(failure);
  }

  close(): void {
    if (this.#silence) this.#clock.cancel(this.#silence);
    if (this.#stall) this.#clock.cancel(this.#stall);
    this.#closed = true;
    this.#ready = false;
    this.#link.close();
  }

  /** Rejects with a `CallFailure`. Once `isUnwanted` is true, the call is not sent, or is canceled soon. */
  unary<Q, A>(method: Method<Q, A>, request: Q, sending: Sending, isUnwanted?: () => boolean): Promise<A> {
    if (this.cleartextRefusal && (request as { password?: string }).password)
      return Promise.reject(new CallFailure(GrpcCode.INVALID_ARGUMENT, this.cleartextRefusal, true));
    return this.withPermit(method, request, sending, (left) => this.#send(method, request, left, isUnwanted));
  }

  /** Runs `call` once its caller has a permit for this member. Rejects with a `CallFailure`. */
  withPermit<A>(
    method: Method,
    request: unknown,
    sending: Sending,
    call: (left: Sending) => Promise<A>,
  ): Promise<A> {
    if (this.#limiter === undefined || sending.caller === undefined) return call(sending);
    const abandoned = this.#abandoned;
    const connection = this.#connection;
    const send = async (left: Sending): Promise<A> => {
      // A new connection may lead to another cluster, which the balancer has to check first.
      if (!this.#ready || connection !== this.#connection || abandoned !== this.#abandoned)
        throw new CallFailure(GrpcCode.UNAVAILABLE, `${this.endpoint.url} does not answer`, true);
      return call(left);
    };
    return this.#limiter(method, request, sending, send).catch((thrown) => {
      throw thrown instanceof KvError ? new CallFailure(thrown.row.grpc, thrown.message, true) : thrown;
    });
  }

  #send<Q, A>(method: Method<Q, A>, request: Q, sending: Sending, isUnwanted?: () => boolean): Promise<A> {
    return new Promise((resolve, reject) => {
      const { signal } = sending;
      if (signal?.aborted || isUnwanted?.()) return reject(canceled());
      const answers = new ResponseDecoder(method.response);
      const call = this.#start(method, sending, answers, (bytes) => bytes);
      let response: Uint8Array | undefined;
      const settle = (failure: CallFailure | undefined): void => {
        signal?.removeEventListener('abort', abort);
        this.#calls.delete(open);
        // A call that was given up here says nothing about the member.
        this.#hasAnswered ||=
          failure?.code !== GrpcCode.CANCELLED && failure?.code !== GrpcCode.DEADLINE_EXCEEDED;
        this.#hasEpoch ||= answers.hasEpoch;
        if (failure) return reject(signal?.aborted ? canceled() : failure);
        if (open.needsLeader) this.#progress++;
        resolve(answers.decodeInSlices(response as Uint8Array, this.#clock, sending.caller));
      };
      call.on('data', (bytes) => {
        if (response) call.fail(new CallFailure(GrpcCode.UNIMPLEMENTED, 'Too many responses received'));
        response = bytes;
      });
      call.on('error', settle);
      call.on('end', () =>
        settle(response ? undefined : new CallFailure(GrpcCode.UNAVAILABLE, 'No message received')),
      );
      call.end(request);
      const abort = () => call.cancel();
      signal?.addEventListener('abort', abort, { once: true });
      const open: OpenCall = {
        mayMove: method.path.startsWith(KV_PATH) && method.onlyReads(request),
        needsLeader: needsLeader(method, request),
        isUnwanted,
        giveUp(failure) {
          reject(failure);
          abort();
        },
      };
      this.#add(open);
    });
  }

  serverStream<Q, A>(method: Method<Q, A>, request: Q, sending: Sending): GrpcCall<Q, A> {
    const answers = new ResponseDecoder(method.response);
    const call = this.#start(method, sending, answers, answers.decode);
    call.end(request);
    return call;
  }

  duplex<Q, A>(method: Method<Q, A>, sending: Sending): GrpcCall<Q, A> {
    const answers = new ResponseDecoder(method.response);
    const call = this.#start(method, sending, answers, answers.decode);
    this.#streams.add(call);
    const forget = () => this.#streams.delete(call);
    return call.on('end', forget).on('error', forget);
  }

  #start<Q, A, Decoded>(
    { path, request }: Method<Q, A>,
    sending: Sending,
    answers: ResponseDecoder<A>,
    decode: (bytes: Uint8Array) => Decoded,
  ): GrpcCall<Q, Decoded> {
    const head = encodeRequestHead(this.endpoint.secure ? 'https' : 'http', this.#authority, path, sending);
    const call = new GrpcCall({ head, request, decode, timeoutMs: sending.timeoutMs });
    call.on('head', answers.takeHead);
    this.#link.start(call);
    return call;
  }

  #follow(change: LinkChange): void {
    if (change === 'opened') {
      this.#connection++;
      this.#onConnection?.();
      this.#hasEpoch = false;
      this.succeeded();
    }
    this.#hasFailedToConnect ||= change === 'failed';
    this.#ready = change === 'opened';
    this.#onChange(this);
  }
}

/** True for the short calls that no member answers alone. Locks are left out, because they wait by design. */
function needsLeader<Q, A>(method: Method<Q, A>, request: Q): boolean {
  // Otherwise the checks of one endpoint would set off those of the others.
  if (request === PROBE) return false;
  const { path } = method;
  if (path === METHODS.range.path) return !(request as RangeRequest).serializable;
  if (path === METHODS.txn.path && method.onlyReads(request)) {
    const { success, failure } = request as TxnRequest;
    return [...success, ...failure].some((op) => op.type === 'range' && !op.range.serializable);
  }
  const { put, deleteRange, txn, leaseGrant, leaseRevoke, leaseKeepAlive } = METHODS;
  return [put, deleteRange, txn, leaseGrant, leaseRevoke, leaseKeepAlive].some(
    (method) => method.path === path,
  );
}

/**
 * Decodes one call's responses. A Muster server sends its epoch as metadata, which is copied into each response header.
 */
class ResponseDecoder<A> {
  readonly #codec: ProtoCodec<A>;
  #epoch: string | undefined;

  constructor(codec: ProtoCodec<A>) {
    this.#codec = codec;
  }

  readonly takeHead = (headers: readonly string[]): void => {
    this.#epoch = findField(headers, EPOCH_METADATA);
  };

  get hasEpoch(): boolean {
    return this.#epoch !== undefined;
  }

  readonly decode = (bytes: Uint8Array): A => this.#withEpoch(this.#codec.read(bytes));

  /** Rejects with a `CallFailure`. */
  async decodeInSlices(bytes: Uint8Array, clock: Clock, caller: Caller | undefined): Promise<A> {
    try {
      const steps: Steps<A> | undefined =
        bytes.length < LONG_RESPONSE_BYTES ? undefined : this.#codec.readInSteps?.(bytes);
      if (steps === undefined) return this.decode(bytes);
      caller?.hold?.(bytes.length);
      const charged = whileWanted(steps, caller, bytes.length, canceled);
      return this.#withEpoch(await getScheduler(clock).run(charged, caller));
    } catch (thrown) {
      throw thrown instanceof CallFailure ? thrown : undecodable(thrown);
    }
  }

  #withEpoch(answer: A): A {
    const { header } = answer as { header?: ResponseHeader };
    if (this.#epoch === undefined || header === undefined) return answer;
    return { ...answer, header: { ...header, epoch: this.#epoch } };
  }
}
