/** Serves xDS to gRPC clients, so that they find the instances of `xds:///orders`, and to Envoy. See docs/guide/xds.md. */
import { LIMITS, Limiter } from '@muster/admission';
import { throttleWarnings } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { type CallStream, GrpcStatus, type StreamSession } from '@muster/etcd';
import { type GrpcRoute, GrpcServer, type GrpcServerOptions } from '@muster/etcd/grpc-server';
import { ClientPort } from '@muster/http-server';
import type { Credentials } from '@muster/registry';
import type { AdapterContext, AdapterListener } from '../shared/context.ts';
import { AdsSession, type SessionHost } from './session.ts';

export type XdsOptions = {
  readonly urls: readonly string[];
  /** As whom clients without a token read. */
  readonly user: Credentials | undefined;
  readonly findCertificate?: SessionHost['findCertificate'];
  /** The checks, limits and metrics that the server's other gRPC calls have. */
  readonly grpc: Pick<GrpcServerOptions, 'refuse' | 'admit' | 'limits' | 'health' | 'observer'>;
};

/** `stats` has the open streams, and the responses that clients have rejected so far. */
type XdsListener = AdapterListener & { readonly stats: Readonly<SessionHost['stats']> };

const SERVICE = 'envoy.service.discovery.v3.AggregatedDiscoveryService';
/** A request cannot be decoded in steps. This leaves room for a thousand long names. */
const REQUEST_BYTES = 256 * 1024;
const LOG_LINES = 5;
const LOG_PERIOD_MS = 10_000;

/** Binds every URL, or none. Throws `StartRefused` if an address is not available. */
export async function serveXds(options: XdsOptions, context: AdapterContext): Promise<XdsListener> {
  const { urls, user, findCertificate } = options;
  const { registry, clock, log, budget, tls, connectionLimiter, limits } = context;
  const warn = throttleWarnings(log, clock, LOG_LINES, LOG_PERIOD_MS);
  const stats = { streams: 0, nacks: 0 };
  const limiter = new Limiter(LIMITS.xdsTargets, clock);
  const { cache: services, observers } = registry;
  const host: SessionHost = {
    services,
    clock,
    limiter,
    warn,
    user,
    findCertificate,
    observers,
    targets: new Map(),
    stats,
  };
  const routes: GrpcRoute[] = [
    {
      type: 'stream',
      method: describeMethod('StreamAggregatedResources'),
      open: (call) => new AdsSession(host, call),
    },
    { type: 'stream', method: describeMethod('DeltaAggregatedResources'), open: refuseDelta },
  ];
  const grpcLimits = { ...options.grpc.limits, messageBytes: REQUEST_BYTES };
  const grpc = new GrpcServer({ ...options.grpc, routes, clock, budget, log, limits: grpcLimits });
  const port = await ClientPort.open({ urls, http: undefined, grpc, tls, connectionLimiter, budget, limits });
  return { addresses: port.addresses, stats, close: (graceMs) => port.close(graceMs) };
}

const describeMethod = (method: string) =>
  ({
    type: 'bidi_stream',
    service: SERVICE,
    method,
    path: `/${SERVICE}/${method}`,
    duration: 'brief',
  }) as const;

function refuseDelta(call: CallStream<Buffer>): StreamSession<Uint8Array> {
  const text = 'Muster does not serve delta xDS: use the state-of-the-world protocol, as gRPC clients do';
  const refuse = () => call.end(new GrpcStatus(GrpcCode.UNIMPLEMENTED, text));
  return { ready: true, message: refuse, inputEnded: refuse, room() {}, close() {} };
}
