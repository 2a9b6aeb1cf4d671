import type { Socket, SocketHandlers } from './transport.ts';

/** Adapts a standard `WebSocket`, which browsers and undici both have. */
export function adaptWebSocket(socket: WebSocket, handlers: SocketHandlers): Socket {
  let over = false;
  socket.addEventListener('open', () => over || handlers.onOpen());
  socket.addEventListener('message', ({ data }) => {
    if (!over && typeof data === 'string') handlers.onMessage(data);
  });
  socket.addEventListener('close', ({ code, reason }) => {
    if (over) return;
    over = true;
    handlers.onClose(code, reason);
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
