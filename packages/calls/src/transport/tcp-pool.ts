import { connect } from 'node:net';
import { hostAndPort } from '@muster/contract';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import type { Dispatcher } from 'undici';
import { RequestController } from './handler.ts';

/**
 * Connects to the host and port of a URL, and gives the socket to the handler as that of an upgrade. So a connection in any
 * protocol is balanced like a call.
 */
export function dispatchOverTcp(url: string, handler: Dispatcher.DispatchHandler): void {
  const { host, port } = hostAndPort({ url }) ?? {};
  const fail = (code: string, message: string) => socket.destroy(Object.assign(new Error(message), { code }));
  const timeout = INSTANCE_CONNECT_TIMEOUT_MS;
  const socket = connect({
    host,
    port: port ?? 0,
    timeout,
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
  });
  if (port === undefined) fail('EINVAL', `${url} has no port`);
  const abort = (reason?: Error) => socket.destroy(reason ?? new Error('the connection was aborted'));
  const controller = new RequestController(handler, abort);
  const onError = (error: Error) => controller.reportError(error);
  socket.on('error', onError).on('timeout', () => fail('UND_ERR_CONNECT_TIMEOUT', `${url} does not answer`));
  socket.once('connect', () => {
    try {
      controller.reportStart();
    } catch (error) {
      socket.destroy(error as Error);
    }
    if (!socket.destroyed) controller.reportUpgrade([], socket.setTimeout(0).off('error', onError));
  });
}
