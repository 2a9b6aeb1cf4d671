import type { Duplex } from 'node:stream';

/** The handler interface of undici 6 and 7, whose own types are incomplete. */
export type LegacyHandler = {
  /**
   * A proxy sets this to get a head that announces a length only when the body begins. Servers such as uvicorn write the two
   * apart, and a request can be repeated if its instance dies in between.
   */
  readonly waitsForBody?: boolean;
  /** A proxy tells here whether its client has left, so that the call stops waiting for an instance. */
  isAbandoned?(): boolean;
  onConnect(abort: (reason?: Error) => void, context?: unknown): void;
  onResponseStarted?(): void;
  onHeaders(status: number, headers: Buffer[], resume: () => void, text: string): boolean;
  onUpgrade(status: number, headers: Buffer[] | string[] | null, socket: Duplex): void;
  onData(chunk: Buffer): boolean;
  onComplete(trailers: string[] | null): void;
  onError(error: Error): void;
  onBodySent?(chunk: unknown, total?: unknown): void;
  onRequestSent?(): void;
};

/**
 * Returns a wrapper for the listeners of one request. A wrapped listener does nothing once the request is over, and an error that it
 * throws fails the request, as in undici.
 */
export function createGuard(isOver: () => boolean, fail: (error: Error) => void) {
  return <T extends unknown[]>(listener: (...values: T) => void) =>
    (...values: T): void => {
      try {
        if (!isOver()) listener(...values);
      } catch (error) {
        fail(error as Error);
      }
    };
}
