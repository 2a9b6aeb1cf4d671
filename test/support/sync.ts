/** `musterd sync` as a process, and the link between two data centres. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Instance, InstanceList, Origin } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { getSyncStatus, send } from '@muster/sdk/admin';
import { Child } from './child.ts';
import { MUSTERD } from './programs.ts';
import { until } from './until.ts';

export const QUIET = { logger: { info() {}, warn() {} }, timeout: '60s' } as const;

export const startSync = (
  endpoints: readonly string[],
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
) =>
  new Child(process.execPath, [MUSTERD, 'sync', ...args], {
    env: { MUSTER_ENDPOINTS: String(endpoints), ...env },
  });

/** Runs a command to its end, and returns how it has ended and what it has printed. */
export async function runSync(...args: Parameters<typeof startSync>): Promise<string> {
  const child = startSync(...args);
  await once(child.process, 'close');
  return `${await child.exited}: ${child.output.trim()}`;
}

export const awaitState = (muster: Client, state: Origin['state']): Promise<Origin> =>
  until(
    async () =>
      (await send(muster, getSyncStatus())).body.origins.find((one) => one.state === state) ?? false,
  );

export const declare = (muster: Client, service: string, id: string, fields: object = {}) =>
  send(muster, {
    method: 'PUT',
    path: `/v1/services/${service}/instances/${id}`,
    body: { url: 'http://127.0.0.1:1', permanent: true, ...fields },
  });

export const listInstances = async (muster: Client, service: string, cluster?: string): Promise<Instance[]> =>
  (await send<InstanceList>(muster, { path: `/v1/services/${service}/instances`, query: { cluster } })).body
    .instances;

export const listIds = async (...args: Parameters<typeof listInstances>) =>
  (await listInstances(...args)).map(({ id }) => id);

export const awaitIds = (muster: Client, service: string, ids: readonly string[]) =>
  until(async () => assert.deepEqual(await listIds(muster, service), ids));

/** Relays connections with a delay in each direction. A cut swallows everything, and no connection that it has met ever recovers. */
export class Link {
  readonly #delayMs: number;
  readonly #servers: Server[] = [];
  /** Says of each socket whether it still passes data on. */
  readonly #sockets = new Map<Socket, boolean>();
  #isCut = false;

  constructor(delayMs = 0) {
    this.#delayMs = delayMs;
  }

  /** Returns the URL at which the other side reaches this one. */
  readonly expose = async (url: string): Promise<string> => {
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (near) => {
      if (this.#isCut) return this.#relay(near, near);
      const far = connect({ port: Number(new URL(url).port), host: '127.0.0.1', noDelay: true });
      this.#relay(near, far);
      this.#relay(far, near);
    });
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  };

  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets.keys()) this.#sockets.set(socket, false);
  }

  heal(): void {
    this.#isCut = false;
  }

  /** Ends all connections, so that both sides notice at once. */
  reset(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
    this.#sockets.clear();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.reset();
  }

  #relay(from: Socket, to: Socket): void {
    const pass = (deliver: () => void) => this.#sockets.get(from) && setTimeout(deliver, this.#delayMs);
    this.#sockets.set(from, !this.#isCut);
    from.on('data', (chunk) => pass(() => to.write(chunk)));
    from.on('end', () => pass(() => to.end())).on('error', () => pass(() => to.destroy()));
  }
}
