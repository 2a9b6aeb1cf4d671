/** `musterd proxy` as a process, and servers of this process as the instances behind it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Client } from '@muster/sdk';
import { Child } from './child.ts';
import { MUSTERD } from './programs.ts';
import { until } from './until.ts';

/** Keeps the machine's own proxy away from a child. */
export const NO_PROXY_VARIABLES: NodeJS.ProcessEnv = Object.fromEntries(
  Object.keys(process.env)
    .filter((name) => /_proxy$|^JAVA_TOOL_OPTIONS$/i.test(name))
    .map((name) => [name, undefined]),
);

/** Resolves with the match once the child has printed it, and rejects if the child ends first. */
export async function awaitOutput(child: Child, pattern: RegExp): Promise<RegExpExecArray> {
  const hasEnded = () => child.process.stderr?.closed && child.process.stdout?.closed;
  await until(() => pattern.test(child.output) || hasEnded() === true);
  return pattern.exec(child.output) ?? assert.fail(`expected ${pattern} in:\n${child.output}`);
}

export type ProxyProcess = Awaited<ReturnType<typeof startProxy>>;

export async function startProxy(
  endpoint: string,
  flags: readonly string[] = [],
  env: NodeJS.ProcessEnv = {},
) {
  const listen = flags.includes('--listen') ? [] : ['--listen', '0'];
  const child = new Child(process.execPath, [MUSTERD, 'proxy', ...listen, ...flags], {
    env: { ...NO_PROXY_VARIABLES, MUSTER_ENDPOINTS: endpoint, ...env },
  });
  const port = Number((await awaitOutput(child, /serves all services at \S+:(\d+)\n/))[1]);
  const banner = child.output;
  return {
    child,
    port,
    findUpstream: (service: string) => Number(new RegExp(` ${service} is at \\S+:(\\d+)`).exec(banner)?.[1]),
    checkRunning: () =>
      assert.ok(
        child.process.exitCode === null && child.process.signalCode === null,
        `the proxy has ended:\n${child.output.slice(-3000)}`,
      ),
  };
}

/** Listens on a free port, without keeping this process alive. `kill` does to the server what `kill -9` would. */
export async function listen(server: Server) {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)));
    socket.unref();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const kill = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { port: (server.address() as AddressInfo).port, kill };
}

/** The lease is long, so that a starved test process keeps its instances. */
export const register = (muster: Client, name: string, url: string) =>
  muster.services.register({ name, url, ttl: '10m', shutdown: false });

export async function addInstance(muster: Client, name: string, server: Server, scheme = 'http') {
  const { port, kill } = await listen(server);
  return { port, kill, registration: await register(muster, name, `${scheme}://127.0.0.1:${port}`) };
}
