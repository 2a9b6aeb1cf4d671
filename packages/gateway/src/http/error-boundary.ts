/**
 * The outermost error boundary of a request. The gateway and its libraries read a client's text before any route's own
 * boundary, and an uncaught error ends the process.
 */
import type { Log } from '@muster/base';
import type { IncomingHead } from './exchange.ts';

/** Cuts the connection or HTTP/2 stream, because a part of the response may have been sent. */
export function abortOnError(log: Log<'error'>, req: IncomingHead, error: unknown): void {
  log.error({ err: error }, 'a request failed with an internal error');
  req.socket.destroy();
}

/** Wraps a handler so that a throw ends only its request. The result is then `failed`. */
export function withErrorBoundary<Request extends IncomingHead, Rest extends unknown[], Result>(
  log: Log<'error'>,
  handler: (req: Request, ...rest: Rest) => Result,
  failed: Result,
): (req: Request, ...rest: Rest) => Result {
  return (req, ...rest) => {
    try {
      return handler(req, ...rest);
    } catch (error) {
      abortOnError(log, req, error);
      return failed;
    }
  };
}
