/** Listens on a member's client URLs, HTTP-only URLs and metrics URLs. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { LIMITS, type MemoryBudget } from '@muster/admission';
import { isLoopback } from '@muster/contract';
import {
  ClientPort,
  ConnectionLimiter,
  type GrpcHandler,
  type HttpHandler,
  type TlsIdentity,
} from '@muster/http-server';
import type { Config } from '../config/config.ts';

type ClientPortsOptions = {
  readonly config: Config;
  readonly http: HttpHandler;
  readonly grpc: GrpcHandler;
  readonly tls: TlsIdentity | undefined;
  readonly connectionLimiter: ConnectionLimiter;
  readonly budget?: MemoryBudget | undefined;
};

/** The paths that `--listen-metrics-urls` serves. */
const METRICS_PATH = /^\/(metrics|health|(livez|readyz)(\/[a-z_]+)?)(\?|$)/;

/** Binds every URL, or none. Throws `StartRefused`. The result's methods are those of `ClientPort`, for all of them. */
export async function openClientPorts({ config, http, grpc, ...shared }: ClientPortsOptions) {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config;
  const common = { ...shared, reusePort: config.socketReusePort, limits: config.gateway };
  const wanted = [
    { urls: listenClientUrls, http: listenClientHttpUrls.length === 0 ? http : undefined, grpc },
    { urls: listenClientHttpUrls, http, grpc: undefined },
    {
      urls: listenMetricsUrls,
      http: metricsOnly(http, config),
      grpc: undefined,
      connectionLimiter: new ConnectionLimiter(LIMITS.metricsConnections.capacity),
      priority: 'monitoring' as const,
    },
  ].filter(({ urls }) => urls.length > 0);
  const ports: ClientPort[] = [];
  try {
    for (const listener of wanted) ports.push(await ClientPort.open({ ...common, ...listener }));
  } catch (error) {
    for (const port of ports) port.destroy();
    throw error;
  }
  return {
    /** All bound addresses, beginning with those of the client URLs. */
    addresses: ports.flatMap((port) => port.addresses),
    suspend(): () => Promise<void> {
      const resumes = ports.map((port) => port.suspend());
      return async () => {
        for (const resume of resumes) await resume();
      };
    },
    async acceptBacklog(): Promise<void> {
      await Promise.all(ports.map((port) => port.acceptBacklog()));
    },
    async close(graceMs: number, lingerMs = 0): Promise<void> {
      await Promise.all(ports.map((port) => port.close(graceMs, lingerMs)));
    },
  };
}

/** It copies nothing else from `http`, because these URLs often lack the TLS that protects the store. */
function metricsOnly(http: HttpHandler, { clientTls, pages }: Config): HttpHandler {
  const isOutside = ({ socket }: IncomingMessage) =>
    (clientTls?.policy.requireCertificate === true && !(socket as TLSSocket).encrypted) ||
    (pages.loopbackOnly && socket.localAddress !== undefined && !isLoopback(socket.localAddress));
  return {
    shouldUpgrade: http.shouldUpgrade,
    request(req: IncomingMessage, res: ServerResponse) {
      // The counts name services, so a client that could not use the client port gets those of no namespace.
      if (/^\/metrics(\?|$)/.test(req.url ?? '') && isOutside(req)) req.url = '/metrics?ns=';
      if (METRICS_PATH.test(req.url ?? '')) return http.request(req, res);
      res.writeHead(404, ['Content-Type', 'text/plain; charset=utf-8', 'X-Content-Type-Options', 'nosniff']);
      res.end('404 page not found\n');
    },
    upgrade: (_, socket) => void socket.destroy(),
  };
}
