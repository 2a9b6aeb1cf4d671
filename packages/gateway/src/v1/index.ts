/** `/v1`: Muster's own REST API and watch protocol, built on `EtcdApi` alone. */
import type { IncomingMessage } from 'node:http';
import type { GoawayReason } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import type { Catalog, ServiceCache } from '@muster/registry';
import type { Hono } from 'hono';
import type { WebSocket } from 'ws';
import { headerMap } from '../http/reply.ts';
import { ClusterWatch } from './context/cluster-state.ts';
import { StatusSampler } from './context/cluster-status.ts';
import { V1Context, type V1Deps } from './context/context.ts';
import { withObservedWatches } from './observers/grpc-observers.ts';
import { Observers } from './observers/observers.ts';
import { PeerObservers, peerQueryHandler } from './observers/peer-observers.ts';
import { loadDocument, type OpenApiDocument } from './openapi/document.ts';
import { requireQueryKey } from './params/keys.ts';
import { createToken, login } from './routes/auth.ts';
import { listCalls } from './routes/calls.ts';
import { getClusterStatus, getStatus, listMembers } from './routes/cluster.ts';
import { HISTORY_HANDLERS } from './routes/history.ts';
import { deleteKey, getEntry, getKey, putEntry, putKey } from './routes/kv.ts';
import { deleteKeys, listKeys } from './routes/kv-prefix.ts';
import { LEASE_HANDLERS } from './routes/leases.ts';
import { ObserversRoute } from './routes/observers.ts';
import { listPrometheusTargets } from './routes/prometheus.ts';
import { SERVICE_HANDLERS } from './routes/services.ts';
import { batch, txn } from './routes/txn.ts';
import { type Handlers, V1Router } from './routing/router.ts';
import { RenewalBatcher } from './watch/renewal-batcher.ts';
import { WatchGateway } from './watch/watch-gateway.ts';

export type { V1Deps } from './context/context.ts';

export type V1 = {
  /** The routes have full paths (`/v1/…`, `/openapi.json`). `v1Handler` runs the request checks before it calls them. */
  readonly app: Hono;
  /** Takes over a WebSocket of `/v1/watch`. */
  acceptSocket(ws: WebSocket, request: IncomingMessage): void;
  readonly document: OpenApiDocument;
  readonly catalog: Catalog;
  /** The adapters read from this. Close it when they have stopped. */
  readonly services: ServiceCache;
  /** Counts the adapters' long polls with those of `/v1`, and has `drain` answer them. */
  readonly longPolls: Pick<V1Context, 'takeStream' | 'onRelease'>;
  /** Answers a question that another member's gateway sent with `V1Deps.askOthers`. */
  answerMember(question: Uint8Array): Promise<Uint8Array | undefined>;
  /** Call this when callers may have lost a member without this gateway seeing it. Drains then wait for their return. */
  expectCallers(): void;
  /** Enters a caller that another protocol serves, so that drains wait for it. */
  readonly addObserver: Observers['add'];
  /** The API for the gRPC server. Drains report its watches of services as callers that they cannot know. */
  readonly grpcApi: EtcdApi;
  /** `streams` includes long polls. */
  stats(): { readonly sockets: number; readonly streams: number };
  /**
   * Answers long polls at once, sends `goaway` to all sockets, and ends all streams, spread over `withinMs`. Resolves
   * when all are closed. New sockets and streams are refused from then on; plain requests are still served.
   */
  drain(reason?: GoawayReason, withinMs?: number): Promise<void>;
};

export function createV1(deps: V1Deps): V1 {
  const context = new V1Context(deps);
  const document = loadDocument();
  const cluster = new ClusterWatch(context, deps);
  const sampler = new StatusSampler(context, deps);
  const observers = new Observers(deps.clock, deps.limits.observers);
  const watch = new WatchGateway(context, cluster, observers, new RenewalBatcher(context, deps.rate));
  const others = deps.askOthers && new PeerObservers('observers', deps.askOthers);
  const othersCalls = deps.askOthers && new PeerObservers('calls', deps.askOthers);
  const observersRoute = new ObserversRoute(context, observers, others, deps.findUser);
  const answerObservers = peerQueryHandler(observers, context.scheduler);
  const documentHeaders = { 'content-type': 'application/json', 'cache-control': 'no-cache' };
  const router = new V1Router(context, document, {
    ...STATELESS_HANDLERS,
    listObservers: (_, request) => observersRoute.list(request),
    listCalls: (_, request) => listCalls(context, observers, othersCalls, request),
    watch: (_, request) => watch.stream(request),
    listMembers: (_, request) => listMembers(context, cluster, request),
    getClusterStatus: (_, request) => getClusterStatus(context, sampler, request),
    getDocument: () => ({ status: 200, headers: headerMap(documentHeaders), body: [document.json] }),
  });
  return {
    app: router.app,
    acceptSocket: (ws, request) => watch.accept(ws, request),
    document,
    catalog: context.catalog,
    services: context.services,
    longPolls: context,
    answerMember: (question) => sampler.answer(question) ?? answerObservers(question),
    expectCallers: () => observers.expectCallers(),
    addObserver: (...entry) => observers.add(...entry),
    grpcApi: withObservedWatches(deps.api, observers),
    stats: () => ({ sockets: watch.sockets, streams: context.streams }),
    drain: (reason = 'shutdown', withinMs) => {
      context.releaseHeld();
      return watch.drain(reason, withinMs);
    },
  };
}

/** These need nothing but the context. */
const STATELESS_HANDLERS = {
  listKeys,
  deleteKeys,
  getKey: (context, request) => getKey(context, request, request.keyInPath()),
  putKey: (context, request) => putKey(context, request, request.keyInPath()),
  deleteKey: (context, request) => deleteKey(context, request, request.keyInPath()),
  putKeyByQuery: (context, request) => putKey(context, request, requireQueryKey(request.query)),
  putKeyByPost: (context, request) => putKey(context, request, requireQueryKey(request.query)),
  deleteKeyByPost: (context, request) => deleteKey(context, request, requireQueryKey(request.query)),
  getEntry,
  putEntry,
  txn,
  batch,
  login,
  createToken,
  getStatus,
  listPrometheusTargets,
  ...HISTORY_HANDLERS,
  ...LEASE_HANDLERS,
  ...SERVICE_HANDLERS,
} satisfies Partial<Handlers>;
