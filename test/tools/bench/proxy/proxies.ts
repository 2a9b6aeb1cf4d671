/** The proxies under measurement. Each has one port for HTTP/1.1 and one for gRPC. */
import { join, resolve } from 'node:path';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { install } from '../../../support/npm.ts';
import { freePorts } from '../../../support/ports.ts';

/** These are also the names of the two services. */
export const SCHEMES = ['http', 'grpc'] as const;
type Scheme = (typeof SCHEMES)[number];
export type Ports = Readonly<Record<Scheme, number>>;

export type RunningProxy = AsyncDisposable & {
  readonly name: string;
  readonly ports: Ports;
  readonly pid: number;
};

async function start(name: string, spawn: (ports: Ports) => Child): Promise<RunningProxy> {
  const [http, grpc] = (await freePorts(2)) as [number, number];
  const ports = { http, grpc };
  const child = spawn(ports);
  await child.ready(async () => (await fetch(`http://127.0.0.1:${http}/`)).json(), 60_000);

  return {
    name,
    ports,
    pid: child.process.pid as number,
    async [Symbol.asyncDispose]() {
      await child.stop('SIGKILL');
    },
  };
}

/** Packs the `musterd` of an installed checkout, and starts its proxy. */
export async function startPackedProxy(name: string, checkout: string, endpoints: readonly string[]) {
  const { packed } = await import(resolve(checkout, 'test/support/packed.ts'));
  const folder = temporaryDirectory('proxy');
  await install(folder, [await packed(NAMES.musterd)]);

  return start(name, (ports) => {
    const upstreams = SCHEMES.map((scheme) => `--upstream=${scheme}=${ports[scheme]}`);
    const args = [join(folder, 'node_modules/.bin/musterd'), 'proxy', '--listen=0', ...upstreams];
    return new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: endpoints.join() } });
  });
}

/** Starts Envoy with one worker, and with the least that it needs to balance over fixed instances. */
export function startEnvoy(program: string, instances: readonly Ports[]) {
  return start('Envoy', (ports) => {
    const listeners = SCHEMES.map((scheme) => configureListener(scheme, ports));
    const clusters = SCHEMES.map((scheme) => configureCluster(scheme, instances));
    const config = JSON.stringify({ static_resources: { listeners, clusters } });
    return new Child(program, ['--concurrency', '1', '--disable-hot-restart', '--config-yaml', config]);
  });
}

const locate = (port_value: number) => ({ socket_address: { address: '127.0.0.1', port_value } });

function configureListener(scheme: Scheme, ports: Ports) {
  const type = (name: string) => ({ '@type': `type.googleapis.com/envoy.extensions.filters.${name}` });
  const routes = [{ match: { prefix: '/' }, route: { cluster: scheme } }];
  const manager = {
    ...type('network.http_connection_manager.v3.HttpConnectionManager'),
    stat_prefix: scheme,
    route_config: { virtual_hosts: [{ name: scheme, domains: ['*'], routes }] },
    http_filters: [{ name: 'router', typed_config: type('http.router.v3.Router') }],
  };
  return {
    address: locate(ports[scheme]),
    filter_chains: [{ filters: [{ name: 'http', typed_config: manager }] }],
  };
}

function configureCluster(scheme: Scheme, instances: readonly Ports[]) {
  const lb_endpoints = instances.map((ports) => ({ endpoint: { address: locate(ports[scheme]) } }));
  return {
    name: scheme,
    load_assignment: { cluster_name: scheme, endpoints: [{ lb_endpoints }] },
    ...(scheme === 'grpc' && { http2_protocol_options: {} }),
  };
}
