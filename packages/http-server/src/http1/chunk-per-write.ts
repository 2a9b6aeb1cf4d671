import { ServerResponse } from 'node:http';

/**
 * A response that sends each write as one HTTP chunk, because some clients read one message per chunk. Node 26 joins the
 * writes of one tick into one chunk, unless it finds the socket corked.
 */
export class ChunkPerWriteResponse extends ServerResponse {
  override write(...args: readonly unknown[]): boolean {
    const { socket } = this;
    if (socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    return Reflect.apply(super.write, this, args);
  }
}
