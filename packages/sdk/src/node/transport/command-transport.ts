import type { WebSocket } from '@muster/calls/undici-web';
import { type CreateTransport, createUndiciTransport } from './undici-transport.ts';

/** Creates the transport of a command. Most commands open no socket, so the first socket waits for its code before it is admitted. */
export const createCommandTransport: CreateTransport = (tls, refusal) => {
  let loaded: typeof WebSocket;
  const transport = createUndiciTransport(() => loaded, tls, refusal);
  return {
    ...transport,
    async admit(open) {
      ({ WebSocket: loaded } = await import('@muster/calls/undici-web'));
      transport.admit?.(open);
    },
  };
};
