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
