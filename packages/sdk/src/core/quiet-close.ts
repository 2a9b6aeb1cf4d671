const interrupted = /* @__PURE__ */ new WeakSet<object>();

function onUnhandled(event: PromiseRejectionEvent): void {
  if (!interrupted.has(event.reason)) return;
  event.preventDefault();
  event.stopImmediatePropagation();
}

/**
 * Marks the error of a read that `close()` has cut short, so that a page does not report it as an unhandled rejection.
 * A component that goes away has no use for the answer, and React's StrictMode removes each one as soon as it is there.
 * Code that handles the rejection still gets the error. With `like`, the error is marked only if that one is.
 */
export function quiet<E extends Error>(error: E, like?: Error): E {
  if (typeof document === 'undefined' || (like && !interrupted.has(like))) return error;
  interrupted.add(error);
  // A capturing listener runs before those of error trackers. Adding it again has no effect.
  globalThis.addEventListener?.('unhandledrejection', onUnhandled, true);
  return error;
}
