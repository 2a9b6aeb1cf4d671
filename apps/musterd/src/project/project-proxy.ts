/** The proxy of plain `musterd`. It is loaded at its first connection, so an unused one costs neither time nor memory. */
import type { AddressInfo, Server, Socket } from 'node:net';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import { openPort, PROXY_PORT } from '@muster/proxy/port';
import type { MemberPlan } from './cluster-plan.ts';

const PORTS_TRIED = 100;

const warn = (text: string) => void process.stderr.write(`musterd: ${text}\n`);

export type ProjectProxy = { readonly port: number; close(): Promise<void> };

/** Loads a proxy. Its `close` ends what it has opened itself. */
export type LoadProxy = () => Promise<{ serve(server: Server): unknown; close?(): Promise<void> }>;

/** Loads a proxy with a client of its own. The pages of `origins` may use it. */
export async function loadOwnProxy(
  plans: readonly MemberPlan[],
  origins: readonly string[],
): ReturnType<LoadProxy> {
  const [{ ServiceProxy }, { formatClientName }, { openRegistry }] = await Promise.all([
    import('@muster/proxy'),
    import('../client/registry-client.ts'),
    import('../client/open-registry.ts'),
  ]);
  // The option `endpoints` would keep the client from reading a login from the environment.
  process.env.MUSTER_ENDPOINTS = plans.map(({ url }) => url).join();
  const { muster, calls } = await openRegistry(
    {},
    { namespace: DEFAULT_NAMESPACE, clientName: formatClientName('proxy') },
  );
  const proxy = new ServiceProxy({ muster, calls, warn, origins });
  return { serve: (server) => proxy.serve(server), close: () => proxy.close().then(() => muster.close()) };
}

/** Takes the port that is `wanted`, or else the first free one from 7878 on. */
export async function openProjectProxy(
  plans: readonly MemberPlan[],
  wanted: number,
  loadProxy: LoadProxy,
): Promise<ProjectProxy> {
  const server = await takePort(plans, wanted);
  const early = new Set<Socket>();
  let loaded: Promise<(() => Promise<void>) | undefined> | undefined;
  const load = async () => {
    const proxy = await loadProxy();
    if (server.listening) proxy.serve(server.off('connection', hold));
    for (const socket of early) server.emit('connection', socket);
    early.clear();
    return proxy.close;
  };
  const hold = (socket: Socket) => {
    early.add(socket.on('error', () => {}).on('close', () => early.delete(socket)));
    loaded ??= load().catch(({ message }) => {
      warn(`the proxy is off until the next start: ${message}`);
      void close();
      return undefined;
    });
  };
  server.on('connection', hold);
  const close = async () => {
    server.close();
    for (const socket of early) socket.destroy();
    await (await loaded)?.();
  };
  return { port: (server.address() as AddressInfo).port, close };
}

async function takePort(plans: readonly MemberPlan[], wanted: number): Promise<Server> {
  for (const port of [wanted, ...Array.from({ length: PORTS_TRIED }, (_, i) => PROXY_PORT + i)]) {
    // The members do not listen yet.
    if (plans.some(({ flags }) => new RegExp(`:${port}\\b`).test(flags.join()))) continue;
    const server = await openPort('127.0.0.1', port).catch(() => undefined);
    if (server) return server;
  }
  return openPort('127.0.0.1', 0);
}
