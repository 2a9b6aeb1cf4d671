/** `/v1`: Muster's own REST API and watch protocol, built on `EtcdApi` alone. */
import type { IncomingMessage } from 'node:http';
import { schedulerOf } from '@muster/admission';
import { type GoawayReason, WATCH_PROTOCOL } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { type Catalog, RegistryWriter } from '@muster/registry';
import type { Hono } from 'hono';
import type { WebSocket } from 'ws';
import { headerMap, type Reply } from '../http/reply.ts';
import { ClusterWatch } from './context/cluster-state.ts';
import { V1Context, type V1Deps } from './context/context.ts';
import { withObservedWatches } from './observers/grpc-observers.ts';
import { Observers } from './observers/observers.ts';
import { PeerObservers, peerQueryHandler } from './observers/peer-observers.ts';
import { loadDocument, type OpenApiDocument } from './openapi/document.ts';
import { makeValidators, type Validators } from './openapi/validate.ts';
import { requireQueryKey } from './params/keys.ts';
import { login } from './routes/auth.ts';
import { getStatus, listMembers } from './routes/cluster.ts';
import { deleteKey, getKey, putKey } from './routes/kv.ts';
import { deleteKeys, listKeys } from './routes/kv-prefix.ts';
import {
  getLease,
  grantLease,
  keepAliveLease,
  keepAliveLeases,
  listLeases,
  revokeLease,
} from './routes/leases.ts';
import { ObserversRoute } from './routes/observers.ts';
import {
  deleteInstance,
  deleteOverride,
  findInstances,
  getInstance,
  heartbeatInstance,
  listInstances,
  listOverrides,
  listServices,
  patchInstance,
  pickInstance,
  putInstance,
} from './routes/services.ts';
import { batch, txn } from './routes/txn.ts';
import { V1Router } from './routing/router.ts';
import { RenewalBatcher } from './watch/renewal-batcher.ts';
import { WatchGateway } from './watch/watch-gateway.ts';

export type { V1Deps } from './context/context.ts';

/** A path whose upgrade requests become WebSockets. `protocols` are those the server may choose. */
export type SocketRoute = {
  readonly path: string;
  readonly protocols?: readonly string[];
  accept(ws: WebSocket, request: IncomingMessage, url: URL): void;
};

export type V1 = {
  /** The routes have full paths (`/v1/…`, `/openapi.json`). `v1Handler` checks origin and rate before it calls them. */
  readonly app: Hono;
  readonly sockets: readonly SocketRoute[];
  readonly document: OpenApiDocument;
  readonly catalog: Catalog;
  /** Answers a question that another member's gateway sent with `V1Deps.askOthers`. */
  answerMember(question: Uint8Array): Promise<Uint8Array | undefined>;
  /** Call this when callers may have lost a member without this gateway seeing it. Drains then wait for their return. */
  expectCallers(): void;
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

/** All gateways of a process share the validators. */
let checked: { readonly document: OpenApiDocument; readonly validators: Validators } | undefined;

function checkedDocument(): NonNullable<typeof checked> {
  if (checked === undefined) {
    const document = loadDocument();
    checked = { document, validators: makeValidators(document) };
  }
  return checked;
}

export function createV1(deps: V1Deps): V1 {
  const context = new V1Context(deps);
  const { document, validators } = checkedDocument();
  const cluster = new ClusterWatch(context, deps);
  const observers = new Observers(deps.clock, deps.limits.observers);
  const watch = new WatchGateway(context, cluster, observers, new RenewalBatcher(context, deps.rate));
  const others = deps.askOthers && new PeerObservers(deps.askOthers);
  const observersRoute = new ObserversRoute(context, observers, others, deps.userOf);
  const router = new V1Router(context, document, validators);
  addKv(router, context);
  addLeases(router, context);
  addServices(router, context, new RegistryWriter(context, context.catalog));
  router
    .on('listObservers', (request) => observersRoute.list(request))
    .on('watch', (request) => watch.stream(request))
    .on('listMembers', (request) => listMembers(context, cluster, request))
    .on('login', (request) => login(context, request))
    .on('getStatus', (request) => getStatus(context, request))
    .on('getDocument', () => jsonText(document.json));
  return {
    app: router.app,
    sockets: [
      {
        path: '/v1/watch',
        protocols: [WATCH_PROTOCOL],
        accept: (ws, request, url) => watch.accept(ws, request, url),
      },
    ],
    document,
    catalog: context.catalog,
    answerMember: peerQueryHandler(observers, schedulerOf(context.clock)),
    expectCallers: () => observers.expectCallers(),
    grpcApi: withObservedWatches(deps.api, observers),
    stats: () => ({ sockets: watch.sockets, streams: context.streams }),
    drain: (reason = 'shutdown', withinMs) => {
      context.releaseHeld();
      return watch.drain(reason, withinMs);
    },
  };
}

function addKv(router: V1Router, context: V1Context): void {
  router
    .on('listKeys', (request) => listKeys(context, request))
    .on('putKeyByQuery', (request) => putKey(context, request, requireQueryKey(request.query)))
    .on('deleteKeys', (request) => deleteKeys(context, request))
    .on('getKey', (request) => getKey(context, request, request.keyInPath()))
    .on('putKey', (request) => putKey(context, request, request.keyInPath()))
    .on('deleteKey', (request) => deleteKey(context, request, request.keyInPath()))
    .on('putKeyByPost', (request) => putKey(context, request, requireQueryKey(request.query)))
    .on('deleteKeyByPost', (request) => deleteKey(context, request, requireQueryKey(request.query)))
    .on('txn', (request) => txn(context, request))
    .on('batch', (request) => batch(context, request));
}

function addLeases(router: V1Router, context: V1Context): void {
  router
    .on('listLeases', (request) => listLeases(context, request))
    .on('grantLease', (request) => grantLease(context, request))
    .on('keepAliveLeases', (request) => keepAliveLeases(context, request))
    .on('getLease', (request) => getLease(context, request))
    .on('revokeLease', (request) => revokeLease(context, request))
    .on('keepAliveLease', (request) => keepAliveLease(context, request));
}

function addServices(router: V1Router, context: V1Context, registry: RegistryWriter): void {
  router
    .on('listServices', (request) => listServices(context, request))
    .on('listInstances', (request) => listInstances(context, request))
    .on('getInstance', (request) => getInstance(context, request))
    .on('putInstance', (request) => putInstance(context, registry, request))
    .on('putInstanceByPost', (request) => putInstance(context, registry, request))
    .on('patchInstance', (request) => patchInstance(context, registry, request))
    .on('deleteInstance', (request) => deleteInstance(context, registry, request))
    .on('deleteOverride', (request) => deleteOverride(context, registry, request))
    .on('findInstances', (request) => findInstances(context, request))
    .on('listOverrides', (request) => listOverrides(context, request))
    .on('heartbeatInstance', (request) => heartbeatInstance(context, registry, request))
    .on('pickInstance', (request) => pickInstance(context, request));
}

function jsonText(text: string): Reply {
  return {
    status: 200,
    headers: headerMap({ 'content-type': 'application/json', 'cache-control': 'no-cache' }),
    body: [text],
  };
}
