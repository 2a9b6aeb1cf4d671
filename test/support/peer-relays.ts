import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** This many bytes of the first frame include both members' ids. */
const HELLO_BYTES = 64;

/**
 * Relays in front of the peer ports, which can cut one member off from the others while its client port stays
 * reachable. A connection's members are identified from its handshake.
 */
export class PeerRelays {
  readonly #servers: Server[] = [];
  readonly #links = new Set<{ readonly hello: Buffer; readonly end: () => void }>();
  #cut: Buffer | undefined;

  /** Listens at `port` for the member that listens at `target`. */
  async add(port: number, target: number): Promise<void> {
    const server = createServer((from) => this.#relay(from, target));
    server.listen(port, '127.0.0.1');
    await once(server, 'listening');
    this.#servers.push(server);
  }

  /** Closes and refuses all peer connections from or to this member. */
  cut(memberId: bigint): void {
    this.#cut = Buffer.alloc(8);
    this.#cut.writeBigUInt64LE(memberId);
    for (const { hello, end } of [...this.#links]) if (this.#isCut(hello)) end();
  }

  heal(): void {
    this.#cut = undefined;
  }

  async close(): Promise<void> {
    for (const { end } of [...this.#links]) end();
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  #isCut(hello: Buffer): boolean {
    return this.#cut !== undefined && hello.includes(this.#cut);
  }

  #relay(from: Socket, target: number): void {
    from.on('error', () => {});
    from.once('data', (hello: Buffer) => {
      if (this.#isCut(hello.subarray(0, HELLO_BYTES))) return from.resetAndDestroy();
      const to = connect(target, '127.0.0.1');
      const end = () => {
        this.#links.delete(link);
        from.destroy();
        to.destroy();
      };
      const link = { hello: hello.subarray(0, HELLO_BYTES), end };
      this.#links.add(link);
      for (const socket of [from, to]) socket.on('error', end).on('close', end);
      to.write(hello);
      from.pipe(to);
      to.pipe(from);
      return undefined;
    });
  }
}
