/** `/v1`: Muster's own REST API and watch protocol, built on `EtcdApi` and the `Registry`. */
import type { IncomingMessage } from 'node:http';
import type { Hono } from 'hono';
import type { WebSocket } from 'ws';
import { headerMap } from '../http/reply.ts';
import { ClusterWatch } from './context/cluster-state.ts';
import { StatusSampler } from './context/cluster-status.ts';
import { V1Context, type V1Deps } from './context/context.ts';
import { loadDocument, type OpenApiDocument } from './openapi/document.ts';
import { requireQueryKey } from './params/keys.ts';
import { createToken, getUser, listIssuers, login, logout } from './routes/auth.ts';
import { getClusterStatus, getStatus, listMembers } from './routes/cluster.ts';
import { CONFIG_HANDLERS } from './routes/configs.ts';
import { deleteKey, getEntry, getKey, putEntry, putKey } from './routes/kv.ts';
import { deleteKeys, listKeys } from './routes/kv-prefix.ts';
import { LEASE_HANDLERS } from './routes/leases.ts';
import { listPrometheusTargets } from './routes/prometheus.ts';
import { REPORT_HANDLERS } from './routes/reports.ts';
import { ROUTING_HANDLERS } from './routes/routing.ts';
import { SERVICE_HANDLERS } from './routes/services.ts';
import { batch, txn } from './routes/txn.ts';
import { createRouter, type Handlers } from './routing/router.ts';
import { RenewalBatcher } from './watch/renewal-batcher.ts';
import { WatchGateway } from './watch/watch-gateway.ts';

export type { V1Deps } from './context/context.ts';

export type V1 = {
  /** The routes have full paths (`/v1/…`, `/openapi.json`). `v1Handler` runs the request checks before it calls them. */
  readonly app: Hono;
  /** Takes over a WebSocket of `/v1/watch`. `certificate` is the token that counts until the client sends one. */
  acceptSocket(ws: WebSocket, request: IncomingMessage, certificate?: string): void;
  readonly document: OpenApiDocument;
  /** Counts the adapters' long polls with those of `/v1`, and has `drain` answer them. */
  readonly longPolls: Pick<V1Context, 'takeStream' | 'onRelease'>;
  /** Answers a question that another member's gateway sent with `V1Deps.queryPeers`. */
  answerMember(question: Uint8Array): Promise<Uint8Array | undefined>;
  /** `streams` includes long polls. */
  stats(): { readonly sockets: number; readonly streams: number };
  /**
   * Answers long polls at once, sends `goaway` to all sockets, and ends all streams, spread over `withinMs`. Resolves
   * when all are closed. New sockets and streams are refused from then on; plain requests are still served.
   */
  drain(withinMs?: number): Promise<void>;
};

export function createV1(deps: V1Deps): V1 {
  const context = new V1Context(deps);
  const document = loadDocument();
  const cluster = new ClusterWatch(context, deps);
  const sampler = new StatusSampler(context, deps);
  const watch = new WatchGateway(context, cluster, new RenewalBatcher(context, deps.rate));
  const documentHeaders = { 'content-type': 'application/json', 'cache-control': 'no-cache' };
  const app = createRouter(context, document, {
    ...STATELESS_HANDLERS,
    watch: (_, request) => watch.stream(request),
    listMembers: (_, request) => listMembers(context, cluster, request),
    getClusterStatus: (_, request) => getClusterStatus(context, sampler, request),
    logout: (_, request) => logout(context, deps, request),
    getUser: (_, request) => getUser(context, deps, request),
    listIssuers: (_, request) => listIssuers(context, deps, request),
    getDocument: () => ({ status: 200, headers: headerMap(documentHeaders), body: [document.json] }),
  });
  return {
    app,
    acceptSocket: (...args) => watch.accept(...args),
    document,
    longPolls: context,
    answerMember: (question) => sampler.answer(question) ?? deps.registry.answerMember(question),
    stats: () => ({ sockets: watch.sockets, streams: context.streams }),
    drain: (withinMs) => {
      context.releaseHeld();
      return watch.drain(withinMs);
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
  ...CONFIG_HANDLERS,
  ...REPORT_HANDLERS,
  ...ROUTING_HANDLERS,
  ...LEASE_HANDLERS,
  ...SERVICE_HANDLERS,
} satisfies Partial<Handlers>;
