import type { ClientRequest } from 'node:http';

type Held = [method: ClientRequest['write' | 'end'], values: unknown[]];

/**
 * Holds back `write` and `end` until the request has a socket and its listeners have seen it. With Node's own agents that
 * event comes before any piped data, so listeners such as http-proxy's `proxyReq` rely on being able to set headers.
 * `write` returns `false` meanwhile, which bounds what is held.
 */
export function holdWrites(request: ClientRequest): void {
  const { write, end } = request;
  const early: Held[] = [];
  const late: Held[] = [];
  let held = early;
  request.write = (...values: unknown[]) => {
    held.push([write, values]);
    return false;
  };
  request.end = (...values: unknown[]) => {
    held.push([end, values]);
    return request;
  };
  // Node's agents emit `socket` in the next tick, so what its listeners write goes before all that is written from then on.
  process.nextTick(() => {
    held = late;
    request.prependOnceListener('socket', () => (held = early)).once('socket', () => (held = late));
  });
  let isReleased = false;
  const release = () => {
    if (isReleased) return;
    isReleased = true;
    Object.assign(request, { write, end });
    let last: unknown;
    try {
      for (const [method, values] of [...early, ...late]) last = Reflect.apply(method, request, values);
    } catch (error) {
      request.destroy(error as Error);
    }
    if (last === true) request.emit('drain');
  };
  request.once('socket', () => process.nextTick(release)).once('close', release);
}
