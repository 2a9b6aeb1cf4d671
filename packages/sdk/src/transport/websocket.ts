import type { Socket, SocketHandlers } from './transport.ts';

/** Adapts a standard `WebSocket`. `failure` supplies the reason of a closure that has none. */
export function adaptWebSocket(socket: WebSocket, handlers: SocketHandlers, failure?: () => string): Socket {
  let over = false;
  socket.addEventListener('open', () => over || handlers.onOpen());
  socket.addEventListener('message', ({ data }) => {
    if (!over && typeof data === 'string') handlers.onMessage(data);
  });
  socket.addEventListener('close', ({ code, reason }) => {
    if (over) return;
    over = true;
    handlers.onClose(code, reason || (failure?.() ?? ''));
  });
  return {
    send(text) {
      if (socket.readyState === socket.OPEN) socket.send(text);
    },
    close(code, reason) {
      over = true;
      socket.close(code, reason);
    },
  };
}
