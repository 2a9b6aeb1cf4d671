/** A WebSocket that renews leases as the SDK does. Each frame names one lease, as each message on etcd's stream does. */
import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { type ClientFrame, idToHex, type ServerFrame, WATCH_PROTOCOL } from '@muster/contract';
import { WebSocket } from 'ws';

/** It carries one renewal at a time, and connects at the first. */
export class RenewalSocket {
  readonly #url: string;
  #socket: WebSocket | undefined;
  #messages: AsyncIterator<unknown[]> | undefined;

  constructor(url: string) {
    this.#url = `${url.replace('http', 'ws')}/v1/watch`;
  }

  /** Rejects unless the lease has been renewed. */
  async renew(lease: bigint): Promise<void> {
    if (!this.#socket) await this.#connect();

    const answer = await this.#exchange({ t: 'renew', ids: [idToHex(lease)] }, 'renewed');
    assert(answer.results[0]?.ttl, `a lease was not renewed: ${JSON.stringify(answer)}`);
  }

  close(): void {
    this.#socket?.terminate();
  }

  async #connect(): Promise<void> {
    this.#socket = new WebSocket(this.#url, WATCH_PROTOCOL);
    this.#messages = on(this.#socket, 'message', { close: ['close'] });
    await once(this.#socket, 'open');
    await this.#exchange({ t: 'hello', v: 1 }, 'welcome');
  }

  /** Sends a frame, and resolves with the next frame of the type `answer`. */
  async #exchange<T extends ServerFrame['t']>(
    frame: ClientFrame,
    answer: T,
  ): Promise<Extract<ServerFrame, { t: T }>> {
    this.#socket?.send(JSON.stringify(frame));
    for (;;) {
      const message = await this.#messages?.next();
      assert(message && !message.done, 'the socket has closed');

      const received = JSON.parse(String(message.value[0]));
      if (received.t === answer) return received;
    }
  }
}
