import type { ClientRequest } from 'node:http';

/**
 * Holds back `write` and `end` until the request has a socket and its listeners have seen it. With Node's own agents that
 * event comes before any piped data, so listeners such as http-proxy's `proxyReq` rely on being able to set headers.
 * `write` returns `false` meanwhile, which bounds what is held.
 */
export function holdWrites(request: ClientRequest): void {
  const { write, end } = request;
  const held: [method: typeof write | typeof end, values: unknown[]][] = [];
  request.write = (...values: unknown[]) => {
    held.push([write, values]);
    return false;
  };
  request.end = (...values: unknown[]) => {
    held.push([end, values]);
    return request;
  };
  let isReleased = false;
  const release = () => {
    if (isReleased) return;
    isReleased = true;
    Object.assign(request, { write, end });
    let last: unknown;
    try {
      for (const [method, values] of held.splice(0)) last = Reflect.apply(method, request, values);
    } catch (error) {
      request.destroy(error as Error);
    }
    if (last === true) request.emit('drain');
  };
  request.once('socket', () => process.nextTick(release)).once('close', release);
}
