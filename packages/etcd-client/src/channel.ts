import { isIP } from 'node:net';
import {
  type ChannelOptions,
  Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  connectivityState,
  credentials,
  type CallOptions as GrpcCallOptions,
  Metadata,
} from '@grpc/grpc-js';
import { getScheduler, whileWanted } from '@muster/admission';
import type { Clock, Steps, Timer } from '@muster/base';
import {
  ANY_EPOCH,
  describeCleartext,
  EPOCH_METADATA,
  GrpcCode,
  IMPERSONATE_METADATA,
  isLocal,
  KvError,
} from '@muster/contract';
import { encode, METHODS, type Method, type ProtoCodec } from '@muster/etcd';
import type { Caller, RangeRequest, ResponseHeader, TxnRequest } from '@muster/kv';
import { CallFailure, canceled, classifyFailure } from './call-failure.ts';
import type { CertificateProvider } from './certificate-provider.ts';
import type { MemberEndpoint } from './endpoint.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { CallLimiter, EtcdConnectOptions, Sending } from './options.ts';

/** grpc-js always sends a server name in its TLS hello, and Node 26 refuses to send an IP address as one. */
const NO_SERVER_NAME = 'unnamed.muster.invalid';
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

/** etcd's own clients send this metadata, and servers count requests by it. */
const CLIENT_API_VERSION = '3.5';
/** grpc-js needs an interval even when pings are off. */
const NEVER_MS = 2 ** 31 - 1;
/** Ten years. A client chooses its timeout, and the header `grpc-timeout` has only eight digits for it. */
const TIMEOUT_MS_MAX = 10 * 365 * 24 * 3_600_000;
/** A response of this length takes about a millisecond to decode, at worst. */
const LONG_RESPONSE_BYTES = 16 * 1024;

/** The connection to one member. It reconnects by itself and tracks the member's health. */
export class EndpointChannel {
  readonly endpoint: MemberEndpoint;
  readonly #client: Client;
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
  readonly #streams = new Set<{ destroy(error: Error): void }>();
  readonly #calls = new Set<OpenCall>();
  #silence: Timer | undefined;
  #hasAnswered = false;
  #stall: Timer | undefined;
  #progress = 0;
  #hasEpoch = false;

  constructor(endpoint: MemberEndpoint, settings: ChannelSettings, onChange: ChannelListener) {
    this.endpoint = endpoint;
    const isExposed = !endpoint.secure && endpoint.host !== undefined && !isLocal(endpoint.host);
    if (isExposed && !settings.allowCleartextPassword)
      this.cleartextRefusal = describeCleartext(endpoint.url);
    if (this.cleartextRefusal && settings.credentials) throw new TypeError(this.cleartextRefusal);
    this.#clock = settings.clock;
    this.#onChange = onChange;
    this.#onConnection = settings.onConnection;
    this.#limiter = settings.createLimiter?.();
    const name = settings.tls?.serverName ?? endpoint.host ?? '';
    const address = endpoint.secure && isIP(name) !== 0 ? name : undefined;
    this.#client = new Client(
      endpoint.target,
      endpoint.secure ? settings.certificates.credentials(address) : credentials.createInsecure(),
      {
        ...buildChannelOptions(settings),
        ...(address && { 'grpc.ssl_target_name_override': NO_SERVER_NAME }),
      },
    );
    this.#follow();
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
    const details = 'Connection dropped';
    for (const stream of this.#streams)
      stream.destroy(Object.assign(new Error(details), { code: GrpcCode.UNAVAILABLE, details }));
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
    this.#client.close();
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
      const call = this.#client.makeUnaryRequest(
        method.path,
        (value: Q) => encode(method.request, value),
        (bytes: Buffer) => bytes,
        request,
        buildMetadata(sending),
        buildCallOptions(sending),
        (error, bytes) => {
          signal?.removeEventListener('abort', abort);
          this.#calls.delete(open);
          // A call that was given up here says nothing about the member.
          this.#hasAnswered ||=
            error?.code !== GrpcCode.CANCELLED && error?.code !== GrpcCode.DEADLINE_EXCEEDED;
          this.#hasEpoch ||= answers.hasEpoch;
          if (!error && open.needsLeader) this.#progress++;
          if (error) reject(signal?.aborted ? canceled() : classifyFailure(error));
          else resolve(answers.decodeInSlices(bytes as Buffer, this.#clock, sending.caller));
        },
      );
      answers.listenTo(call);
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

  serverStream<Q, A>(method: Method<Q, A>, request: Q, sending: Sending): ClientReadableStream<A> {
    const answers = new ResponseDecoder(method.response);
    const call = this.#client.makeServerStreamRequest(
      method.path,
      (value: Q) => encode(method.request, value),
      answers.decode,
      request,
      buildMetadata(sending),
      buildCallOptions(sending),
    );
    return answers.listenTo(call);
  }

  duplex<Q, A>(method: Method<Q, A>, sending: Sending): ClientDuplexStream<Q, A> {
    const answers = new ResponseDecoder(method.response);
    const call = this.#client.makeBidiStreamRequest(
      method.path,
      (value: Q) => encode(method.request, value),
      answers.decode,
      buildMetadata(sending),
      buildCallOptions(sending),
    );
    this.#streams.add(call);
    call.once('status', () => this.#streams.delete(call));
    return answers.listenTo(call);
  }

  /** Keeps grpc-js connecting, and updates `ready` at each change of state. */
  #follow(): void {
    if (this.#closed) return;
    const channel = this.#client.getChannel();
    const state = channel.getConnectivityState(true);
    const ready = state === connectivityState.READY;
    if (ready && !this.#ready) {
      this.#connection++;
      this.#onConnection?.();
      this.#hasEpoch = false;
      this.succeeded();
    }
    const isRefused = state === connectivityState.TRANSIENT_FAILURE;
    const changed = ready !== this.#ready || isRefused;
    this.#hasFailedToConnect ||= isRefused;
    this.#ready = ready;
    if (changed) this.#onChange(this);
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#follow());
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

  /** Listens for the call's response metadata. */
  listenTo<C extends { on(event: 'metadata', listener: (metadata: Metadata) => void): unknown }>(call: C): C {
    call.on('metadata', (metadata) => {
      this.#epoch = metadata.get(EPOCH_METADATA)[0]?.toString();
    });
    return call;
  }

  get hasEpoch(): boolean {
    return this.#epoch !== undefined;
  }

  readonly decode = (bytes: Buffer): A => this.#withEpoch(this.#codec.read(plain(bytes)));

  /** Rejects with a `CallFailure`. */
  async decodeInSlices(bytes: Buffer, clock: Clock, caller: Caller | undefined): Promise<A> {
    try {
      const steps: Steps<A> | undefined =
        bytes.length < LONG_RESPONSE_BYTES ? undefined : this.#codec.readInSteps?.(plain(bytes));
      if (steps === undefined) return this.decode(bytes);
      caller?.hold?.(bytes.length);
      const charged = whileWanted(steps, caller, bytes.length, canceled);
      return this.#withEpoch(await getScheduler(clock).run(charged, caller));
    } catch (thrown) {
      if (thrown instanceof CallFailure) throw thrown;
      throw new CallFailure(
        GrpcCode.INTERNAL,
        `the response cannot be decoded: ${(thrown as Error).message}`,
      );
    }
  }

  #withEpoch(answer: A): A {
    const { header } = answer as { header?: ResponseHeader };
    if (this.#epoch === undefined || header === undefined) return answer;
    return { ...answer, header: { ...header, epoch: this.#epoch } };
  }
}

/** Byte fields are slices of the input, and callers expect plain Uint8Arrays, not Buffers. */
const plain = (bytes: Buffer) => new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);

function buildMetadata({
  token = '',
  impersonate,
  requireLeader,
  calls,
  epoch = ANY_EPOCH,
}: Sending): Metadata {
  const metadata = new Metadata();
  metadata.set('client-api-version', CLIENT_API_VERSION);
  metadata.set(EPOCH_METADATA, epoch);
  if (impersonate !== undefined) {
    metadata.set(IMPERSONATE_METADATA, encodeURIComponent(impersonate));
    metadata.set('token', IMPERSONATE_METADATA + token);
  } else if (token !== '') metadata.set('token', token);
  if (requireLeader) metadata.set('hasleader', 'true');
  if (calls === false) metadata.set('muster-calls', 'false');
  return metadata;
}

function buildCallOptions({ timeoutMs }: Sending): GrpcCallOptions {
  return timeoutMs === undefined ? {} : { deadline: Date.now() + Math.min(timeoutMs, TIMEOUT_MS_MAX) };
}

function buildChannelOptions(settings: ChannelSettings): ChannelOptions {
  const { keepaliveTimeMs = CLIENT_LIMITS.keepaliveTimeMs } = settings;
  const { keepaliveTimeoutMs = CLIENT_LIMITS.keepaliveTimeoutMs } = settings;
  const serverName = settings.tls?.serverName;
  const pings = keepaliveTimeMs > 0;
  return {
    'grpc.max_receive_message_length': -1,
    'grpc.max_send_message_length': -1,
    'grpc.keepalive_time_ms': pings ? keepaliveTimeMs : NEVER_MS,
    ...(pings ? { 'grpc.keepalive_timeout_ms': keepaliveTimeoutMs } : {}),
    'grpc.initial_reconnect_backoff_ms': CLIENT_LIMITS.reconnectFirstMs,
    'grpc.max_reconnect_backoff_ms': CLIENT_LIMITS.reconnectMaxMs,
    'grpc.enable_retries': 0,
    'grpc.enable_http_proxy': 0,
    'grpc.service_config_disable_resolution': 1,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_channelz': 0,
    ...(serverName === undefined
      ? {}
      : { 'grpc.ssl_target_name_override': serverName, 'grpc.default_authority': serverName }),
  };
}
