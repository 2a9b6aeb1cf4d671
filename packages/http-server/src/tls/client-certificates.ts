/** Remembers when the certificates that clients have shown expire. */
import type { Socket } from 'node:net';
import { setRecent } from '@muster/base';

const CLIENTS_MAX = 32_768;
const USERS_LISTED = 1000;
/** A job that runs daily stays known between its runs. */
const KEPT_MS = 25 * 3_600_000;

type Client = { readonly user: string; key: string; toMs: number; connections: number; closedMs: number };

export class ClientCertificates {
  /** A client is a user at an address. Its last certificate counts, because older connections outlive a renewal. */
  readonly #clients = new Map<string, Client>();

  add(socket: Socket, user: string, key: string, toMs: number): void {
    const id = `${socket.remoteAddress} ${user}`;
    const known = this.#clients.get(id) ?? { user, connections: 0, closedMs: 0 };
    const client = Object.assign(known, { key, toMs });
    setRecent(this.#clients, id, client, CLIENTS_MAX);
    client.connections++;
    socket.once('close', () => {
      client.connections--;
      client.closedMs = Date.now();
    });
  }

  /** Returns one entry for each user, the soonest first: of its connected clients the first to expire, or else the last that came. */
  list(revokedKeys: ReadonlySet<string>) {
    const all = [...this.#clients.values()].filter(({ key }) => !revokedKeys.has(key));
    const left = all.filter(({ closedMs }) => closedMs > Date.now() - KEPT_MS);
    const connected = all.filter(({ connections }) => connections > 0).sort((a, b) => b.toMs - a.toMs);
    const byUser = new Map<string, { kind: string; subject: string; toMs: number }>();
    for (const { user, connections, toMs } of [...left, ...connected])
      byUser.set(user, { kind: connections > 0 ? 'client' : 'recent_client', subject: user, toMs });
    return [...byUser.values()].sort((a, b) => a.toMs - b.toMs).slice(0, USERS_LISTED);
  }
}
