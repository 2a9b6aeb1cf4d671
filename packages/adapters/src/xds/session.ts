/** One stream of the aggregated discovery service, in its state-of-the-world form. */
import { fromBinary } from '@bufbuild/protobuf';
import { type ClientId, getScheduler, type RunQueue } from '@muster/admission';
import { abridged, type Steps, type Timer } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { type CallStream, GrpcStatus, invalidArgument, type StreamSession, toGrpcStatus } from '@muster/etcd';
import type { Credentials, Registry } from '@muster/registry';
import { type DiscoveryRequest, DiscoveryRequestSchema } from './gen/xds_pb.js';
import {
  ASSIGNMENT,
  buildEmptyResponse,
  buildResponse,
  buildUnreachableResponse,
  CLUSTER,
  LISTENER,
} from './resources.ts';
import { Target, type TargetHost, type Version } from './target.ts';

export type SessionHost = TargetHost & {
  /** As whom streams without a token read. */
  readonly user: Credentials | undefined;
  readonly observers: Pick<Registry['observers'], 'add'>;
  /** By token and name. */
  readonly targets: Map<string, Target>;
  readonly stats: { streams: number; nacks: number };
};

/** A name that the stream has asked for, as a resource of any type. */
type Watch = {
  readonly target: Target;
  /** It has been sent the cluster. */
  hasCluster?: boolean;
  /** The client is known to have no endpoints, not even from an earlier stream. */
  isBlank?: boolean | undefined;
  sent?: Version | undefined;
  /** The last assignment that the client has acknowledged. */
  accepted?: Version | undefined;
  /** Until the client has answered, it is sent no newer version. */
  isUnanswered?: boolean;
  leave?: ((isLost: boolean) => void) | undefined;
};

/** The most names of one type on a stream, and the most assignments that wait for its answer. */
export const NAMES_MAX = 1000;
/** The memory of a name of one type besides its text, and how often that is kept. */
const NAME_BYTES = 512;
const NAME_COPIES = 8;
/** A stream that cannot be served is ended after this time, in which an election ends or grpc-js adds other names. */
const PATIENCE_MS = 2000;
/** A new stream is ended sooner if the store is away, so that its client tries its next server. */
const FAIL_FAST_MS = 400;

export class AdsSession implements StreamSession<Uint8Array> {
  ready = true;
  readonly #host: SessionHost;
  readonly #stream: CallStream<Buffer>;
  readonly #clientId: ClientId;
  readonly #queue: RunQueue;
  readonly #observer: { client: string; readonly address: string };
  readonly #names = new Map([LISTENER, CLUSTER, ASSIGNMENT].map((type) => [type, new Set<string>()]));
  readonly #watches = new Map<string, Watch>();
  /** The types of which the client has asked for a name since their last response. */
  readonly #owed = new Set<string>();
  /** By nonce, in the order in which they were sent. */
  readonly #unanswered = new Map<string, { readonly watch: Watch; readonly version: Version }>();
  #hasAskedForAssignments = false;
  #isJava = false;
  #hasResponded = false;
  #isFull = false;
  #isClosed = false;
  #withdrawFlush: (() => void) | undefined;
  #timer: Timer | undefined;

  constructor(host: SessionHost, stream: CallStream<Buffer>) {
    this.#host = host;
    this.#stream = stream;
    this.#clientId = stream.options.caller ?? { connection: stream };
    this.#queue = getScheduler(host.clock).queues.feed;
    this.#observer = { client: '', address: stream.options.source ?? '' };
    host.stats.streams++;
  }

  message(bytes: Uint8Array): void {
    const request = decode(bytes);
    const added = this.#take(request);
    const mayHaveEndpoints = !this.#hasAskedForAssignments && request.versionInfo !== '';
    this.#hasAskedForAssignments ||= request.typeUrl === ASSIGNMENT;
    if (added.length === 0) return this.#wake();
    const pending = this.#queue.advance(
      this.#clientId,
      this.#subscribe(request.typeUrl, added, mayHaveEndpoints),
    );
    if (pending === undefined) return;
    this.ready = false;
    const resume = () => {
      this.ready = true;
      this.#stream.resumeInput();
    };
    pending.then(resume, (error) => this.#stream.end(toGrpcStatus(error)));
  }

  /** Nothing can be acknowledged any more. */
  inputEnded(): void {
    if (this.ready) this.#stream.end();
  }

  room(): void {
    this.#isFull = false;
    this.#wake();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#host.stats.streams--;
    this.#withdrawFlush?.();
    if (this.#timer) this.#host.clock.cancel(this.#timer);
    for (const [name, watch] of this.#watches) {
      watch.leave?.(true);
      this.#unwatch(name, watch);
    }
  }

  /** Returns the names that the request adds. */
  #take(request: DiscoveryRequest): string[] {
    const { typeUrl, resourceNames, node, errorDetail } = request;
    this.#observer.client ||= abridged(node?.id ?? '', 128);
    this.#isJava ||= node?.userAgentName === 'gRPC Java';
    const before = this.#names.get(typeUrl);
    if (before === undefined) {
      const text = 'an xDS client asks for a type that is not served: Muster serves only gRPC clients';
      this.#host.warn({ ...this.#observer, type: abridged(typeUrl, 256) }, text);
      return [];
    }
    if (errorDetail) {
      this.#host.stats.nacks++;
      const fields = { ...this.#observer, type: typeUrl, error: abridged(errorDetail.message) };
      this.#host.warn(fields, 'an xDS client has rejected an update, and keeps what it had');
    }
    if (typeUrl === ASSIGNMENT) this.#settle(request);
    const names = new Set(resourceNames);
    if (names.size > NAMES_MAX) {
      const text = `a stream may follow ${NAMES_MAX} targets, not ${names.size}: close the channels that are not used`;
      throw new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, text);
    }
    this.#names.set(typeUrl, names);
    for (const name of before) if (!names.has(name)) this.#unsubscribe(typeUrl, name);
    const all = [...this.#names.values()].flatMap((some) => [...some]);
    const held = all.reduce((sum, name) => sum + NAME_BYTES + NAME_COPIES * name.length, 0);
    return this.#stream.retain(held) ? [...names].filter((name) => !before.has(name)) : [];
  }

  *#subscribe(typeUrl: string, names: readonly string[], mayHaveEndpoints: boolean): Steps<void> {
    for (const name of names) {
      if (this.#isClosed) return;
      const watch = this.#watches.get(name) ?? this.#watch(name);
      // A client that comes back asks for all it has at once, and says which version. A new one waits for the cluster.
      if (typeUrl === ASSIGNMENT) watch.isBlank = watch.hasCluster === true && !mayHaveEndpoints;
      yield;
    }
    this.#owed.add(typeUrl);
    this.#wake();
  }

  /** A client may answer only the last of several responses, and its answer then holds for all of them. */
  #settle({ responseNonce, errorDetail }: DiscoveryRequest): void {
    for (const [nonce, { watch, version }] of this.#unanswered) {
      if (!this.#unanswered.has(responseNonce)) return;
      this.#unanswered.delete(nonce);
      if (watch.sent !== version) continue;
      watch.isUnanswered = false;
      if (errorDetail === undefined && version.revision !== undefined) watch.accepted = version;
    }
  }

  #toKey(name: string): string {
    return JSON.stringify([this.#stream.options.token, name]);
  }

  #watch(name: string): Watch {
    const { targets, user } = this.#host;
    const { token, source } = this.#stream.options;
    const key = this.#toKey(name);
    const target = targets.get(key) ?? new Target(this.#host, name, token ? { token } : user);
    targets.set(key, target);
    target.listeners.add(this.#wake);
    const watch = { target };
    this.#watches.set(name, watch);
    target.follow(this.#clientId, source);
    return watch;
  }

  #unsubscribe(typeUrl: string, name: string): void {
    const watch = this.#watches.get(name);
    if (watch === undefined) return;
    if (typeUrl === ASSIGNMENT) {
      watch.leave?.(false);
      this.#watches.set(name, { target: watch.target });
    }
    if (![...this.#names.values()].some((names) => names.has(name))) this.#unwatch(name, watch);
  }

  #unwatch(name: string, { target }: Watch): void {
    this.#watches.delete(name);
    target.listeners.delete(this.#wake);
    if (target.listeners.size > 0) return;
    target.close();
    this.#host.targets.delete(this.#toKey(name));
  }

  readonly #wake = (): void => {
    if (this.#isClosed) return;
    this.#withdrawFlush ??= this.#queue.enqueue(this.#clientId, () => {
      this.#withdrawFlush = undefined;
      // A request that is being taken wakes the session again.
      if (this.ready) this.#flush();
    });
  };

  #flush(): void {
    const targets = [...this.#watches.values()].map(({ target }) => target);
    if (targets.some((target) => target.failure)) {
      const isAway =
        !this.#hasResponded && targets.every((one) => one.failure?.code === GrpcCode.UNAVAILABLE);
      this.#timer ??= this.#host.clock.schedule(isAway ? FAIL_FAST_MS : PATIENCE_MS, () => this.#recheck());
    }
    // Clients back off, show the reason and try their next server only if a stream ends without any response.
    this.#hasResponded ||= targets.some((target) => target.latest && !isFatal(target.failure));
    if (!this.#hasResponded) return;
    for (const [typeUrl, kind] of [
      [LISTENER, 'listener'],
      [CLUSTER, 'cluster'],
    ] as const) {
      if (this.#isFull || !this.#owed.delete(typeUrl)) continue;
      // A response that lacks a name would withdraw it.
      const watches = this.#listWatches(typeUrl);
      const values = watches.map(({ target }) => target[kind]);
      if (typeUrl === CLUSTER) for (const watch of watches) watch.hasCluster = true;
      this.#send(buildResponse(typeUrl, values).frame);
    }
    for (const watch of this.#listWatches(ASSIGNMENT)) if (!this.#isClosed) this.#offer(watch);
  }

  #listWatches(typeUrl: string): Watch[] {
    return [...(this.#names.get(typeUrl) ?? [])].flatMap((name) => this.#watches.get(name) ?? []);
  }

  #offer(watch: Watch): void {
    const { target } = watch;
    if (target.latest === undefined) return;
    const { version } = target.latest;
    // Only a client that may read the service can hold up its drains.
    if (version.revision !== undefined && target.service) {
      const seen = () => target.seenWith(watch.accepted);
      const { token } = this.#stream.options;
      watch.leave ??= this.#host.observers.add({ ...target.service, token }, this.#observer, seen);
    } else {
      watch.leave?.(true);
      watch.leave = undefined;
    }
    const mustWait = this.#isFull || watch.isUnanswered || this.#unanswered.size >= NAMES_MAX;
    if (mustWait || watch.sent === version) return;
    watch.sent = version;
    watch.isUnanswered = true;
    watch.isBlank &&= version.revision === undefined;
    // Without an assignment, the calls of a forbidden target would wait for 15 s, or in grpc-js until their deadline.
    const isDenied = watch.isBlank && target.failure?.code === GrpcCode.PERMISSION_DENIED;
    const usual = this.#isJava && target.isEmpty ? buildUnreachableResponse(target.name) : target.latest;
    const { nonce, frame } = isDenied ? buildEmptyResponse(target.name) : usual;
    this.#unanswered.set(nonce, { watch, version });
    this.#send(frame);
  }

  #send(frame: Buffer): void {
    this.#isFull = !this.#stream.send(frame);
  }

  /** Ends a stream whose credentials are invalid, or none of whose names can be answered. */
  #recheck(): void {
    this.#timer = undefined;
    const targets = [...this.#watches.values()].map(({ target }) => target);
    for (const target of targets) target.follow(this.#clientId, this.#stream.options.source);
    const failures = targets.map((target) => target.failure);
    const fatal =
      failures.find((status) => status?.code === GrpcCode.UNAUTHENTICATED) ??
      (failures.every(isFatal) ? failures[0] : undefined);
    if (fatal) this.#stream.end(fatal);
    else this.#wake();
  }
}

/** A missing permission concerns one name. The other failures are likely to hold for any name that the client adds. */
const isFatal = (status: GrpcStatus | undefined): boolean =>
  status !== undefined && status.code !== GrpcCode.PERMISSION_DENIED;

function decode(bytes: Uint8Array): DiscoveryRequest {
  try {
    return fromBinary(DiscoveryRequestSchema, bytes, { readUnknownFields: false });
  } catch (error) {
    throw invalidArgument(`expected a DiscoveryRequest of xDS version 3: ${(error as Error).message}`);
  }
}
