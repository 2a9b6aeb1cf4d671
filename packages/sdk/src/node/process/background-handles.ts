/** The timers and sockets with which clients follow the registry. They keep the process alive until it is told to stop. */

type Handle = { ref?(): unknown; unref?(): unknown };

const handles = new Set<Handle>();
let areReleased = false;

/** Call `forgetHandle` when it has fired or closed. */
export function trackHandle(handle: Handle): void {
  handles.add(handle);
  if (areReleased) release(handle);
}

export function forgetHandle(handle: Handle): void {
  handles.delete(handle);
}

export function trackSocket(socket: Handle & { once(event: 'close', listener: () => void): unknown }): void {
  if (handles.has(socket)) return;
  trackHandle(socket);
  socket.once('close', () => forgetHandle(socket));
}

export const hasHandles = (): boolean => handles.size > 0;

/** Lets the process end in spite of all present and future handles, which go on working until then. */
export function releaseHandles(): void {
  areReleased = true;
  for (const handle of handles) release(handle);
}

function release(handle: Handle): void {
  if (!handle.unref) return;
  handle.unref();
  // undici would take a socket back for each request.
  handle.ref = () => handle;
}
