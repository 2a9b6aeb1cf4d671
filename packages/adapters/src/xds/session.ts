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
  encodeCluster,
  encodeListener,
  LISTENER,
  mergeResponses,
  ROUTES,
  type XdsResponse,
} from './resources.ts';
import { type Branch, SentRoutes } from './routes.ts';
import { type AssignmentVersion, isFatal, type TargetHost, XdsTarget } from './target.ts';
import { ENVOY_NAMES_MAX, readSettings, type Settings, Wildcard } from './wildcard.ts';

export type SessionHost = TargetHost & {
  /** As whom streams without a token read. */
  readonly user: Credentials | undefined;
  /** Returns the token for a certificate's common name, if that is a user. */
  readonly findCertificate?: ((name: string) => string | undefined) | undefined;
  readonly observers: Pick<Registry['observers'], 'add'>;
  /** By token and name. */
  readonly targets: Map<string, XdsTarget>;
  readonly stats: { streams: number; nacks: number };
};

/** A name that the stream has asked for, as a resource of any type. */
type Watch = {
  readonly target: XdsTarget;
  /** It has been sent the cluster. */
  hasCluster?: boolean;
  /** The branches that calls take in the last listener that it was sent. */
  active?: readonly Branch[];
  /** The same with those that no call takes yet. */
  listed?: readonly Branch[];
  /** The client is known to have no endpoints, not even from an earlier stream. */
  isBlank?: boolean | undefined;
  sent?: AssignmentVersion | undefined;
  /** The last assignment that the client has acknowledged. */
  accepted?: AssignmentVersion | undefined;
  /** Until the client has answered, it is sent no newer version. */
  isUnanswered?: boolean;
  leave?: ((isLost: boolean) => void) | undefined;
};

/** An assignment that waits for the client's answer. */
type Offer = { readonly watch: Watch; readonly version: AssignmentVersion };

/** The most names of one type on a stream, and the most responses that wait for its answer. */
export const NAMES_MAX = 1000;
/** The memory of a name of one type besides its text, and how often that is kept. */
const NAME_BYTES = 512;
const NAME_COPIES = 8;
/** A stream that cannot be served is ended after this time, in which an election ends or grpc-js adds other names. */
const PATIENCE_MS = 2000;
/** A new stream is ended sooner if the store is away, so that its client tries its next server. */
const FAIL_FAST_MS = 400;
/** Envoy answers each response with all its names, so it gets many assignments in one, until that has this size. */
const BATCH_BYTES = 256 * 1024;
/** An exchange with Envoy costs in proportion to its targets. The next one waits this long for each of them. */
const REST_MS_PER_TARGET = 0.1;

export class AdsSession implements StreamSession<Uint8Array> {
  ready = true;
  readonly #host: SessionHost;
  readonly #token: string | undefined;
  readonly #stream: CallStream<Buffer>;
  readonly #clientId: ClientId;
  readonly #queue: RunQueue;
  readonly #observer: { client: string; readonly address: string };
  readonly #names = new Map([LISTENER, CLUSTER, ASSIGNMENT].map((type) => [type, new Set<string>()]));
  readonly #watches = new Map<string, Watch>();
  /** The names that may need something. Only these are looked at, since Envoy has thousands. */
  readonly #due = new Set<string>();
  /** The types of which the client has asked for a name since their last response. */
  readonly #owed = new Set<string>();
  /** By nonce, in the order in which they were sent. */
  readonly #unanswered = new Map<string, readonly Offer[]>();
  readonly #routes = new SentRoutes();
  #areRoutesOutdated = false;
  #hasAskedForAssignments = false;
  #library = '';
  /** Absent if the client is not Envoy. */
  #envoy: Settings | undefined;
  #wildcard: Wildcard | undefined;
  #batches = 0;
  #restUntilMs = 0;
  #hasResponded = false;
  #isFull = false;
  #isClosed = false;
  #withdrawFlush: (() => void) | undefined;
  #timer: Timer | undefined;

  constructor(host: SessionHost, stream: CallStream<Buffer>) {
    this.#host = host;
    this.#stream = stream;
    const { token, certificateName } = stream.options;
    this.#token = token || (certificateName && host.findCertificate?.(certificateName)) || undefined;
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
    this.#wildcard?.close();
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
    this.#library ||= abridged(node?.userAgentName ?? '', 128);
    if (node?.userAgentName === 'envoy') this.#envoy ??= readSettings(node);
    if (!this.#names.has(typeUrl) && !(this.#envoy && typeUrl === ROUTES)) {
      const text =
        'an xDS client asks for a type that is not served: Muster serves only gRPC clients and Envoy';
      this.#host.warn({ ...this.#observer, type: abridged(typeUrl, 256) }, text);
      return [];
    }
    if (errorDetail) {
      this.#host.stats.nacks++;
      const fields = { ...this.#observer, type: typeUrl, error: abridged(errorDetail.message) };
      this.#host.warn(fields, 'an xDS client has rejected an update, and keeps what it had');
    }
    if (typeUrl === (this.#envoy ? ROUTES : LISTENER)) this.#routes.settle(request);
    if (typeUrl === ASSIGNMENT) this.#settle(request);
    else if (this.#envoy) {
      (this.#wildcard ??= this.#openWildcard(this.#envoy)).take(request);
      return [];
    }
    const names = new Set(resourceNames);
    const most = this.#envoy ? ENVOY_NAMES_MAX : NAMES_MAX;
    if (names.size > most) {
      const text = `a stream may follow ${most} targets, not ${names.size}: close the channels that are not used`;
      throw new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, text);
    }
    return this.#replaceNames(typeUrl, names);
  }

  /** Returns the names that are new. */
  #replaceNames(typeUrl: string, names: Set<string>): string[] {
    const before = this.#names.get(typeUrl) as Set<string>;
    const added = [...names].filter((name) => !before.has(name));
    if (added.length === 0 && names.size === before.size) return [];
    this.#names.set(typeUrl, names);
    for (const name of before) if (!names.has(name)) this.#unsubscribe(typeUrl, name);
    const all = [...this.#names.values()].flatMap((some) => [...some]);
    const held = all.reduce((sum, name) => sum + NAME_BYTES + NAME_COPIES * name.length, 0);
    return this.#stream.retain(held) ? added : [];
  }

  #openWildcard(settings: Settings): Wildcard {
    const token = this.#token;
    const { source } = this.#stream.options;
    const follow = (names: readonly string[]) => {
      const added = this.#replaceNames(CLUSTER, new Set(names));
      const pending = this.#queue.advance(this.#clientId, this.#subscribe(CLUSTER, added, false));
      return pending?.catch((error) => this.#stream.end(toGrpcStatus(error)));
    };
    return new Wildcard(this.#host, settings, {
      credentials: token ? { token } : this.#host.user,
      source,
      listAssignments: () => this.#names.get(ASSIGNMENT) as Set<string>,
      findTarget: (name) => this.#watches.get(name)?.target,
      hasEndpoints: this.#hasEndpoints,
      routes: this.#routes,
      follow,
      send: (frame) => this.#send(frame),
      end: (status) => this.#stream.end(status),
    });
  }

  *#subscribe(typeUrl: string, names: readonly string[], mayHaveEndpoints: boolean): Steps<void> {
    for (const name of names) {
      if (this.#isClosed) return;
      const watch = this.#watches.get(name) ?? this.#watch(name);
      // A client that comes back asks for all it has at once, and says which version. A new one waits for the cluster.
      if (typeUrl === ASSIGNMENT) watch.isBlank = watch.hasCluster === true && !mayHaveEndpoints;
      this.#due.add(name);
      yield;
    }
    this.#owed.add(typeUrl);
    this.#wake();
  }

  /** A client may answer only the last of several responses, and its answer then holds for all of them. */
  #settle({ responseNonce, errorDetail }: DiscoveryRequest): void {
    for (const [nonce, offers] of this.#unanswered) {
      if (!this.#unanswered.has(responseNonce)) return;
      this.#unanswered.delete(nonce);
      for (const { watch, version } of offers) {
        if (watch.sent !== version) continue;
        watch.isUnanswered = false;
        if (errorDetail === undefined && version.revision !== undefined) watch.accepted = version;
      }
    }
  }

  #toKey(name: string): string {
    return JSON.stringify([this.#token, name]);
  }

  #watch(name: string): Watch {
    const { targets, user } = this.#host;
    const token = this.#token;
    const { source } = this.#stream.options;
    const key = this.#toKey(name);
    const target = targets.getOrInsertComputed(
      key,
      () => new XdsTarget(this.#host, name, token ? { token } : user),
    );
    target.listeners.add(this.#onVersion);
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
    this.#due.delete(name);
    target.listeners.delete(this.#onVersion);
    if (target.listeners.size > 0) return;
    target.close();
    this.#host.targets.delete(this.#toKey(name));
  }

  readonly #onVersion = (name: string): void => {
    this.#due.add(name);
    this.#wake();
  };

  readonly #wake = (): void => {
    if (this.#isClosed || this.#withdrawFlush) return;
    const { clock } = this.#host;
    if (clock.nowMs() < this.#restUntilMs) {
      const timer = clock.schedule(this.#restUntilMs - clock.nowMs(), () => {
        this.#withdrawFlush = undefined;
        this.#restUntilMs = 0;
        this.#wake();
      });
      this.#withdrawFlush = () => clock.cancel(timer);
      return;
    }
    this.#withdrawFlush = this.#queue.enqueue(this.#clientId, () => {
      this.#withdrawFlush = undefined;
      // A request that is being taken wakes the session again.
      if (this.ready) this.#flush();
    });
  };

  #flush(): void {
    const targets = [...this.#due].map((name) => (this.#watches.get(name) as Watch).target);
    if (targets.some((target) => target.failure)) {
      const isAway =
        !this.#hasResponded && targets.every((target) => target.failure?.code === GrpcCode.UNAVAILABLE);
      this.#timer ??= this.#host.clock.schedule(isAway ? FAIL_FAST_MS : PATIENCE_MS, () => this.#recheck());
    }
    // Clients back off, show the reason and try their next server only if a stream ends without any response.
    this.#hasResponded ||= targets.some((target) => target.latest && !isFatal(target.failure));
    if (this.#envoy) return this.#flushEnvoy(targets);
    if (!this.#hasResponded) return;
    const listeners = this.#names.get(LISTENER) as Set<string>;
    if (targets.some(({ name, branches }) => listeners.has(name) && !this.#routes.isSent(name, branches)))
      this.#areRoutesOutdated = true;
    // A response of either type that lacks a name would withdraw it.
    if (!this.#isFull && (this.#owed.has(LISTENER) || this.#areRoutesOutdated)) this.#sendListeners();
    if (!this.#isFull && this.#owed.delete(CLUSTER)) {
      const watches = this.#listWatches(CLUSTER);
      for (const watch of watches) watch.hasCluster = true;
      const clusters = watches.map(({ target: { name } }) => encodeCluster(name, this.#toAssignment(name)));
      this.#send(buildResponse(CLUSTER, clusters).frame);
    }
    for (const [watch, response] of this.#takeDue()) this.#sendOffers(response, [watch]);
  }

  #sendListeners(): void {
    const watches = this.#listWatches(LISTENER);
    // A client that comes back would lose the routes of a target that has not been read yet.
    if (watches.some(({ target }) => target.isLoading)) return;
    const table = new Map<string, readonly Branch[]>();
    this.#areRoutesOutdated = false;
    const values = watches.map((watch) => {
      const { name, branches, listener } = watch.target;
      // grpc-go 1.83.2 fails the calls that take a route in the moment in which its cluster is added. It adds all at once.
      const isNew = ({ label }: Branch) => watch.active?.every((branch) => branch.label !== label);
      for (const { label } of branches)
        if (watch.listed?.every((branch) => branch.label !== label)) this.#offerAgain(label + name);
      watch.listed = branches;
      const pending = this.#hasBranches(watch.target) ? [] : branches.filter(isNew);
      watch.active = pending.length > 0 ? branches.filter((branch) => !pending.includes(branch)) : branches;
      if (branches.length > 0) table.set(name, watch.active);
      this.#areRoutesOutdated ||= pending.length > 0;
      return pending.length > 0 ? encodeListener(name, watch.active, pending) : listener;
    });
    const { nonce, frame } = buildResponse(LISTENER, values);
    if (this.#owed.delete(LISTENER) || nonce !== this.#routes.nonce) this.#send(frame);
    this.#routes.note(nonce, table);
  }

  /** A client may be dropping the cluster of a route that has just come back, so only a new answer shows that it has it. */
  #offerAgain(name: string): void {
    const watch = this.#watches.get(this.#toAssignment(name));
    if (watch === undefined) return;
    watch.sent = undefined;
    watch.accepted = undefined;
    watch.isUnanswered = false;
    this.#due.add(watch.target.name);
  }

  /** Whether the client has accepted an assignment. */
  readonly #hasEndpoints = (name: string): boolean => this.#watches.get(name)?.accepted !== undefined;

  /**
   * Whether the client follows a target's present routes. gRPC acknowledges routes, and then assignments, without applying
   * them until it has the assignment of every branch.
   */
  #hasRoutes(target: XdsTarget): boolean {
    const { name, branches } = target;
    if (this.#envoy) return !this.#wildcard?.hasRoutesFor(name) || this.#routes.isAccepted(name, branches);
    if (!this.#names.get(LISTENER)?.has(name)) return true;
    return this.#hasBranches(target) && this.#routes.isAccepted(name, branches);
  }

  /** Names a cluster's assignment. grpc-js 1.14 gets no ring hash, under which it can miss that a connection is ready. */
  #toAssignment = (name: string) => (this.#library.includes('Node') ? name.replace(/^ring~/, '') : name);

  #hasBranches({ name, branches }: XdsTarget): boolean {
    return branches.every(({ label }) => this.#hasEndpoints(this.#toAssignment(label + name)));
  }

  #flushEnvoy(due: readonly XdsTarget[]): void {
    this.#restUntilMs = this.#host.clock.nowMs() + this.#watches.size * REST_MS_PER_TARGET;
    if (this.#isFull) return;
    for (const name of this.#wildcard?.flush(due) ?? []) {
      const watch = this.#watches.get(name);
      if (watch === undefined) continue;
      watch.sent = undefined;
      watch.isUnanswered = false;
      this.#due.add(name);
    }
    if (!this.#hasResponded) return;
    const batch = new Map<Watch, XdsResponse>();
    let bytes = 0;
    const sendBatch = () => {
      this.#sendOffers(mergeResponses([...batch.values()], `${++this.#batches}`), [...batch.keys()]);
      batch.clear();
      bytes = 0;
    };
    for (const [watch, response] of this.#takeDue()) {
      batch.set(watch, response);
      bytes += response.frame.length;
      if (bytes >= BATCH_BYTES) sendBatch();
    }
    if (batch.size > 0) sendBatch();
  }

  #listWatches(typeUrl: string): Watch[] {
    return [...(this.#names.get(typeUrl) ?? [])].flatMap((name) => this.#watches.get(name) ?? []);
  }

  /** Yields the assignments to send. A name stays due while it has no valid assignment, or its newest is unsent. */
  *#takeDue(): Generator<readonly [Watch, XdsResponse]> {
    for (const name of this.#due) {
      const watch = this.#watches.get(name) as Watch;
      const isAsked = this.#names.get(ASSIGNMENT)?.has(name);
      const response = isAsked ? this.#offer(watch) : undefined;
      const { latest, failure } = watch.target;
      if (latest && !failure && (!isAsked || watch.sent === latest.version)) this.#due.delete(name);
      if (response) yield [watch, response];
    }
  }

  /** Returns the assignment if it can be sent now, which the caller must then do. */
  #offer(watch: Watch): XdsResponse | undefined {
    const { target } = watch;
    if (target.latest === undefined) return undefined;
    const { version } = target.latest;
    // Only a client that may read the service can hold up its drains.
    if (version.revision !== undefined && target.service) {
      const seen = () => (this.#hasRoutes(target) ? target.seenWith(watch.accepted) : 0);
      watch.leave ??= this.#host.observers.add(
        { ...target.service, token: this.#token, credentials: this.#host.user },
        this.#observer,
        seen,
      );
    } else {
      watch.leave?.(true);
      watch.leave = undefined;
    }
    const mustWait = this.#isFull || watch.isUnanswered || this.#unanswered.size >= NAMES_MAX;
    if (mustWait || watch.sent === version) return undefined;
    watch.sent = version;
    watch.isUnanswered = true;
    watch.isBlank &&= version.revision === undefined;
    // Without an assignment, the calls of a forbidden target would wait for 15 s, or in grpc-js until their deadline.
    const isDenied = watch.isBlank && target.failure?.code === GrpcCode.PERMISSION_DENIED;
    if (this.#library === 'gRPC Java' && target.isEmpty) return buildUnreachableResponse(target.name);
    return isDenied ? buildEmptyResponse(target.name) : target.latest;
  }

  #sendOffers({ nonce, frame }: XdsResponse, watches: readonly Watch[]): void {
    this.#unanswered.set(
      nonce,
      watches.map((watch) => ({ watch, version: watch.sent as AssignmentVersion })),
    );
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

function decode(bytes: Uint8Array): DiscoveryRequest {
  try {
    return fromBinary(DiscoveryRequestSchema, bytes, { readUnknownFields: false });
  } catch (error) {
    throw invalidArgument(`expected a DiscoveryRequest of xDS version 3: ${(error as Error).message}`);
  }
}
