import { WebSocket } from '@muster/calls/undici-web';
import { type CreateTransport, createUndiciTransport } from './undici-transport.ts';

/** Creates the transport of a program that may run for long. It loads no file later, when an upgrade may have replaced it. */
export const createClientTransport: CreateTransport = (tls, refusal) =>
  createUndiciTransport(() => WebSocket, tls, refusal);
